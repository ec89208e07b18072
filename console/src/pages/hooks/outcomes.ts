// The words for what became of a delivery's events.
import type { Tone } from "../../components";
import type { Hook } from "../../api/integrations/hooks";

const outcomeStyles: Record<string, readonly [words: string, tone: Tone]> = {
  accepted: ["accepted", "good"],
  unused: ["not used by any journey", "quiet"],
  waiting: ["waiting", "quiet"],
  duplicate: ["already delivered", "quiet"],
  ignored: ["ignored", "quiet"],
  handshake: ["URL check", "quiet"],
  conflict: ["ID already used", "bad"],
  no_customer: ["without a customer", "bad"],
  invalid: ["invalid", "bad"],
  deferred: ["to be sent again", "warn"],
  unauthorized: ["not authenticated", "bad"],
  unreadable: ["unreadable", "bad"],
  rate_limited: ["over the rate limit", "warn"],
  unavailable: ["not verifiable", "bad"],
};

export function describeOutcome(outcome: string): { words: string; tone: Tone } {
  const [words, tone] = outcomeStyles[outcome] ?? [outcome, "quiet"];
  return { words, tone };
}

/** Whether the hook's document has a signature check. */
export const verifiesSignature = (document: string) => /(?:^|[{,]\s*)["']?verify["']?\s*:/m.test(document);

export function describeAuthentication({ check, document, writeKey }: Hook): string {
  if (writeKey) return writeKey.browser ? "Browser key" : "Server key";
  if (document !== "") return verifiesSignature(document) ? "Verified by its document" : "None (secret URL)";
  if (check === undefined) return "None (secret URL)";
  return check.header === "" ? "Standard Webhooks" : `HMAC in ${check.header}`;
}
