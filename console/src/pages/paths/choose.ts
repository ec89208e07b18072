// Chooses the activities and arrows that the map shows: the most frequent ones, plus any needed to reach them.
import type { Edge, Reports, Variant } from "../../api/path-reports";

export type LogReports = Pick<
  Reports,
  "summary" | "activities" | "start_activities" | "end_activities" | "dfg" | "variants"
>;

export const arrowId = (from: string, to: string) => `${from}\n${to}`;

/** By default, arrows are added until they cover this share of the paths and steps. */
const DEFAULT_COVERAGE = 0.8;

/**
 * Maps each activity to its predecessor on the widest path: the route from a start whose rarest step is most frequent.
 * Starting points and unreachable activities have no entry.
 */
function widestPathPredecessors(
  begins: Iterable<readonly [string, number]>,
  arrows: readonly Pick<Edge, "from" | "to" | "n">[],
) {
  const ways = new Map<string, Pick<Edge, "from" | "to" | "n">[]>();
  for (const arrow of arrows) {
    const own = ways.get(arrow.from);
    if (own) own.push(arrow);
    else ways.set(arrow.from, [arrow]);
  }
  const width = new Map(begins);
  const before = new Map<string, string>();
  const done = new Set<string>();
  for (;;) {
    let next: string | undefined;
    let most = 0;
    for (const [name, value] of width) {
      if (value > most && !done.has(name)) [next, most] = [name, value];
    }
    if (next === undefined) return before;
    done.add(next);
    for (const { to, n } of ways.get(next) ?? []) {
      const through = Math.min(most, n);
      if (done.has(to) || through <= (width.get(to) ?? 0)) continue;
      width.set(to, through);
      before.set(to, next);
    }
  }
}

export interface RankedLog {
  log: LogReports;
  /**
   * All activities, each listed after those through which it is reached, so that any prefix is reachable from a start.
   */
  activities: string[];
  /** How early each activity occurs in paths, which decides its order in the diagram. */
  early: ReadonlyMap<string, number>;
  /** The activity from which each one is usually reached. */
  before: ReadonlyMap<string, string>;
}

function activityPositions(variants: readonly Variant[]): Map<string, number> {
  const sums = new Map<string, [sum: number, count: number]>();
  for (const { path, count } of variants) {
    for (const name of new Set(path)) {
      const [sum, all] = sums.get(name) ?? [0, 0];
      sums.set(name, [sum + path.indexOf(name) * count, all + count]);
    }
  }
  return new Map([...sums].map(([name, [sum, count]]) => [name, sum / count]));
}

export function rankActivities(log: LogReports): RankedLog {
  const before = widestPathPredecessors(Object.entries(log.start_activities), log.dfg);
  const early = activityPositions(log.variants.top);
  const positionOf = (name: string) => early.get(name) ?? Number.MAX_SAFE_INTEGER;
  const frequent = Object.entries(log.activities)
    .toSorted(([a, one], [b, other]) => other.cases - one.cases || positionOf(a) - positionOf(b) || (a < b ? -1 : 1))
    .map(([name]) => name);
  const activities = new Set<string>();
  for (const name of frequent) {
    const way: string[] = [];
    for (let on: string | undefined = name; on !== undefined && !activities.has(on); on = before.get(on)) way.push(on);
    for (const one of way.toReversed()) activities.add(one);
  }
  return { log, activities: [...activities], early, before };
}

/** How many customers took a path that the map shows in full. */
function countCoveredCustomers(
  { log }: RankedLog,
  activities: ReadonlySet<string>,
  arrows?: ReadonlySet<string>,
): number {
  const isFullyShown = ({ path }: Variant) =>
    path.every(
      (name, at) => activities.has(name) && (!arrows || at === 0 || arrows.has(arrowId(path[at - 1] ?? "", name))),
    );
  return log.variants.top.reduce((sum, variant) => sum + (isFullyShown(variant) ? variant.count : 0), 0);
}

/** The steps by which an activity is usually reached, ending with itself. */
export function usualRouteTo({ activities, before }: RankedLog, target: string | undefined): string[] {
  const route: string[] = [];
  for (
    let step = target;
    step !== undefined && activities.includes(step) && !route.includes(step);
    step = before.get(step)
  )
    route.unshift(step);
  return route;
}

export interface MapDetailOptions {
  points: number;
  arrows?: number;
  /** An activity, arrow or path to show regardless of the limits. */
  also?: readonly string[];
  /** The main route, whose arrows are shown between any of its activities that are. */
  route?: readonly string[];
  /** The order of the drawing. The default is how early activities occur. */
  positions?: ReadonlyMap<string, number>;
}

export interface MapContents {
  /** In the order of the drawing. */
  activities: string[];
  arrows: Edge[];
  /** The moves of the main route between shown activities. */
  routeMoves: (readonly [from: string, to: string])[];
  /** The sliders' current values and limits. */
  points: number;
  least: number;
  count: number;
  most: number;
  /** Customers whose whole path is shown. */
  covered: number;
}

/** Ranks the arrows between the shown activities: first those needed to reach or leave each one, then by frequency. */
function rankArrows({ log }: RankedLog, shown: ReadonlySet<string>): { least: number; arrows: Edge[] } {
  const arrows = log.dfg.filter(({ from, to }) => shown.has(from) && shown.has(to));
  const shownEntries = (counts: Record<string, number>) => Object.entries(counts).filter(([name]) => shown.has(name));
  const before = widestPathPredecessors(shownEntries(log.start_activities), arrows);
  const after = widestPathPredecessors(
    shownEntries(log.end_activities),
    arrows.map(({ from, to, n }) => ({ from: to, to: from, n })),
  );
  const isEssentialArrow = ({ from, to }: Edge) => before.get(to) === from || after.get(from) === to;
  const sorted = arrows.toSorted((a, b) => Number(isEssentialArrow(b)) - Number(isEssentialArrow(a)) || b.n - a.n);
  return { least: sorted.filter(isEssentialArrow).length, arrows: sorted };
}

export function chooseMapContents(
  ranked: RankedLog,
  { points: wanted, arrows: count, also = [], route = [], positions = ranked.early }: MapDetailOptions,
): MapContents {
  const { activities: all, log } = ranked;
  const points = Math.max(1, Math.min(wanted, all.length));
  const names = new Set(all.slice(0, points));
  const { least, arrows: between } = rankArrows(ranked, names);
  const most = between.length;
  const ids = new Set(
    between.slice(0, Math.max(least, Math.min(count ?? least, most))).map((a) => arrowId(a.from, a.to)),
  );
  if (count === undefined) {
    const end = Math.min(most, 2 * points);
    const goal = Math.min(DEFAULT_COVERAGE * log.summary.cases, countCoveredCustomers(ranked, names));
    const all = between.reduce((sum, { n }) => sum + n, 0);
    let steps = between.slice(0, least).reduce((sum, { n }) => sum + n, 0);
    for (const { from, to, n } of between.slice(least, end)) {
      if (steps >= DEFAULT_COVERAGE * all && countCoveredCustomers(ranked, names, ids) >= goal) break;
      ids.add(arrowId(from, to));
      steps += n;
    }
  }
  const slider = ids.size;
  for (const [at, name] of also.entries()) {
    if (!Object.hasOwn(log.activities, name)) continue;
    names.add(name);
    if (at > 0) ids.add(arrowId(also[at - 1] ?? "", name));
  }
  const moves = route.slice(1).map((to, at) => [route[at] ?? "", to] as const);
  const routeMoves = moves.filter(([from, to]) => names.has(from) && names.has(to));
  for (const [from, to] of routeMoves) ids.add(arrowId(from, to));

  const positionOf = (name: string) => positions.get(name) ?? Number.MAX_SAFE_INTEGER;
  const activities = [...names].toSorted((a, b) => positionOf(a) - positionOf(b));
  return {
    activities,
    arrows: log.dfg
      .filter(({ from, to }) => ids.has(arrowId(from, to)))
      .toSorted((a, b) => activities.indexOf(a.from) - activities.indexOf(b.from) || b.n - a.n),
    routeMoves,
    points,
    least,
    count: slider,
    most,
    covered: countCoveredCustomers(ranked, names, ids),
  };
}
