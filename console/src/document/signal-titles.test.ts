import { expect, test } from "vitest";
import { journeyFromJson } from "./model";
import { withSignalTitles } from "./signal-titles";
import { titledJourney } from "./wording/titled-journey";
import { emptyVocabulary } from "./wording/vocabulary";

const titles = new Map([
  ["shop.order.placed", "Order placed"],
  ["paid", "Invoice paid"],
]);

test("a signal title replaces only a whole signal type, and no word without a dot", () => {
  expect(withSignalTitles("Waiting for shop.order.placed.", titles)).toBe("Waiting for “Order placed”.");
  expect(withSignalTitles("shop.order.placed.total is paid", titles)).toBe("shop.order.placed.total is paid");
  expect(withSignalTitles("paid or shop.other", titles)).toBe("paid or shop.other");
});

test("applying signal titles changes a journey's labels but not its signal types", () => {
  const transitions = [
    { to: "open", on: "shop.order.placed" },
    { to: "open", when: "happened(shop.order.placed)" },
  ];
  const journey = journeyFromJson(
    JSON.stringify({ entry: [{ on: "paid" }], stages: [{ stage: "open", transitions }] }),
  );
  expect(journey && titledJourney(journey, { ...emptyVocabulary, titles })).toMatchObject({
    entry: [{ label: "Invoice paid", signals: ["paid"] }],
    stages: [{ ways: [{ label: "Order placed" }, { label: "If “Order placed” happened" }] }],
  });
});
