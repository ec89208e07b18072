// Rearranges the unconnected parts of a network to fit the width of its pane, which ELK cannot be told.
import type { Point } from "./layout";
import {
  cardSize,
  METRIC_LABEL_SIZE,
  type PositionedNetwork,
  type NetworkLayout,
  type NetworkShape,
} from "./network-layout";

const PART_GAP_PIXELS = 28;

interface Box extends Point {
  width: number;
  height: number;
}

/** The names in each connected part. Parts are in the order of their first node. */
export function connectedParts({ nodes, arrows }: Omit<NetworkShape, "key">): string[][] {
  const partOf = new Map(nodes.map((name) => [name, [name]]));
  for (const [from, to] of arrows) {
    const [one = [], other = []] = [partOf.get(from), partOf.get(to)];
    if (one === other) continue;
    one.push(...other);
    for (const name of other) partOf.set(name, one);
  }
  return [...new Set(partOf.values())];
}

function boundsOf(names: readonly string[], { shape, layout }: PositionedNetwork): Box {
  const arrows = layout.arrows.filter((_, at) => names.includes(shape.arrows[at]?.[0] ?? ""));
  const points = [
    ...names.flatMap((name) => {
      const corner = layout.cards.get(name);
      const { width, height } = cardSize(shape, name);
      return corner ? [corner, { x: corner.x + width, y: corner.y + height }] : [];
    }),
    ...arrows.flatMap(({ corners, figure }) => [
      ...corners,
      ...[-0.5, 0.5].map((side) => ({
        x: figure.x + side * METRIC_LABEL_SIZE.width,
        y: figure.y + side * METRIC_LABEL_SIZE.height,
      })),
    ]),
  ];
  const [xs, ys] = [points.map(({ x }) => x), points.map(({ y }) => y)];
  const [x, y] = [Math.min(...xs), Math.min(...ys)];
  return { x, y, width: Math.max(...xs) - x, height: Math.max(...ys) - y };
}

/** The highest place for a box below or beside those that are placed. A box that fits nowhere starts at the left. */
function findFreePosition({ width }: Box, placed: readonly Box[], room: number): Point {
  const starts = placed.map((box) => box.x + box.width + PART_GAP_PIXELS).filter((x) => x + width <= room);
  return [0, ...starts]
    .map((x) => {
      const above = placed.filter(
        (box) => box.x < x + width + PART_GAP_PIXELS && x < box.x + box.width + PART_GAP_PIXELS,
      );
      return { x, y: Math.max(0, ...above.map((box) => box.y + box.height + PART_GAP_PIXELS)) };
    })
    .reduce((best, other) => (other.y < best.y ? other : best));
}

export function packNetwork(laid: PositionedNetwork, room: number): NetworkLayout {
  const { shape, layout } = laid;
  const parts = connectedParts(shape);
  if (parts.length < 2) return layout;
  const placed: Box[] = [];
  const shifts = new Map<string, Point>();
  for (const names of parts) {
    const box = boundsOf(names, laid);
    const to = findFreePosition(box, placed, room);
    placed.push({ ...box, ...to });
    for (const name of names) shifts.set(name, { x: to.x - box.x, y: to.y - box.y });
  }
  const shiftPoint = (name: string, { x, y }: Point) => {
    const shift = shifts.get(name) ?? { x: 0, y: 0 };
    return { x: x + shift.x, y: y + shift.y };
  };
  return {
    cards: new Map([...layout.cards].map(([name, at]) => [name, shiftPoint(name, at)])),
    arrows: layout.arrows.map(({ corners, figure }, at) => {
      const from = shape.arrows[at]?.[0] ?? "";
      return { corners: corners.map((corner) => shiftPoint(from, corner)), figure: shiftPoint(from, figure) };
    }),
    width: Math.max(...placed.map(({ x, width }) => x + width)),
    height: Math.max(...placed.map(({ y, height }) => y + height)),
  };
}
