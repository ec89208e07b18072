import { expect, test } from "vitest";
import { parseJourney } from "..";
import { seededRandom } from "../seeded-random";
import { listBoxes } from "./flow";
import { type PlacedBox, type Point, layOutFlow, liesOnArrow } from "./layout";
import { randomJourney } from "./random-journey";
import { readSteps } from "./read";

type Segment = [Point, Point];

const isBetween = (value: number, a: number, b: number) => Math.min(a, b) < value && value < Math.max(a, b);

/** Whether a horizontal segment passes through a vertical one. Arrows that divide or join only touch. */
const crosses = ([a, b]: Segment, [c, d]: Segment) =>
  a.y === b.y && c.x === d.x && isBetween(c.x, a.x, b.x) && isBetween(a.y, c.y, d.y);

const entersBox = ([a, b]: Segment, { x, y, width, height }: PlacedBox) =>
  Math.max(a.x, b.x) > x && Math.min(a.x, b.x) < x + width && Math.max(a.y, b.y) > y && Math.min(a.y, b.y) < y + height;

const diagonal = ({ x, y, width, height }: PlacedBox): Segment => [
  { x, y },
  { x: x + width, y: y + height },
];

test("in random journeys, no arrow crosses another or a card, and no boxes overlap", () => {
  const seen = new Set<string>();
  for (let seed = 0; seed < 60; seed += 1) {
    const random = seededRandom(seed);
    const reading = parseJourney(randomJourney(random, 2 + random(10)));
    const flow = "journey" in reading ? readSteps(reading.journey).flow : undefined;
    if (!flow) throw new Error(`journey ${seed} has no steps`);

    const { boxes, lines, width, height } = layOutFlow(flow, 672, () => 10 + random(120));
    const segments = lines.flatMap(({ points }) => points.slice(1).map((to, at): Segment => [points[at] ?? to, to]));
    const cards = boxes.filter(({ box }) => !liesOnArrow(box));
    const faults = {
      slanted: segments.filter(([a, b]) => a.x !== b.x && a.y !== b.y),
      upward: segments.filter(([a, b]) => b.y < a.y),
      crossing: segments.filter((one) => segments.some((other) => crosses(one, other))),
      throughCard: segments.filter((one) => cards.some((card) => entersBox(one, card))),
      overlapping: boxes.filter((one) => boxes.some((other) => other !== one && entersBox(diagonal(one), other))),
      outside: boxes.filter((one) => one.x < 0 || one.x + one.width > width || one.y + one.height > height),
    };
    expect(
      Object.entries(faults).filter(([, found]) => found.length > 0),
      `seed ${seed}`,
    ).toEqual([]);
    expect(new Set(boxes.map(({ box }) => box.id)).size).toBe(listBoxes(flow).length);

    for (const { box } of boxes) seen.add(box.kind);
    if (lines.some(({ hasHead }) => !hasHead)) seen.add("join");
  }
  expect([...seen]).toEqual(expect.arrayContaining(["join", "jump", "question", "split"]));
});
