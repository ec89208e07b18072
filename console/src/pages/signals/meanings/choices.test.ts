import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { SignalTypeSchema } from "../../../api/signals/catalogue";
import { MeaningKindSchema } from "../../../api/signals/meanings";
import { missingChoices, toChoices, toExpressions } from "./choices";
import { guessChoices, guessMeaning } from "./guesses";

const orderPlaced = create(MeaningKindSchema, {
  name: "order.placed",
  fields: [
    { name: "order", title: "Order ID", kind: "id", key: true },
    { name: "items", kind: "items" },
    { name: "total", kind: "amount" },
    { name: "currency", kind: "currency" },
    { name: "link", kind: "link" },
  ],
});

const toFields = (rows: string[][]) => rows.map(([path, kind, example]) => ({ path, kind, example }));

const sale = create(SignalTypeSchema, {
  data: toFields([
    ["id", "text", "evt_1"],
    ["customer_id", "number", "7"],
    ["orderId", "number", "1001"],
    ["tax_amount", "number", "120"],
    ["total_cents", "number", "1999"],
    ["currency", "text", "eur"],
    ["livemode", "boolean", "true"],
    ['["Line items"]', "list", "[…]"],
  ]),
  itemFields: toFields([
    ['["Line items"][].title', "text", "Mug"],
    ['["Line items"][].qty', "number", "2"],
    ['["Line items"][]["Unit price"]', "number", "900"],
  ]),
});

test("the form starts with the order's own ID, its total in cents, its items and its test flag", () => {
  const choices = guessChoices(orderPlaced, sale);
  expect(choices).toMatchObject({
    fields: {
      order: "signal.data.orderId",
      total: "signal.data.total_cents",
      currency: "signal.data.currency",
      items: 'signal.data["Line items"]',
      link: undefined,
    },
    items: { name: "i.title", quantity: "i.qty", amount: 'i["Unit price"]', isUnitPrice: true },
    inCents: true,
    test: { field: "signal.data.livemode", values: [false] },
  });
  expect(missingChoices(orderPlaced, choices)).toEqual([]);
  expect(missingChoices(orderPlaced, { ...choices, fields: {} })).toEqual(["the order ID"]);
});

test("a saved meaning opens with the choices that made it", () => {
  const guessed = guessChoices(orderPlaced, sale);
  const where = { field: 'signal.data["a b"]', isNegated: true, values: ['un"paid', "void) || true"] };
  for (const currency of ['"JPY"', "signal.data.currency", undefined]) {
    const choices = { ...guessed, where, fields: { ...guessed.fields, currency } };
    expect(toChoices(orderPlaced, toExpressions(orderPlaced, choices))).toEqual(choices);
  }
});

test("expressions from a file survive the form unchanged", () => {
  const saved = {
    meaning: "order.placed",
    condition: "signal.data.total > 0",
    test: "",
    fields: { order: "signal.data.id", total: "signal.data.net + signal.data.tax", items: "signal.data.lines" },
  };
  const choices = toChoices(orderPlaced, saved);
  expect(Object.keys(choices.custom)).toEqual(["where", "items", "total"]);
  expect(toExpressions(orderPlaced, choices)).toEqual(saved);
});

test("a type's name suggests its meaning", () => {
  const names = ["shop.Order_Completed", "shop.order.refunded", "shop.checkout.completed", "web.signup"];
  expect(names.map(guessMeaning)).toEqual(["order.placed", "order.refunded", "order.placed", undefined]);
});

test("the form of a refund tells this refund's amount from the total refunded so far", () => {
  const refunded = create(MeaningKindSchema, {
    name: "order.refunded",
    fields: [
      { name: "order", kind: "id", key: true },
      { name: "refund", kind: "id" },
      { name: "refund_amount", kind: "amount" },
      { name: "refunded_total", kind: "amount" },
    ],
  });
  const data = toFields([
    ["order_id", "number", "1001"],
    ["refund_id", "text", "r1"],
    ["amount", "number", "5"],
    ["total_refunded", "number", "12"],
  ]);
  expect(guessChoices(refunded, create(SignalTypeSchema, { data })).fields).toEqual({
    order: "signal.data.order_id",
    refund: "signal.data.refund_id",
    refund_amount: "signal.data.amount",
    refunded_total: "signal.data.total_refunded",
  });
  expect(guessMeaning("bank.payment.refunded")).toBe("payment.refunded");
});
