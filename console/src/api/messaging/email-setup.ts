// The cluster's email settings.
export {
  EmailSetup,
  type EmailSetupStatus,
  EmailSetupStatus_Source as Source,
} from "../generated/sojourn/v1/email_setup_pb";
export { Secrets } from "../generated/sojourn/v1/secrets_pb";
