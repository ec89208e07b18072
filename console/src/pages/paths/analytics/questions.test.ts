import { expect, test } from "vitest";
import { currencyKeys } from "../../../api/analytics/currencies";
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
test("the cards that are compared with SQL are the ones that the console creates", async () => {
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

test("a question has no card while one of its signals is missing", () => {
  for (const question of questions)
    expect(cardForQuestion(question, { ...shopChoices, purchase: undefined }, {})).toBeUndefined();
});
