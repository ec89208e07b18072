import { expect, test } from "vitest";
import { parseFilterConditions } from "./conditions";

const now = Date.UTC(2026, 11, 23, 10, 42);

test("conditions from the URL are passed to the server unchanged", () => {
  const has = { has: "shop.paid" };
  expect(parseFilterConditions({ only: [JSON.stringify(has), "{no json"] }, now)).toEqual([has, "{no json"]);
  expect(parseFilterConditions({ since: "soon", until: "never" }, now)).toEqual([]);
});

test("a date range includes its first and last day", () => {
  const [days] = parseFilterConditions({ since: "2026-11-01", until: "2026-11-30" }, now);
  const begun = { from: new Date(2026, 10, 1).toISOString(), to: new Date(2026, 11, 1).toISOString() };
  expect(days).toEqual({ begun });
  // Relative periods are rounded to the hour, so the request stays the same within it.
  const week = parseFilterConditions({ since: "7d" }, now);
  expect(week).toEqual([{ begun: { from: "2026-12-16T10:00:00.000Z", to: undefined } }]);
  expect(parseFilterConditions({ since: "7d" }, now + 60_000)).toEqual(week);
});
