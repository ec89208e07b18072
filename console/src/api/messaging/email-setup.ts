// The cluster's email settings.

export {
  EmailSetup,
  type BroadcastLimitStatus,
  type NamedRelay,
  type EmailSetupStatus,
  EmailSetupStatus_Source as Source,
} from "../generated/sojourn/v1/email_setup_pb";
export { Secrets } from "../generated/sojourn/v1/secrets_pb";

/** Long enough for a slow SMTP server. */
export const TEST_EMAIL_TIMEOUT_MS = 60_000;
