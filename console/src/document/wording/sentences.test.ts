import { expect, test } from "vitest";
import type { Value } from "../nodes";
import { seededRandom } from "../seeded-random";
import { printSelection, readSelection } from "./events";
import { appointmentBooked, checkoutStarted, invoicePaid, orderPlaced, sampleVocabulary } from "./sample-vocabulary";
import {
  conditionQuestion,
  exitSentence,
  goalAchievement,
  goalSentence,
  hasCustomCondition,
  triggerSentence,
  waitSentence,
} from "./sentences";

const checkout = { on: [...checkoutStarted.on], where: checkoutStarted.condition };
const root: Value = {
  journey: "cart",
  currency: "GBP",
  variables: {
    total: { from: `(${checkout.where}) ? (${checkoutStarted.fields["total"]}) : {}.unchanged`, on: checkout.on },
    starts: { from: appointmentBooked.fields["start"] ?? "", on: "calendly.created" },
    item_count: { from: "size(signal.data.line_items)", on: checkout.on },
    lines: { from: `size(${checkoutStarted.fields["items"]})`, on: checkout.on },
    paid: { from: `${invoicePaid.condition} ? true : {}.unchanged`, on: "stripe.invoice.paid" },
    refunded: { from: "true", on: "shopify.refunds.create" },
    invoiced: { from: "true", on: "stripe.invoice.paid" },
  },
  stages: [
    { stage: "first", enter: [{ email: { subject: "Still there?" } }] },
    { stage: "second", title: "Last call", enter: [{ email: { template: "a" } }, { email: { template: "b" } }] },
  ],
};
const wording = { vocabulary: sampleVocabulary, root };
const fromStage = (stage: string) => `signal.data.journey == "cart" && signal.data.place.startsWith("stage/${stage}/")`;

test.each<[Value, string]>([
  [checkout, "Starts a checkout in Shopify"],
  [
    { on: ["shopify.orders.create", "shopify.refunds.create"] },
    "Places an order in Shopify or gets a refund in Shopify",
  ],
  [
    {
      ...checkout,
      where: `(${checkout.where}) && (${checkoutStarted.fields["total"]}) > 100`,
      when: "has(customer.email)",
    },
    "Starts a checkout in Shopify, if the checkout’s total is over 100 and they have an email address",
  ],
  [
    { on: "web.visit", when: '(timestamp(signal.time) + duration("2d") > now && timestamp(signal.time) <= now)' },
    "web.visit, if it happened in the last 2 days",
  ],
  [{ on: "email.clicked", where: fromStage("first") }, "Clicked this email"],
  [{ on: "email.replied", where: fromStage("first") }, "Replied to this email"],
  [{ on: "email.opened", where: fromStage("second") }, "Opened an email of “Last call”"],
  [{ on: "email.clicked", where: 'signal.data.journey == "cart"' }, "Clicked an email of this journey"],
  [
    { on: "email.clicked", where: `${fromStage("first")} && signal.data.url == "https://a.example/"` },
    "Clicked https://a.example/ in this email",
  ],
  [{ on: "email.subscription.started" }, "Becomes a subscriber"],
  [
    {
      on: "stripe.invoice.paid",
      when: `!(signal.type == "stripe.invoice.paid" && has(${invoicePaid.condition}) && ${invoicePaid.condition})`,
    },
    "Invoice paid, if they don’t pay an invoice at the same time",
  ],
  [
    { on: "email.subscription.started", where: '!(has(signal.data.form) && signal.data.form in ["a", "b"])' },
    "Becomes a subscriber, if form is not one of a, b (or is not set)",
  ],
  [
    {
      on: "stripe.invoice.paid",
      when: '!has(signal.data.billing_reason) || signal.data.billing_reason != "subscription_create"',
    },
    "Invoice paid, if it is not the subscription’s first invoice",
  ],
  [
    { after: "5m", when: "!(has(customer.unsubscribed) && customer.unsubscribed == true)" },
    "After 5 minutes, if customer is neither opted out nor waiting to confirm",
  ],
  [
    {
      on: "web.visit",
      when: '!has(customer.reminded) || customer.reminded == null || timestamp(customer.reminded) + duration("7d") <= now',
    },
    "web.visit, if reminded is unset or more than 7 days ago",
  ],
  [{ idle: "shopify.orders.create", for: "90d" }, "Doesn’t place an order for 90 days"],
  [
    { idle: "shopify.orders.create", for: "90d", where: 'signal.data.channel == "web"', when: "has(customer.email)" },
    "Doesn’t place an order for 90 days (counting only those where channel is web), if they have an email address",
  ],
  [
    { idle: ["shopify.orders.create", "email.sent"], for: "9d" },
    "No “Order created” or “Was sent an email” for 9 days",
  ],
  [{ date: "customer.birthday", every: "year", at: "09:00" }, "Every year on their birthday at 09:00"],
])("%j reads as a sentence", (rule, sentence) => {
  expect(triggerSentence(rule, wording, "first")).toBe(sentence);
  expect(hasCustomCondition(rule, wording, "first")).toBe(false);
});

test.each<[string, Value, string]>([
  ["lacks the event's condition", { on: checkout.on }, "Checkout started or Checkout updated"],
  ["lacks one of the event's types", { on: "shopify.checkouts.create" }, "Checkout started"],
  [
    "accepts more than the event",
    { on: "stripe.invoice.paid", where: `${invoicePaid.condition} || signal.data.free` },
    "Invoice paid, if (a custom condition is met and amount paid is greater than 0) or free is true",
  ],
  [
    "accepts less than the event",
    { on: "shopify.orders.create", where: "size(signal.data.line_items) > 2" },
    "Places an order in Shopify, if a custom condition is met",
  ],
  [
    "names a stage of another journey",
    { on: "email.clicked", where: fromStage("first").replace("cart", "sale") },
    "Clicked an email of “Sale”, if place starts with stage/first/",
  ],
])("a rule that %s is not described as if it did not", (_, rule, sentence) =>
  expect(triggerSentence(rule, wording, "first")).toBe(sentence),
);

test("an exit names the application only if another one reports the same event", () => {
  const rule = { on: "shopify.orders.create", outcome: "converted" };
  expect(exitSentence(rule, wording)).toBe("Leaves as soon as they place an order");

  const events = [...sampleVocabulary.events, { ...orderPlaced, source: "woo", on: ["woo.order"] }];
  expect(exitSentence(rule, { vocabulary: { ...sampleVocabulary, events } })).toBe(
    "Leaves as soon as they place an order in Shopify",
  );
  expect(exitSentence({ leaves: "lapsed" }, wording)).toBe("Leaves as soon as they leave Lapsed");
});

test.each<[Value, string]>([
  [{ after: "1h" }, "Wait 1 hour"],
  [{ after: "1h", when: 'customer.plan == "pro"' }, "Wait 1 hour, and then until plan is pro"],
  [{ on: "shopify.orders.create", when: 'customer.plan == "pro"' }, "Wait until they place an order, if plan is pro"],
  [{ after: { field: "vars.starts", offset: "-1d" } }, "Wait until 1 day before the appointment’s start"],
  [{ at: 'vars.starts - duration("2h")' }, "Wait until 2 hours before the appointment’s start"],
  [{ at: "vars.a > vars.b ? vars.a : vars.b" }, "Wait until a custom time"],
  [{ on: "email.clicked", where: fromStage("first") }, "Wait until they click the email “Still there?”"],
  [
    { all: ["shopify.orders.create", { on: "stripe.invoice.paid", where: invoicePaid.condition }] },
    "Wait until they place an order and pay an invoice",
  ],
  [{ idle: checkout.on, where: checkout.where, for: "1h" }, "Wait until their checkout is unchanged for 1 hour"],
  [{ when: "vars.paid && vars.refunded" }, "Wait until they have paid an invoice and got a refund"],
  [{ when: 'customer.plan == "pro"' }, "Wait until plan is pro"],
])("%j reads as a wait", (transition, sentence) => expect(waitSentence(transition, wording, "second")).toBe(sentence));

test.each([
  ["vars.total > 100", "Is the checkout’s total over 100?"],
  ["vars.item_count >= 2", "Is the item count at least 2?"],
  ['customer.plan == "pro" || customer.city.contains("a")', "Is their plan pro or does their city contain a?"],
  ["vars.lines == 0", "Is the checkout empty?"],
  ["vars.lines == 1", "Is the number of items in the checkout 1?"],
  ["vars.paid", "Have they paid an invoice?"],
  ["!has(vars.paid) || vars.paid", "Is “paid” true (or not set)?"],
  [
    'happened("web.visit", 4d) || happened("app.login", 4d) || happened("stripe.invoice.paid", 4d)',
    "Did any of web.visit, app.login or “Invoice paid” happen in the last 4 days?",
  ],
  [
    'happened("web.visit", 4d) || happened("app.login", 2d)',
    "Did web.visit happen in the last 4 days or did app.login happen in the last 2 days?",
  ],
  ["vars.invoiced", "Is “invoiced” true?"],
  [
    `!happened("stripe.invoice.paid", 90d, ${invoicePaid.condition})`,
    "Did they not pay an invoice in the last 90 days?",
  ],
  ['happened("stripe.invoice.paid", signal.data.total > 5)', "Did “Invoice paid” happen (total is greater than 5)?"],
  ['!earlier("shopify.orders.create")', "Did they not place an order before?"],
  ['ignored("email.clicked", "30d")', "Did they not click an email in the last 30 days?"],
  ["first_order()", "Is this their first order?"],
  ["!first_order()", "Have they ordered before?"],
  ["!subscriber()", "Are they not a subscriber?"],
  ["has(customer.email)", "Do they have an email address?"],
  ['!happened("shopify.orders.create", "30d")', "Did they not place an order in the last 30 days?"],
  ['happened("stripe.invoice.paid")', "Did “Invoice paid” happen?"],
  ['has_tag("vip") && size(vars.a) > 1 && size(vars.b) > 1', "Are they tagged “vip” and is a custom condition met?"],
])("%s reads as a question", (source, question) => expect(conditionQuestion(source, wording)).toBe(question));

test("a goal that leaves out test orders is still the event", () => {
  const goal = { on: "shopify.orders.create", where: orderPlaced.revenueCondition, within: "10d" };
  expect(goalSentence(goal, wording)).toBe("Places an order in Shopify within 10 days");
  expect(goalAchievement(goal, wording)).toBe("placed an order within 10 days");
  expect(goalAchievement({ stage: "second" }, wording)).toBe("reached “Last call”");
});

test("any selection of events, types and a filter is read back as it was written", () => {
  const random = seededRandom(7);
  const filters = [
    "",
    "signal.data.a == 1",
    "signal.data.a == 1 || signal.data.b",
    "== && ==",
    "signal.data.a ? 1 : 2",
  ];
  for (let round = 0; round < 200; round += 1) {
    const selection = {
      events: sampleVocabulary.events.filter(() => random(5) < 2),
      types: ["web.visit", "app.login"].filter(() => random(5) < 2),
      filter: filters[round % filters.length] ?? "",
    };
    const { on, where } = printSelection(selection);
    expect(readSelection(on, where, sampleVocabulary.events), where).toEqual(selection);
  }
});

test.each([
  [{ when: "!has(vars.order) || string(string(signal.data.id)) != vars.order" }, "it is another order"],
  [{ where: `!(has(${orderPlaced.fields["total"]}) && (${orderPlaced.fields["total"]}) == 0)` }, "it is not free"],
  [{ when: "vars.trigger__total > 100" }, "the total of the order that started the journey is over 100"],
])("an order's rule with %j says which order it means", (condition, clause) => {
  const on = "shopify.orders.create";
  const root = { variables: { trigger__total: { from: orderPlaced.fields["total"] ?? "", on } } };
  const sentence = triggerSentence({ on, ...condition }, { vocabulary: sampleVocabulary, root });
  expect(sentence).toBe(`Places an order in Shopify, if ${clause}`);
});
