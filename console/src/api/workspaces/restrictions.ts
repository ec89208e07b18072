// A workspace's allowed senders and destinations.
export { Restrictions } from "../generated/sojourn/v1/restrictions_pb";
