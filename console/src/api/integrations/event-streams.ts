// Event streams. Only their settings page imports this.
export {
  type EventStream,
  type EventStreamInfo,
  EventStreams,
  EventStreamState,
} from "../generated/sojourn/v1/event_streams_pb";
