/** Places a flow's boxes and arrows. Each branch has a column of its own, so no two arrows can cross. */
import { type Branch, type Flow, type FlowBox, type Fork, isChoice } from "./flow";

const MAX_CARD_WIDTH = 380;
const MIN_CARD_WIDTH = 248;
/** The width of a branch that has only labels and an end. */
const NARROW_WIDTH = 160;
const COLUMN_SPACING = 20;
const ROW_SPACING = 8;
/** The distance between a fork's horizontal line and the boxes above and below it. */
const BEND_SPACING = 16;

export interface Point {
  x: number;
  y: number;
}

/** `x` and `y` are its top left corner. */
export interface PlacedBox extends Point {
  box: FlowBox;
  width: number;
  height: number;
}

export interface Line {
  points: Point[];
  /** It ends at a box, and not where it divides or joins. */
  hasHead: boolean;
}

export interface FlowLayout {
  boxes: PlacedBox[];
  lines: Line[];
  width: number;
  height: number;
}

/** A gap or a label lies on an arrow, instead of ending it. */
export const liesOnArrow = ({ kind }: FlowBox) => kind === "gap" || kind === "answer" || kind === "entry";

function itemWidth(item: FlowBox | Fork, cardWidth: number): number {
  if (item.kind === "fork")
    return item.branches.reduce((sum, one) => sum + branchWidth(one, cardWidth) + COLUMN_SPACING, -COLUMN_SPACING);
  return item.kind === "trigger" || item.kind === "action" || isChoice(item) ? cardWidth : NARROW_WIDTH;
}

const branchWidth = ({ items }: Branch, cardWidth: number): number =>
  Math.max(NARROW_WIDTH, ...items.map((item) => itemWidth(item, cardWidth)));

/** The widest cards with which the flow fits into `room`. If the narrowest don't fit either, the canvas scrolls. */
function fitCardWidth(flow: Flow, room: number): number {
  let width = MAX_CARD_WIDTH;
  while (width > MIN_CARD_WIDTH && branchWidth(flow, width) > room) width -= 4;
  return width;
}

/** How far a column has been filled, and the start of the arrow that leads on from there, if any. */
interface Cursor {
  y: number;
  arrow: Point[] | undefined;
}

export function layOutFlow(flow: Flow, room: number, heightOf: (box: FlowBox) => number): FlowLayout {
  const cardWidth = fitCardWidth(flow, room);
  const boxes: PlacedBox[] = [];
  const lines: Line[] = [];

  function placeFork(fork: Fork, x: number, { y, arrow = [] }: Cursor): Cursor {
    const top = y + BEND_SPACING - ROW_SPACING;
    let left = x - itemWidth(fork, cardWidth) / 2;
    const columns = fork.branches.map((branch) => {
      const width = branchWidth(branch, cardWidth);
      const centre = left + width / 2;
      left += width + COLUMN_SPACING;
      const start = [...arrow, { x, y: top }, { x: centre, y: top }];
      return {
        centre,
        rejoins: branch.rejoins,
        ...placeBranch(branch, centre, { y: top + BEND_SPACING, arrow: start }),
      };
    });

    const bottom = Math.max(...columns.map((column) => column.y)) + BEND_SPACING - ROW_SPACING;
    const rejoining = columns.filter(({ rejoins }) => rejoins);
    if (rejoining.length === 0) return { y: bottom, arrow: undefined };

    const meeting = { x, y: bottom + BEND_SPACING / 2 };
    for (const { centre, arrow: tail = [] } of rejoining)
      lines.push({ points: [...tail, { x: centre, y: bottom }, { x, y: bottom }, meeting], hasHead: false });
    return { y: bottom + BEND_SPACING, arrow: [meeting] };
  }

  function placeBranch(branch: Branch, x: number, start: Cursor): Cursor {
    const width = Math.min(cardWidth, branchWidth(branch, cardWidth));
    let cursor = start;
    for (const item of branch.items) {
      if (item.kind === "fork") {
        cursor = placeFork(item, x, cursor);
        continue;
      }

      const { y, arrow } = cursor;
      const height = heightOf(item);
      boxes.push({ box: item, x: x - width / 2, y, width, height });
      if (arrow && !liesOnArrow(item)) lines.push({ points: [...arrow, { x, y }], hasHead: true });
      cursor = { y: y + height + ROW_SPACING, arrow: liesOnArrow(item) ? arrow : [{ x, y: y + height }] };
    }
    return cursor;
  }

  const width = branchWidth(flow, cardWidth);
  const { y: height } = placeBranch(flow, width / 2, { y: 0, arrow: undefined });
  return { boxes, lines, width, height };
}
