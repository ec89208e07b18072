import { expect, test } from "vitest";
import { type Path, applyChanges, parseJourney, parsePlainValue, valueAt } from "../../../document";
import {
  checkoutStarted,
  invoicePaid,
  orderPlaced,
  orderRefunded,
  sampleVocabulary,
} from "../../../document/wording/sample-vocabulary";
import type { BusinessEvent } from "../../../document/wording/vocabulary";
import { withDerivedParts } from "../derived";
import { type Edit, setOrRemove } from "../edits";
import { chooseSignalGoal, setGoalSelection } from "../goal";
import { setSelection } from "../selection";
import { listOfferedFields, signalFieldGroups } from "./offers";
import { checkRecordKey, meantRecordOf, runOncePerRecord } from "./record-key";
import { withSampleData } from "./sample-data";
import { type SignalDataContext, checkSignalFields, passFieldsToEmails } from "./sync";

const wooOrder: BusinessEvent = {
  ...orderPlaced,
  source: "woo",
  on: ["woo.order.updated"],
  condition: 'signal.data.status in ["processing", "completed"]',
  fields: { order: "string(signal.data.id)", total: "double(signal.data.total)" },
};
const meanings = { ...sampleVocabulary, events: [...sampleVocabulary.events, wooOrder] };
const context: SignalDataContext = { received: new Map(), meanings, templates: new Map() };

const blank = `journey: thanks
entry: [{ on: [] }]
stages:
  - stage: mailing
    enter: [{ email: { to: a, template: thanks } }]
    transitions: [{ to: done, after: 1d }]
  - { stage: done, end: neutral }
`;
const condition = ["stages", 0, "transitions", 0, "when"];

const apply = (text: string, ...edits: Edit[]) =>
  edits.reduce((now, edit) => applyChanges(now, withDerivedParts(edit, [], context)(now).changes), text);
const at = (text: string, ...path: Path) => valueAt(parsePlainValue(text), path);
const choose = (path: Path, ...events: BusinessEvent[]) => setSelection(path, { events, types: [], filter: "" });
const startOn = (...events: BusinessEvent[]) => choose(["entry", 0, "on"], ...events);
const exitOn = (event: BusinessEvent) => setOrRemove(["exit"], [{ on: [...event.on], where: event.condition }]);

function read(text: string) {
  const reading = parseJourney(text);
  if (!("journey" in reading)) throw new Error(reading.unreadable.message);
  return reading;
}

function offeredTitles(text: string) {
  const { journey, value } = read(text);
  const offered = listOfferedFields(journey, value, context.received, meanings);
  return signalFieldGroups(journey, offered, condition).flatMap(({ name, fields }) =>
    fields.map(({ title, expression }) => `${name}: ${title} = ${expression}`),
  );
}

test("choosing a business event writes its types and its condition", () => {
  expect(at(apply(blank, startOn(checkoutStarted)), "entry", 0)).toEqual({
    on: ["shopify.checkouts.create", "shopify.checkouts.update"],
    where: "!has(signal.data.completed_at) || signal.data.completed_at == null",
  });
  expect(at(apply(blank, startOn(checkoutStarted), startOn(orderPlaced)), "entry", 0)).toEqual({
    on: "shopify.orders.create",
  });
});

test("an event's fields are offered by title before any signal has arrived, and kept while a step reads them", () => {
  const started = apply(blank, startOn(wooOrder));
  expect(offeredTitles(started)).toEqual([
    "Order: Order ID = vars.trigger__order",
    "Order: Total = vars.trigger__total",
  ]);

  const tested = apply(started, setOrRemove(condition, "vars.trigger__total > 100"));
  expect(at(tested, "variables")).toEqual({
    trigger__total: {
      from: '(signal.data.status in ["processing", "completed"]) ? (double(signal.data.total)) : {}.unchanged',
      on: "woo.order.updated",
    },
  });
  expect(apply(tested, setOrRemove(condition, undefined))).toBe(started);
});

test("a field follows the trigger to another application, and is reported if the new event lacks it", () => {
  const tested = apply(blank, startOn(orderPlaced), setOrRemove(condition, "vars.trigger__total > 100"));
  const moved = apply(tested, startOn(), startOn(wooOrder));
  expect(at(moved, "variables", "trigger__total")).toEqual({
    from: expect.stringContaining("(double(signal.data.total))"),
    on: "woo.order.updated",
  });

  const problemsOf = (text: string) => checkSignalFields(read(text).journey, read(text).value, context);
  expect(problemsOf(moved)).toEqual([]);
  expect(problemsOf(apply(moved, startOn(orderRefunded)))).toMatchObject([
    { message: "A step uses “Total”, which the trigger no longer has." },
  ]);
});

test("an email's list keeps only the fields of the items that it shows", () => {
  const templates = new Map([["thanks", ["{% for item in vars.trigger__items %}{{ item.name }}{% endfor %}"]]]);
  const text = apply(blank, startOn(orderPlaced), passFieldsToEmails({ ...context, templates }));
  expect(at(text, "variables", "trigger__items", "from")).toBe(
    `(${orderPlaced.fields["items"]}).map(item, {"name": item.name})`,
  );
  expect(at(text, "stages", 0, "enter", 0, "email", "with")).toEqual({
    trigger__items: "{{ vars.trigger__items | json }}",
  });
});

test("an event's items are cut before its meaning reshapes them, and still follow the trigger", () => {
  const loop = "{% for item in vars.trigger__items limit: 1 %}{{ item.name }}{% endfor %}";
  const templates = new Map([["thanks", [loop]]]);
  const text = apply(blank, startOn(orderPlaced), passFieldsToEmails({ ...context, templates }));
  const cut = "([0, 1].map(n, n < size(signal.data.line_items), signal.data.line_items[n]).map(i, {";
  expect(at(text, "variables", "trigger__items", "from")).toContain(cut);
  expect(at(apply(text, startOn(checkoutStarted)), "variables", "trigger__items")).toEqual({
    from: expect.stringContaining(`completed_at == null)) ? ${cut}`),
    on: checkoutStarted.on,
  });
});

test("the author's own variable is offered for the field that it holds, and stays as it is", () => {
  const variables = { total: { from: orderPlaced.fields["total"] ?? "", on: "shopify.orders.create" } };
  const text = apply(blank, startOn(orderPlaced), setOrRemove(["variables"], variables));
  expect(offeredTitles(text)).toContain("Order: Total = vars.total");

  const templates = new Map([["thanks", ["{{ vars.total }}"]]]);
  expect(apply(text, passFieldsToEmails({ ...context, templates }))).toBe(text);
});

test("once per order uses each signal's own key, and asks about another application's", () => {
  const key = meantRecordOf("shopify.orders.create", context);
  const perOrder = apply(blank, startOn(orderPlaced), runOncePerRecord(key?.field, context));
  expect(at(apply(perOrder, exitOn(orderRefunded)), "instance_key")).toBe(
    'signal.type == "shopify.orders.create" ? signal.data.id : signal.type == "shopify.refunds.create" ? signal.data.order_id : null',
  );

  const { journey, value } = read(apply(perOrder, exitOn(wooOrder)));
  expect(checkRecordKey(journey, value, context).map(({ message }) => message)).toEqual([
    "Choose the field of `woo.order.updated` that identifies the order.",
  ]);
});

test("a key that is computed is written and read back whole", () => {
  const key = meantRecordOf("stripe.invoice.paid", context);
  const text = apply(blank, startOn(invoicePaid), runOncePerRecord(key?.field, context));
  expect(at(text, "instance_key")).toBe(
    `signal.type == "stripe.invoice.paid" ? (${invoicePaid.fields["invoice"]}) : null`,
  );
  expect(checkRecordKey(read(text).journey, read(text).value, context)).toEqual([]);
});

test("a goal of a purchase counts each order once, with its amount, and leaves out test orders", () => {
  const expected = {
    on: "shopify.orders.create",
    where: "!(has(signal.data.test) && signal.data.test == true)",
    within: "7d",
    amount: orderPlaced.fields["total"],
    currency: "signal.data.currency",
    once_per: "string(signal.data.id)",
  };
  const chosen = apply(blank, chooseSignalGoal(meanings, orderPlaced));
  expect(at(chosen, "goal")).toEqual(expected);

  const converting = setOrRemove(["exit"], [{ on: "shopify.orders.create", outcome: "converted" }]);
  expect(at(apply(blank, converting, chooseSignalGoal(meanings)), "goal")).toEqual(expected);

  const other = setGoalSelection({ events: [], types: ["web.signup"], filter: "" }, meanings);
  expect(at(apply(chosen, other), "goal")).toEqual({ on: "web.signup", within: "7d" });
  expect(at(apply(chosen, setOrRemove(["goal", "amount"], "signal.data.net"), other), "goal", "amount")).toBe(
    "signal.data.net",
  );
});

test("a test's signal is the event, and has its fields", () => {
  const data = withSampleData(read(apply(blank, startOn(wooOrder))), new Map(), "woo.order.updated", {}, meanings);
  expect(data).toEqual({ status: "processing", id: "1001", total: 120 });
});
