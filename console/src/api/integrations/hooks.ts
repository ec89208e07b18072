// Hooks: the URLs and write keys through which other applications send events.
export {
  type Delivery,
  type DeliveryEvent,
  type GetHookResponse,
  type Hook,
  type HookCount,
  Hooks,
  type PreviewedEvent,
} from "../generated/sojourn/v1/hooks_pb";
