// The signals that Sojourn raises about a customer, in plain words.
import { humaniseId } from "./states";

/** The signal with which a broadcast or an enrolment starts each member's journey. */
export const ENROLLED_SIGNAL = "audience.enrolled";

/** The signal with which an account's journey hands an email to each member. */
export const MEMBER_EMAIL_SIGNAL = "customer.member_email";

/** The start of the signal types with which Path Finder adds customers to a nudge. */
export const NUDGE_SIGNAL_PREFIX = "path_finder.nudge.";

/** Undefined for any other type of signal. */
export function describeNoticeSignal(
  type: string,
  audienceTitle: (name: string) => string = humaniseId,
): string | undefined {
  if (type === ENROLLED_SIGNAL) return "Enrolled from an audience";
  if (type === "customer.email_feedback") return "The email provider reported a bounce or complaint";
  if (type === `${NUDGE_SIGNAL_PREFIX}claimed`) return "Due for a nudge or its holdout";
  if (type.startsWith(NUDGE_SIGNAL_PREFIX)) return "Added from Path Finder";
  if (type === "customer.message_requested") return "The application requested an email";
  if (type === MEMBER_EMAIL_SIGNAL) return "An account’s journey requested an email";
  if (type === "customer.imported") return "Imported from a contact list";
  if (/^customer\.\w+\.date\.\w+$/.test(type)) return "Entry date reached";
  const [, audience, change] = /^customer\.(\w+)\.(joined|left)$/.exec(type) ?? [];
  return audience && `${change === "joined" ? "Joined" : "Left"} the audience ${audienceTitle(audience)}`;
}
