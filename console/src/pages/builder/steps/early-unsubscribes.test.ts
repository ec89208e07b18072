import { expect, test } from "vitest";
import { parseJourney } from "../../../document";
import { checkEarlyUnsubscribes } from "./early-unsubscribes";

test.each([
  ["to: a", "otherwise: true", 1],
  ["to: a", "after: 1d", 0],
  ["to: a, required: true", "otherwise: true", 0],
])("an email with { %s }, followed by { %s } and Unsubscribe, gives %i warnings", (email, trigger, count) => {
  const reading = parseJourney(`journey: sunset
stages:
  - { stage: farewell, enter: [{ email: { ${email} } }], transitions: [{ to: gone, ${trigger} }] }
  - { stage: gone, enter: [{ signal: { type: email.unsubscribed } }], end: lost }`);
  expect("journey" in reading && checkEarlyUnsubscribes(reading.journey, reading.value)).toHaveLength(count);
});
