import type { Action, Trigger } from "../../document";
import type { ActionKind } from "../../document/actions";
import { formatDecimal, formatNumber } from "../../format/numbers";
import type { IconName } from "../icon";
import type { MessageCounts } from "./types";

export const actionIcons: Record<ActionKind, IconName> = {
  add_tags: "tag",
  remove_tags: "tag",
  email: "email",
  task: "tasks",
  webhook: "action",
  signal: "signal",
  call: "code",
  update: "record",
  create: "record",
  convert: "record",
  tag: "tag",
  log: "executions",
};

export const triggerDisplay: Record<Trigger, { icon: IconName; word: string }> = {
  signal: { icon: "signal", word: "Signal" },
  time: { icon: "clock", word: "Time" },
  condition: { icon: "condition", word: "Condition" },
  hand: { icon: "hand", word: "Manual" },
  split: { icon: "paths", word: "Group" },
};

/** The second line of an end stage's card. */
export function describeEnd(outcome: string): string {
  if (outcome === "neutral") return "End";
  return outcome === "converted" ? "Counts as converted" : `Drop-off: ${outcome.replaceAll("_", " ")}`;
}

/** A time in one unit, so that cards can be compared: "5.6 d". */
export function formatShortDuration(seconds: number): string {
  if (seconds >= 86_400 * 0.1) return `${formatDecimal(seconds / 86_400)} d`;
  if (seconds >= 3_600 * 0.5) return `${formatDecimal(seconds / 3_600)} h`;
  if (seconds >= 60) return `${formatDecimal(seconds / 60)} min`;
  return `${formatDecimal(seconds)} s`;
}

/** The counts that apply to a kind of action. */
export const countKeysForAction = (kind: string): (keyof MessageCounts)[] =>
  kind === "email" ? ["sent", "opened", "clicked", "skipped", "failed"] : ["sent", "skipped", "failed"];

/** "Email: Cart reminder, every 3 days", followed by its counts if there are any. */
export function describeActionWithCounts({ label, timing, kind }: Action, counts?: MessageCounts): string {
  const words = timing === undefined ? label : `${label}, ${timing}`;
  if (!counts) return words;

  const known = countKeysForAction(kind).flatMap((name) => {
    const count = counts[name];
    return count === undefined ? [] : `${formatNumber(count)} ${name}`;
  });
  return `${words} (${known.join(", ")}${counts.opened === undefined ? ", not tracked" : ""})`;
}
