// Completes the text of a generated nudge, as a new journey or as the next version of an outdated one.
import { applyChanges, listOf, setAtPath, valueAt } from "../../document";
import type { Value } from "../../document/nodes";
import { nudgeEmailOf } from "../../document/nudge";
import { parse } from "yaml";

/** The generated journey's stage that sends the email. */
export const EMAIL_STAGE = "nudged";

/** The keys that a nudge's owner may have set, and that the generator does not decide. */
const KEPT_KEYS = [
  "journey",
  "title",
  "description",
  "zone",
  "language",
  "currency",
  "topic",
  "require_consent",
  "variables",
];

export const withManualEntry = (text: string, signal: string) =>
  text.replace(/^stages:/m, () => `  - { on: [${signal}] } # for those who had already stopped\nstages:`);

/** Puts the journey's ID into its claim, by which it tells its own signal from another nudge's. */
export const withClaimOf = (text: string, journey: string) =>
  text.replaceAll(
    /(data: \{ nudge: |signal\.data\.nudge == )"[^"]*"/g,
    (_, before: string) => before + JSON.stringify(journey),
  );

/** The generated text, with the name, settings and email of the published nudge. */
export function asNextVersion(generated: string, published: Value): string {
  const stages = listOf(valueAt(parse(generated) as Value, ["stages"]));
  const emailStage = stages.findIndex((stage) => valueAt(stage, ["stage"]) === EMAIL_STAGE);
  const email = nudgeEmailOf(published);
  const kept = [
    ...KEPT_KEYS.map((key) => [[key], valueAt(published, [key])] as const),
    [["stages", emailStage, "enter", 0, "email"], email && { only_in_stage: true, ...email }] as const,
  ];

  let text = generated;
  for (const [path, value] of kept) {
    if (value !== undefined) text = applyChanges(text, setAtPath(text, path, value));
  }
  return text;
}
