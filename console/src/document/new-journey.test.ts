import { expect, test } from "vitest";
import { prepareNewJourney } from "./new-journey";

const journey = (settings: string) => `journey: order # ours\n${settings}entry: [{ on: placed }]\nstages: []\n`;

test("a new journey gets a three-day reorder window unless it sets its own", () => {
  expect(prepareNewJourney(journey(""))).toBe(journey("reorder_within: 3d\n"));
  expect(prepareNewJourney(journey("reorder_within: 1h\n"))).toBe(journey("reorder_within: 1h\n"));
});
