// The cluster's email settings.
import { LONG_BROADCASTS_FEATURE_LEVEL } from "../../document/feature-levels";
import { clusterFeatureLevel } from "../access/session";

export {
  EmailSetup,
  type BroadcastLimitStatus,
  type NamedRelay,
  type EmailSetupStatus,
  EmailSetupStatus_Source as Source,
} from "../generated/sojourn/v1/email_setup_pb";
export { Secrets } from "../generated/sojourn/v1/secrets_pb";

const NAMED_RELAYS_FEATURE_LEVEL = 11;

/** Long enough for a slow SMTP server. */
export const TEST_EMAIL_TIMEOUT_MS = 60_000;

export const supportsNamedRelays = () => clusterFeatureLevel() >= NAMED_RELAYS_FEATURE_LEVEL;

/** Whether a relay can have a daily limit for broadcasts, and a broadcast an end time. */
export const supportsLongBroadcasts = () => clusterFeatureLevel() >= LONG_BROADCASTS_FEATURE_LEVEL;
