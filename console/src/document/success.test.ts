import { expect, test } from "vitest";
import { journeyFromJson } from "./model";
import { canConvert, parseAmount, printAmount } from "./success";
import { signalGoalLabel } from "./wording/sentences";
import { emptyVocabulary } from "./wording/vocabulary";

function journeyWith(keys: object) {
  const journey = journeyFromJson(JSON.stringify({ journey: "a", stages: [{ stage: "b", end: "neutral" }], ...keys }));
  if (!journey) throw new Error("the journey was not read");
  return journey;
}

test("a journey can convert only at a converted end or by a converting exit rule", () => {
  expect(canConvert(journeyWith({ exit: [{ on: "left" }], goal: { stage: "b" } }))).toBe(false);
  expect(canConvert(journeyWith({ exit: [{ on: "paid", outcome: "converted" }] }))).toBe(true);
  expect(canConvert(journeyWith({ stages: [{ stage: "b", end: "converted" }] }))).toBe(true);
});

test("a goal names either a stage or signals", () => {
  expect(journeyWith({ goal: { on: "paid", within: "7d" } })).toMatchObject({ goalSignals: ["paid"] });
  expect(journeyWith({ goal: { on: "paid" } }).goal).toBeUndefined();
  expect(journeyWith({ goal: { stage: "b" } }).goalSignals).toBeUndefined();
});

test("a signal goal is described with its titles, its period and its filter", () => {
  const goal = { on: ["paid", "booked"], condition: 'signal.data.plan == "pro"', within: "7d" };
  const titles = new Map(goal.on.map((type) => [type, type.toUpperCase()]));
  expect(signalGoalLabel(goal, "the entry", { vocabulary: { ...emptyVocabulary, titles } })).toBe(
    "PAID or BOOKED within 7 days of the entry, if plan is pro",
  );
  expect(
    signalGoalLabel({ on: ["paid"], condition: "", within: "" }, "the split", { vocabulary: emptyVocabulary }),
  ).toBe("paid at any time after the split");
});

test("an amount in cents is divided without rounding, and other expressions are kept whole", () => {
  const amount = { field: "signal.data.amount_paid", inCents: true };
  expect(printAmount(amount)).toBe("double(signal.data.amount_paid) / 100.0");
  expect(parseAmount(printAmount(amount))).toEqual(amount);
  expect(printAmount({ field: "", inCents: true })).toBe("");

  const sum = "double(signal.data.a) + double(signal.data.b) / 100.0";
  expect(parseAmount(sum)).toEqual({ field: sum, inCents: false });
});

test("a Stripe amount is divided according to its signal's currency, and is recognised again", () => {
  const amount = { field: "signal.data.amount_paid", inCents: true };
  const source = printAmount(amount, "signal.data.currency");
  expect(source).toContain('double(signal.data.amount_paid) / (signal.data.currency.lowerAscii() in ["bif", ');
  expect(parseAmount(source)).toEqual(amount);
  expect(parseAmount(`${source} * 2.0`)).toEqual({ field: `${source} * 2.0`, inCents: false });
  expect(printAmount({ ...amount, inCents: false }, "signal.data.currency")).toBe(amount.field);
});
