// The signals that Sojourn raises about a customer, in plain words.
import { titleOf } from "./states";

/** Undefined for any other type of signal. */
export function noticeWords(type: string, audienceTitle: (name: string) => string = titleOf): string | undefined {
  if (type === "audience.enrolled") return "Enrolled from an audience";
  if (/^customer\.\w+\.date\.\w+$/.test(type)) return "Entry date reached";
  const [, audience, change] = /^customer\.(\w+)\.(joined|left)$/.exec(type) ?? [];
  return audience && `${change === "joined" ? "Joined" : "Left"} the audience ${audienceTitle(audience)}`;
}
