// Tries an endpoint outside any journey.
export { Endpoints, TrialOutcome, type TryEndpointResponse } from "../generated/sojourn/v1/endpoint_trials_pb";
