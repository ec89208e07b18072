import { expect, test } from "vitest";
import { describeLeftOut } from "./left-out";

test("each choice says what happens to the people who were never asked", () => {
  const totals = { subscribed: 7n, neverAsked: 3n };
  expect(describeLeftOut("broadcasts", totals)).toBe(
    "3 of the 10 people with a usable address were never asked, and will be left out of broadcasts.",
  );
  expect(describeLeftOut("all", totals)).toMatch(/^3 of the 10 .* only transactional messages\.$/);
  expect(describeLeftOut("none", totals)).toMatch(/^3 of the 10 .* will get broadcasts/);
  expect(describeLeftOut("all", { subscribed: 7n, neverAsked: 0n })).toMatch(/leaves out nobody/);
  expect(describeLeftOut("all", { subscribed: 0n, neverAsked: 1n })).toMatch(/^The only person with .* was never/);
});
