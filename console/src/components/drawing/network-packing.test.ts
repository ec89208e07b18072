import { expect, test } from "vitest";
import { CARD_SIZE, type PositionedNetwork } from "./network-layout";
import { packNetwork } from "./network-packing";

/** Three parts side by side: a chain of two cards, and two single cards. */
const sampleNetwork: PositionedNetwork = {
  shape: { key: "", nodes: ["a", "b", "c", "d"], arrows: [["a", "b"]] },
  layout: {
    cards: new Map(
      Object.entries({ a: { x: 600, y: 0 }, b: { x: 600, y: 100 }, c: { x: 0, y: 0 }, d: { x: 300, y: 0 } }),
    ),
    arrows: [
      {
        corners: [
          { x: 696, y: 48 },
          { x: 696, y: 100 },
        ],
        figure: { x: 696, y: 74 },
      },
    ],
    width: 792,
    height: 148,
  },
};

test("a subgraph that does not fit the row is placed below the shortest column, together with its arrows", () => {
  const { cards, arrows, width, height } = packNetwork(sampleNetwork, 2 * CARD_SIZE.width + 68);
  expect(Object.fromEntries(cards)).toEqual({
    a: { x: 0, y: 0 },
    b: { x: 0, y: 100 },
    c: { x: CARD_SIZE.width + 28, y: 0 },
    d: { x: CARD_SIZE.width + 28, y: CARD_SIZE.height + 28 },
  });
  expect(arrows).toEqual([
    {
      corners: [
        { x: 96, y: 48 },
        { x: 96, y: 100 },
      ],
      figure: { x: 96, y: 74 },
    },
  ]);
  expect([width, height]).toEqual([2 * CARD_SIZE.width + 28, 100 + CARD_SIZE.height]);
});

test("subgraphs that are wider than the pane are stacked", () => {
  const { cards, width } = packNetwork(sampleNetwork, 100);
  expect([...cards.values()].map(({ y }) => y)).toEqual([0, 100, 128 + CARD_SIZE.height, 156 + 2 * CARD_SIZE.height]);
  expect(width).toBe(CARD_SIZE.width);
});
