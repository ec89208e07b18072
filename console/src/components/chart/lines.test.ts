import { expect, test } from "vitest";
import { axisTicks } from "./axes";
import { lineSegmentPaths, spreadLabels } from "./lines";

test("an axis has round steps from 0 to above the highest value", () => {
  expect(axisTicks([87])).toEqual([0, 50, 100]);
  expect(axisTicks([4])).toEqual([0, 1, 2, 3, 4]);
  expect(axisTicks([0.41])).toHaveLength(4);
  expect(axisTicks([0])).toEqual([0]);
  expect(axisTicks([1])).toEqual([0, 1]);
  expect(axisTicks([-30, 45])).toEqual([-40, -20, 0, 20, 40, 60]);
});

test("a line has gaps at missing values, and is dashed up to an incomplete period", () => {
  expect(lineSegmentPaths(["a", "b", null, "c", "d"], (at) => at === 4)).toEqual(["MaLb", "McLd"]);
});

test("labels at the same height are moved apart", () => {
  expect(spreadLabels([100, 30, 101], 16, 200)).toEqual([100, 30, 116]);
  expect(spreadLabels([100, 30, 101], 16, 110)).toEqual([94, 30, 110]);
  expect(spreadLabels([], 16, 200)).toEqual([]);
});
