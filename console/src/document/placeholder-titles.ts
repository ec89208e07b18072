/** The titles that the builder gives to new stages, such as "Wait 2". Nobody chose them, so pages don't show them. */
import { actionKinds } from "./actions";
import { customerChanges } from "./customer-changes";

const stepNouns = new Set([
  ...Object.values(actionKinds).flatMap(({ noun, verb }) => [noun, verb]),
  ...Object.values(customerChanges).map(({ label }) => label),
  "SMS",
  "Wait",
  "Wait for signal",
  "Wait for inactivity",
  "Branch",
  "Split",
]);

export const isPlaceholderTitle = (title: string) =>
  stepNouns.has(/^(.+?) \d+(?: copy(?: \d+)?)*$/.exec(title)?.[1] ?? "");

/** For a notice about a stage that is known only from the journey's text, without the subjects of its emails. */
export const titleOr = (stage: { title: string } | undefined, otherwise: string) =>
  stage && !isPlaceholderTitle(stage.title) ? stage.title : otherwise;
