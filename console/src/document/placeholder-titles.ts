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
