// The text and emphasis of the map's cards and arrows.
import type { NetworkArrow, NetworkNode } from "../../components/drawing/network";
import { formatCompact, formatNumber } from "../../format/numbers";
import type { GoalProgress } from "../../api/path-reports";
import type { PathMeasure } from "../../routing";
import { arrowId, type LogReports, type MapContents } from "./choose";
import { arrowWeights, formatMeasure } from "./measures";
import type { ActivityNames } from "./names";

/** What the map shows about the goal. */
export interface MapDirection {
  progress: GoalProgress;
  /** The main route, including the goal. */
  route: readonly string[];
  /** The steps with the largest losses, the largest first. */
  losses: readonly string[];
  positions: ReadonlyMap<string, number>;
}

/** Short enough for two figures on one line of a card. */
const formatCount = (count: number) => (count < 100_000 ? formatNumber(count) : formatCompact(count));

/** "1,204 customers". `unit` is a plural. */
const countOf = (count: number, unit: string) => `${formatCount(count)} ${count === 1 ? unit.replace(/s$/, "") : unit}`;

function describeProgress(name: string, { progress, route, losses }: MapDirection) {
  const { cases = 0, stopped = 0 } = progress.steps[name] ?? {};
  if (progress.goals.includes(name)) return { figure: `Goal · ${formatCount(cases)} reached`, look: "goal" } as const;
  return {
    figure: `${formatCount(cases)} reached`,
    ends: stopped > 0 ? `${formatCount(stopped)} got no further` : undefined,
    isLoss: losses.includes(name),
    badge: losses[0] === name ? "Largest loss" : undefined,
    look: route.includes(name) ? "route" : undefined,
  } as const;
}

function describeCounts(name: string, log: LogReports, names: ActivityNames, measure: PathMeasure) {
  const { cases = 0, events = 0 } = log.activities[name] ?? {};
  const ending = log.end_activities[name] ?? 0;
  return {
    figure: measure === "times" ? countOf(events, "events") : countOf(cases, names.unit.toLowerCase()),
    ends: ending > 0 ? `${formatCount(ending)} ${ending === 1 ? "ends" : "end"} here` : undefined,
  };
}

export const mapCards = (
  shown: MapContents,
  log: LogReports,
  names: ActivityNames,
  measure: PathMeasure,
  direction: MapDirection | undefined,
): NetworkNode[] =>
  shown.activities.map((name) => ({
    name,
    title: names.title(name),
    colour: names.colour(name),
    ...(direction ? describeProgress(name, direction) : describeCounts(name, log, names, measure)),
  }));

/** The route's arrows come first. One has no figure if customers always take another step in between. */
export function mapArrows(
  shown: MapContents,
  log: LogReports,
  measure: PathMeasure,
  direction: MapDirection | undefined,
): NetworkArrow[] {
  const weights = arrowWeights(shown.arrows, measure);
  const arrows = shown.arrows.map((arrow, index) => ({
    from: arrow.from,
    to: arrow.to,
    weight: weights[index] ?? 0,
    figure: formatMeasure(arrow, measure, log),
  }));
  if (!direction) return arrows;

  const others = new Map(arrows.map((arrow) => [arrowId(arrow.from, arrow.to), arrow]));
  const onRoute = shown.routeMoves.map(([from, to]): NetworkArrow => {
    const figure = others.get(arrowId(from, to))?.figure ?? "";
    others.delete(arrowId(from, to));
    return { from, to, figure, weight: 1, look: "route" };
  });

  const positionOf = (name: string) => direction.positions.get(name) ?? 0;
  const offRoute = [...others.values()].map((arrow): NetworkArrow => ({
    ...arrow,
    look: positionOf(arrow.to) > positionOf(arrow.from) ? "aside" : "return",
  }));
  return [...onRoute, ...offRoute];
}
