import { expect, test } from "vitest";
import { applyChanges, parseJourney, parsePlainValue, valueAt } from "../../../document";
import { withDerivedParts } from "../derived";
import { type Edit, setOrRemove } from "../edits";
import type { FieldsBySignal } from "./received";
import { findSameRecord, listRecordIds } from "./record-ids";
import { checkRecordKey, runOncePerCustomer, runOncePerRecord, setRecordField } from "./record-key";

const toFields = (examples: Record<string, string | number>) =>
  Object.entries(examples).map(([path, example]) => ({
    path,
    kind: typeof example === "number" ? "number" : "text",
    example: String(example),
  }));

const order = toFields({ id: 1001, customer_id: 7, number: "#5", total: 20 });
const received: FieldsBySignal = new Map([
  ["shop.orders.fulfilled", order],
  ["shop.refunds.create", toFields({ id: 9, order_id: 1001 })],
  ["shop.account.closed", toFields({ id: 7 })],
]);

const journey = `journey: review
entry: [{ on: shop.orders.fulfilled }]
stages: [{ stage: waiting, transitions: [{ to: done, on: email.clicked }] }, { stage: done, end: neutral }]
`;

const apply = (text: string, edit: Edit, published: string[] = []) =>
  applyChanges(text, withDerivedParts(edit, published, { received, templates: new Map() })(text).changes);
const exitOn = (type: string) => setOrRemove(["exit"], [{ on: type }]);
const keyOf = (text: string) => valueAt(parsePlainValue(text), ["instance_key"]);

function problemsOf(text: string) {
  const reading = parseJourney(text);
  if (!("journey" in reading)) throw new Error(reading.unreadable.message);
  return checkRecordKey(reading.journey, reading.value, { received }).map(({ message, warning }) => [message, warning]);
}

const perOrder = apply(journey, runOncePerRecord("id", { received }));
const REFUND_KEY =
  'signal.type == "shop.orders.fulfilled" ? signal.data.id : signal.type == "shop.refunds.create" ? signal.data.order_id : null';

test("a trigger offers its records, but not its customer", () => {
  const ids = listRecordIds("shop.orders.fulfilled", received);
  expect(ids.map(({ record, field }) => `${record} ${field.path}`)).toEqual(["order id", "order number"]);
});

test.each<[string, Record<string, string | number>, string | undefined]>([
  ["shop.orders.cancelled", { id: 1002, customer_id: 8, total: 5, reason: "x" }, "id"],
  ["shop.order.refunded", { id: 9, order_id: 1002, total: 5, number: "#6" }, "order_id"],
  ["pay.charge.refunded", { id: 9, orderId: "1002" }, "orderId"],
  ["post.parcel.lost", { "order.id": 1002 }, "order.id"],
  ["post.parcel.lost", { order: 1002 }, "order"],
  ["shop.order.refunded", { id: 9, parent: 1002 }, undefined],
  ["shop.refund.created", { id: 9, customer_id: 8, total: 5 }, undefined],
  ["shop.refund.created", { order_number: 6 }, undefined],
  ["shop.refund.created", { order: "#6" }, undefined],
  ["shop.refund.created", { order_id: 1002, "order.id": 77 }, undefined],
])("in %s with %j, the order is %s", (type, examples, expected) => {
  const all = new Map(received).set(type, toFields(examples));
  const found = listRecordIds("shop.orders.fulfilled", all).map((known) => findSameRecord(known, type, all));
  expect(found[0]).toBe(expected);
});

test("the key covers each signal under its own name, whichever is chosen first", () => {
  expect(keyOf(apply(perOrder, exitOn("shop.refunds.create")))).toBe(REFUND_KEY);
  expect(keyOf(apply(apply(journey, exitOn("shop.refunds.create")), runOncePerRecord("id", { received })))).toBe(
    REFUND_KEY,
  );
  expect(valueAt(parsePlainValue(perOrder), ["reentry", "mode"])).toBe("never");
  expect(problemsOf(perOrder)).toEqual([]);
  expect(apply(perOrder, runOncePerCustomer(undefined))).toBe(journey);
});

test.each(["shop.account.closed", "never.received"])("%s prevents publishing until the author has answered", (type) => {
  const asked = apply(perOrder, exitOn(type));
  expect(problemsOf(asked)).toEqual([[`Choose the field of \`${type}\` that identifies the order.`, false]]);
  for (const answer of [null, '["Our ref"]'])
    expect(problemsOf(apply(asked, setRecordField(type, answer, { received })))).toEqual([]);
});

test("removing a signal changes the key only until the journey is published", () => {
  const withRefund = apply(perOrder, exitOn("shop.refunds.create"));
  expect(apply(withRefund, setOrRemove(["exit"], undefined))).toBe(perOrder);
  expect(keyOf(apply(withRefund, setOrRemove(["exit"], undefined), ["waiting"]))).toBe(REFUND_KEY);
});

test("a handwritten key stays as it is, with a warning if it reads a refund's own ID", () => {
  const plain = apply(`instance_key: signal.data.id\n${journey}`, exitOn("shop.refunds.create"));
  expect(keyOf(plain)).toBe("signal.data.id");
  expect(problemsOf(plain)).toEqual([["In `shop.refunds.create`, the order seems to be `order_id`, not `id`.", true]]);
  expect(keyOf(apply(plain, setRecordField("shop.refunds.create", "order_id", { received })))).toBe(REFUND_KEY);

  const computed = apply(`instance_key: string(signal.data.id)\n${journey}`, exitOn("shop.refunds.create"));
  expect(keyOf(computed)).toBe("string(signal.data.id)");
  expect(problemsOf(computed)).toEqual([]);
});

test("a failed payment of an invoice is about the invoice", () => {
  const invoice = toFields({ id: "in_1", amount_due: 2000 });
  const all = new Map([
    ["stripe.invoice.payment_failed", invoice],
    ["stripe.invoice.paid", invoice],
  ]);
  const ids = listRecordIds("stripe.invoice.payment_failed", all);
  expect(ids.map((id) => [id.record, findSameRecord(id, "stripe.invoice.paid", all)])).toEqual([["invoice", "id"]]);
});

test("a signal about all orders needs a field once it becomes the trigger", () => {
  const type = "shop.account.closed";
  const answered = apply(apply(perOrder, exitOn(type)), setRecordField(type, null, { received }));
  const moved = apply(answered, setOrRemove(["entry", 0, "on"], type));
  expect(problemsOf(moved)).toEqual([[`Choose the field of \`${type}\` that identifies the record.`, false]]);
});

test("the key covers a signal whose facts a condition reads", () => {
  const tested = (condition: string) =>
    apply(perOrder, setOrRemove(["stages", 0, "transitions", 0, "when"], condition));
  expect(keyOf(tested("shop.refunds.amount > 0"))).toBe(REFUND_KEY);
  expect(keyOf(tested('customer.source == "shop.refunds.amount"'))).toBe(keyOf(perOrder));
});
