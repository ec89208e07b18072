import { expect, test } from "vitest";
import { stringify } from "yaml";
import { parseJourney } from "..";
import type { Value } from "../nodes";
import { checkoutStarted, sampleVocabulary } from "../wording/sample-vocabulary";
import { titledJourney } from "../wording/titled-journey";
import { isStep, listBoxes } from "./flow";
import { readSteps } from "./read";
import { describeStep } from "./words";

const checkout = { on: [...checkoutStarted.on], where: checkoutStarted.condition };

/** The title and notes of each card. */
function readCards(entry: Value[], stage: Record<string, Value> = { transitions: [{ to: "done", after: "1h" }] }) {
  const stages = [
    { stage: "first", ...stage },
    { stage: "done", end: "neutral" },
  ];
  const reading = parseJourney(stringify({ journey: "j", entry, stages }, { aliasDuplicateObjects: false }));
  if (!("journey" in reading)) throw new Error(reading.unreadable.message);

  const { flow } = readSteps(titledJourney(reading.journey, sampleVocabulary));
  const wording = { vocabulary: sampleVocabulary, root: reading.value };
  const cards = (flow ? listBoxes(flow) : [])
    .filter(isStep)
    .map((step) => describeStep(step, wording, () => undefined));
  return cards.map(({ title, notes }) => [title].concat(notes));
}

const noOrder = (period: string) => `!happened("shopify.orders.create", ${period})`;
const isOnTime = '(timestamp(signal.time) + duration("12h") > now && timestamp(signal.time) <= now)';
const notRecent = (field: string) =>
  `(!has(${field}) || ${field} == null || timestamp(${field}) + duration("7d") <= now)`;

test("a trigger's title names its event, and each condition has a line", () => {
  const when = [noOrder("1d"), `(${noOrder("3d")} || ${isOnTime})`, notRecent("customer.last_checkout_reminder")];
  expect(readCards([{ ...checkout, when: when.join(" && ") }])[0]).toEqual([
    "Starts a checkout in Shopify",
    "Not if they placed an order in the last day",
    "Not if they placed an order in the last 3 days, unless the checkout changed in the last 12 hours",
    "Not if their last checkout reminder was in the last 7 days",
  ]);
});

test.each([
  ['customer.plan == "pro" || customer.plan == "team"', "Only if plan is pro or plan is team"],
  [notRecent("customer.renewal"), "Only if renewal is unset or more than 7 days ago"],
  ['!in_audience("dormant")', "Not if they are in Dormant"],
  ['!happened("a.x") || !happened("a.y")', "Only if a.x did not happen or a.y did not happen"],
  [
    '(!happened("a.x") && !happened("a.y")) || has(customer.email)',
    "Not if a.x happened or a.y happened, unless they have an email address",
  ],
  [
    '(!happened("a.x") && customer.plan == "pro") || has(customer.email)',
    "Only if (a.x did not happen and plan is pro) or they have an email address",
  ],
  ["size(vars.a) > 1 && size(vars.b) > 1", "Only if a custom condition is met"],
])("the condition %s is one line", (when, line) =>
  expect(readCards([{ ...checkout, when }])[0]).toEqual(["Starts a checkout in Shopify", line]),
);

test("each of several triggers keeps its conditions in its own sentence", () =>
  expect(readCards([{ ...checkout, when: "has(customer.email)" }, { on: "shopify.orders.create" }])[0]).toEqual([
    "Starts a checkout in Shopify, if they have an email address",
    "Or: Places an order in Shopify",
  ]));

test("attributes and repeated updates are named in plain words", () => {
  const set = (attributes: Value) => ({ signal: { type: "console.attribute.edited", attributes } });
  const enter = [set({ last_checkout_reminder: "{{ now }}" }), set({ loyalty_tier: "gold" })];
  const transitions = [{ to: "done", idle: checkout.on, where: checkout.where, for: "1h" }];
  expect(readCards([checkout], { enter, transitions }).slice(1, -1)).toEqual([
    ["Note the time as their last checkout reminder"],
    ["Set loyalty tier to gold"],
    ["Wait for 1 hour of inactivity", "Starts again whenever their checkout changes"],
  ]);
});
