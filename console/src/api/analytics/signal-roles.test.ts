import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { SignalTypeSchema } from "../signals/catalogue";
import { completeChoices, roleOptions } from "./signal-roles";

const received = (type: string, ...fields: string[]) =>
  create(SignalTypeSchema, { type, lastSeen: 1n, data: fields.map((path) => ({ path, kind: "text" })) });

const types = [
  received("checkout_started", "order_id", "step"),
  received("invoice.unpaid", "amount"),
  received("order_completed", "discount.amount", "order_id", "total"),
  received("purchase.refunded", "amount"),
  received("sale", '["Net price"]'),
];

test("an order and its total are suggested, rather than a refund, an unpaid invoice or a discount", () => {
  expect(completeChoices(["purchase", "amount"], types, {})).toEqual({
    purchase: "order_completed",
    amount: "event.total",
  });
});

test("choosing another signal drops a field that it lacks", () => {
  const choices = completeChoices(["purchase", "amount"], types, { purchase: "sale", amount: "event.total" });
  expect(choices).toEqual({ purchase: "sale", amount: undefined });
  expect(roleOptions("amount", types, choices)).toEqual([{ value: "event.Net price", label: "Net price" }]);
});

test("an order's ID must be a field of both signals", () => {
  const choices = completeChoices(["purchase", "checkout"], types, {});
  expect(roleOptions("order", types, choices).map(({ label }) => label)).toEqual(["order_id"]);
});
