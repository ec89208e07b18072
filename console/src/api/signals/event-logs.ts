export * from "../generated/sojourn/v1/event_logs_pb";
