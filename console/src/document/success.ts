/** What counts as a journey's success. */
import { isDivisor, printDivisor } from "./minor-units";
import type { Journey } from "./model";

/** Whether an end or an exit rule has the outcome `converted`. */
export const canConvert = ({ stages, exit }: Journey): boolean =>
  stages.some(({ end }) => end === "converted") || exit.some(({ outcome }) => outcome === "converted");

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
