import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { currencyKeys } from "../../../api/analytics/currencies";
import { receivedItemLists } from "../../../api/analytics/items";
import { completeChoices } from "../../../api/analytics/signal-roles";
import { SignalTypeSchema } from "../../../api/signals/catalogue";
import { cardForQuestion, questions } from "./questions";

const shopChoices = {
  purchase: "shop.paid",
  amount: "event.amount",
  product: "event.item.sku",
  contact: "web.visit",
  campaign: "event.source",
  checkout: "shop.placed",
  order: "event.order",
};

// After changing a question, run `npm test -- --update`, and then offered.py.
test("the console's question cards match the fixtures that are verified against SQL", async () => {
  const offered = questions.map((question) => {
    const choices = Object.fromEntries(question.roles.map((role) => [role, shopChoices[role]]));
    return JSON.stringify({
      sentence: [question.title, question.detail].join(" ").trim(),
      card: cardForQuestion(question, choices, currencyKeys("EUR", "event.currency")),
    });
  });
  await expect(`[\n${offered.join(",\n")}\n]\n`).toMatchFileSnapshot(
    "../../../../../chaos-tests/python/shop/offered.json",
  );
});

// After changing this question, run `npm test -- --update`, and then order_files.py.
test("the question about products sums the items of an order whose rows were gathered", async () => {
  const gathered = create(SignalTypeSchema, {
    type: "shop.paid",
    lastSeen: 1n,
    data: [
      { path: "amount", kind: "number" },
      { path: "items", kind: "list" },
    ],
    itemFields: ["name", "quantity", "total"].map((field) => ({ path: `items[].${field}`, kind: "text" })),
  });
  const [items] = receivedItemLists([gathered]);
  const cards = questions
    .filter(({ roles }) => roles.includes("product"))
    .map((question) => {
      const choices = completeChoices(question.roles, [gathered], {}, () => items);
      return cardForQuestion(question, choices, currencyKeys("EUR", "event.currency"), undefined, items);
    });
  await expect(`${JSON.stringify(cards[0])}\n`).toMatchFileSnapshot(
    "../../../../../chaos-tests/python/shop/offered_items.json",
  );
});

test("a preset question produces no card while a required signal is missing", () => {
  for (const question of questions)
    expect(cardForQuestion(question, { ...shopChoices, purchase: undefined }, {})).toBeUndefined();
});
