/** What counts as a journey's success. */
import { spellOutDuration } from "./duration";
import { isDivisor, printDivisor } from "./minor-units";
import type { Journey } from "./model";
import { allConditionsClause } from "./wording/conditions";
import { readGoalSelection } from "./wording/events";
import { describeSignals } from "./wording/triggers";
import type { Wording } from "./wording/vocabulary";

/** Whether an end or an exit rule has the outcome `converted`. */
export const canConvert = ({ stages, exit }: Journey): boolean =>
  stages.some(({ end }) => end === "converted") || exit.some(({ outcome }) => outcome === "converted");

interface SignalGoal {
  on: readonly string[];
  condition: string;
  within: string;
}

/** "Order placed within 7 days of the entry, if total is more than 0". `start` is the event that starts the period. */
export function signalGoalLabel({ on, condition, within }: SignalGoal, start: string, wording: Wording) {
  const period = within === "" ? `at any time after ${start}` : `within ${spellOutDuration(within)} of ${start}`;
  const signals = describeSignals(readGoalSelection(on, condition, wording.vocabulary.events), wording);
  const filter = allConditionsClause([signals.filter], signals.wording, true);
  return `${signals.sentence} ${period}${filter && `, if ${filter}`}`;
}

/** A goal's `amount`, if it is a single field. */
export interface GoalAmount {
  field: string;
  inCents: boolean;
}

/** `stripeCurrency` is the field with the currency, if the amount comes from Stripe. */
export const printAmount = ({ field, inCents }: GoalAmount, stripeCurrency?: string): string =>
  inCents && field !== "" ? `double(${field}) / ${printDivisor(stripeCurrency)}` : field;

/** Any expression that `printAmount` did not write in cents is returned whole, as the field. */
export function parseAmount(source: string): GoalAmount {
  const [, field = "", divisor = ""] = /^double\(([^()]+)\) \/ (.+)$/.exec(source) ?? [];
  return isDivisor(divisor) ? { field, inCents: true } : { field: source, inCents: false };
}
