import { expect, test } from "vitest";
import { ChangeKind } from "../../api";
import { sampleVocabulary } from "../../document/wording/sample-vocabulary";
import { changeWording } from "./change-words";

const journey = (exit: string) => `journey: a\nexit: [${exit}]\nstages: [{ stage: done, end: neutral }]`;
const ordered = "{ on: shopify.orders.create, outcome: converted }";
const SERVER_TEXT = "exit rule 1: on `shopify.orders.create`, changed";

const describe = (kind: ChangeKind, before: string, after: string) =>
  changeWording(journey(before), journey(after), sampleVocabulary).change({ kind, place: "exit/0", text: SERVER_TEXT });

test("a rule that is added, removed or given another signal reads as a sentence", () => {
  expect(describe(ChangeKind.ADDED, "", ordered)).toBe(
    "New exit rule: Places an order in Shopify, with the outcome Converted",
  );
  expect(describe(ChangeKind.REMOVED, "{ on: shopify.refunds.create }", "")).toBe(
    "Removed exit rule: Gets a refund in Shopify",
  );
  expect(describe(ChangeKind.CHANGED, "{ on: shopify.refunds.create, outcome: converted }", ordered)).toBe(
    "Exit rule: Places an order in Shopify (was: Gets a refund in Shopify)",
  );
});

test("the server describes a change that a sentence would hide", () => {
  const fromServer = "Exit rule 1: on “Order created”, changed";
  expect(describe(ChangeKind.CHANGED, "{ on: shopify.refunds.create, outcome: lost }", ordered)).toBe(fromServer);

  const custom = (limit: number) => `{ on: shopify.orders.create, when: size(vars.a) > ${limit} }`;
  expect(describe(ChangeKind.CHANGED, custom(1), custom(2))).toBe(fromServer);
});

test("a change that the server describes in code reads as the rule does now", () => {
  const total = sampleVocabulary.events.find(({ meaning }) => meaning === "order.placed")?.fields["total"];
  const large = `{ on: shopify.orders.create, where: "(${total}) > 100" }`;
  const words = changeWording(journey(ordered), journey(`${large}, ${ordered}`), sampleVocabulary);
  const text = `exit rule 1: where \`(${total}) > 100\``;
  expect(words.change({ kind: ChangeKind.CHANGED, place: "exit/0", text })).toBe(
    "Changed exit rule: Places an order in Shopify, if the order’s total is over 100",
  );
});
