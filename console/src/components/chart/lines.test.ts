import { expect, test } from "vitest";
import { ticks } from "./axes";
import { segments, spread } from "./lines";

test("an axis has round steps from 0 to above the highest value", () => {
  expect(ticks([87])).toEqual([0, 50, 100]);
  expect(ticks([4])).toEqual([0, 1, 2, 3, 4]);
  expect(ticks([0.41])).toHaveLength(4);
  expect(ticks([0])).toEqual([0]);
  expect(ticks([1])).toEqual([0, 1]);
  expect(ticks([-30, 45])).toEqual([-40, -20, 0, 20, 40, 60]);
});

test("a line has gaps at missing values, and is dashed up to an incomplete period", () => {
  expect(segments(["a", "b", null, "c", "d"], (at) => at === 4)).toEqual(["MaLb", "McLd"]);
});

test("names at one height are moved apart", () => {
  expect(spread([100, 30, 101], 16, 200)).toEqual([100, 30, 116]);
  expect(spread([100, 30, 101], 16, 110)).toEqual([94, 30, 110]);
  expect(spread([], 16, 200)).toEqual([]);
});
