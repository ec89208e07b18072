// The results of splits and of tested emails.
export {
  type EmailTestResults,
  type EmailVersionResults,
  type ExperimentDifference,
  type ExperimentGroup,
  type ExperimentMetric,
  type ExperimentMetricGroup,
  type ExperimentPeriod,
  Experiments,
} from "../generated/sojourn/v1/experiments_pb";
