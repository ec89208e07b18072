import { expect, test } from "vitest";
import { checkoutStarted, orderPlaced, sampleVocabulary } from "../../../document/wording/sample-vocabulary";
import type { BusinessEvent } from "../../../document/wording/vocabulary";
import { carryFilter } from "./carried-filter";

const wooOrder: BusinessEvent = {
  ...orderPlaced,
  sentence: "Places an order in WooCommerce",
  source: "woo",
  on: ["woo.order.updated"],
  fields: { total: "double(signal.data.total)" },
};
const meanings = { ...sampleVocabulary, events: [...sampleVocabulary.events, wooOrder] };
const received = new Map([["shopify.orders.create", [{ path: "tags", kind: "text", example: "gift" }]]]);

const carry = (filter: string, ...events: BusinessEvent[]) =>
  carryFilter({ events, types: [], filter }, received, meanings);

const largeInShopify = `(${orderPlaced.fields["total"]}) > 100`;
const largeInWoo = "(double(signal.data.total)) > 100";

test("a filter on an event's total follows the rule to another application", () => {
  expect(carry(largeInShopify, wooOrder)).toEqual({ filter: largeInWoo });
  expect(carry(largeInWoo, orderPlaced)).toEqual({ filter: largeInShopify });
  expect(carry(largeInShopify, checkoutStarted)).toEqual({ filter: largeInShopify });
  expect(carry(largeInShopify)).toEqual({ filter: largeInShopify });
});

test("a filter that cannot follow stays as it is, with a notice", () => {
  const gifts = 'signal.data.tags == "gift"';
  expect(carry(gifts, orderPlaced)).toEqual({ filter: gifts });
  expect(carry(gifts, wooOrder)).toEqual({
    filter: gifts,
    notice: "Check the conditions: one tests “Tags”, which “Places an order in WooCommerce” may not have.",
  });
  expect(carry(largeInShopify, orderPlaced, wooOrder)).toEqual({
    filter: largeInShopify,
    notice: expect.stringMatching(/“Total price”.*WooCommerce/),
  });
});
