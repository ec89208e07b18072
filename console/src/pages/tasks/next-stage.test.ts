import { expect, test } from "vitest";
import { nextStage, type Outcome } from "./next-stage";

const predict = (transitions: object[], outcome: Outcome) =>
  nextStage(JSON.stringify({ stages: [{ stage: "call", transitions }] }), "call", "sale", outcome);

const sale = [
  { to: "bought", on: "shop.paid" },
  { to: "bought", when: 'action.sale.result == "won"' },
  { to: "lost", when: "action.sale.status == 'done'" },
];

test("the first transition that the outcome satisfies is taken", () => {
  expect(predict(sale, { status: "done", result: "won" })).toEqual({ kind: "moves", to: "bought" });
  expect(predict(sale, { status: "done", result: "later" })).toEqual({ kind: "moves", to: "lost" });
  expect(predict(sale, { status: "failed", result: undefined })).toEqual({ kind: "stays" });
});

test("no stage is promised when other conditions are involved", () => {
  const won = { status: "done", result: "won" } as const;
  for (const first of [
    { when: 'action.sale.result == "won" && vars.amount > 5' },
    { when: 'action.sale.result == "lost" && vars.a || vars.b' },
    { when: 'action.sale.result == "won"', after: "1d" },
  ]) {
    expect(predict([{ to: "vip", ...first }, ...sale], won)).toEqual({ kind: "uncertain" });
  }
  const unmet = { to: "vip", when: 'action.sale.result == "vip" && vars.amount > 5' };
  expect(predict([unmet, ...sale], won)).toEqual({ kind: "moves", to: "bought" });
});
