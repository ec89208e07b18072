// Service accounts, their tokens, and permission profiles.
export {
  Access,
  type ApiToken,
  type PermissionInfo,
  type Profile,
  type ServiceAccount,
} from "../generated/sojourn/v1/access_pb";
