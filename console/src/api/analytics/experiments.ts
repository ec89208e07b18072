// The results of splits.
export {
  type ExperimentDifference,
  type ExperimentGroup,
  type ExperimentMetric,
  type ExperimentMetricGroup,
  type ExperimentPeriod,
  Experiments,
} from "../generated/sojourn/v1/experiments_pb";
