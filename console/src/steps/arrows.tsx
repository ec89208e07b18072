// The arrows between the cards.
import type { FlowLayout, Point } from "../document/steps/layout";
import style from "./steps.module.css";

const CORNER_RADIUS = 8;
const HEAD_SIZE = 4;

/** The point on the way from a corner to its neighbour at which the curve starts or ends. */
function curveEnd(corner: Point, neighbour: Point): string {
  const length = Math.hypot(neighbour.x - corner.x, neighbour.y - corner.y);
  const share = Math.min(CORNER_RADIUS, length / 2) / (length || 1);
  return `${corner.x + (neighbour.x - corner.x) * share} ${corner.y + (neighbour.y - corner.y) * share}`;
}

const roundedPath = (points: readonly Point[]) =>
  points
    .map((point, index) => {
      const [before, after] = [points[index - 1], points[index + 1]];
      if (!before || !after) return `${before ? "L" : "M"}${point.x} ${point.y}`;
      return `L${curveEnd(point, before)}Q${point.x} ${point.y} ${curveEnd(point, after)}`;
    })
    .join("");

const headPath = ({ x, y }: Point) =>
  `M${x - HEAD_SIZE} ${y - HEAD_SIZE - 1}l${HEAD_SIZE} ${HEAD_SIZE}l${HEAD_SIZE} ${-HEAD_SIZE}`;

export function Arrows({ layout: { lines, width, height } }: { layout: FlowLayout }) {
  const tips = lines.flatMap(({ points, hasHead }) => (hasHead ? points.slice(-1) : []));
  return (
    <svg className={style.arrows} width={width} height={height} aria-hidden="true">
      <path data-arrows d={lines.map(({ points }) => roundedPath(points)).join("")} />
      <path d={tips.map(headPath).join("")} />
    </svg>
  );
}
