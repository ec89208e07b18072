// The results of splits.
export { type ExperimentGroup, type ExperimentPeriod, Experiments } from "./generated/sojourn/v1/experiments_pb";
