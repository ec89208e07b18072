// Computes the columns of the flow (Sankey) diagram. Every column accounts for all customers: rare activities are
// grouped into one node, and ended paths carry through to the last column.
import type { Link } from "../../api/path-reports";
import { END_ACTIVITY, START_ACTIVITY } from "./names";

/**
 * Pseudo-activities: `OTHER_NODE` groups rare activities, and `ENDED_NODE` holds paths that have ended (or, backwards,
 * not begun).
 */
export const OTHER_NODE = "\nother";
export const ENDED_NODE = "\nover";
/** Paths that have not ended yet. Like ended paths, they stay until the last column. */
export const IN_PROGRESS_NODE = "\nopen";

const terminalNodes = [IN_PROGRESS_NODE, ENDED_NODE];
const isTerminalNode = (name: string) => terminalNodes.includes(name);
export const isActivity = (name: string) => name !== OTHER_NODE && !isTerminalNode(name);

export interface FlowNode {
  name: string;
  count: number;
  /** The rare activities that this node groups. */
  of?: string[];
}

export interface FlowBand {
  /** The index of the band's source column. */
  column: number;
  from: string;
  to: string;
  count: number;
}

export interface Flow {
  columns: FlowNode[][];
  bands: FlowBand[];
}

interface FlowLimits {
  columns: number;
  /** A column shows at most `rows` activities, each with at least `share` of the customers. The rest are grouped. */
  rows: number;
  share: number;
}

const addCount = (counts: Map<string, number>, name: string, count: number) =>
  counts.set(name, (counts.get(name) ?? 0) + count);

/** Counts the customers at each activity in each column. The first column is counted from its outgoing links. */
function countByColumn(links: readonly Link[], columns: number): Map<string, number>[] {
  const counts = Array.from({ length: columns }, () => new Map<string, number>());
  for (const [step, from, to, count] of links) {
    const [before, after] = [counts[step - 1], counts[step]];
    if (before && step === 1) addCount(before, from, count);
    if (after) addCount(after, to === END_ACTIVITY || to === START_ACTIVITY ? ENDED_NODE : to, count);
  }
  // Carry paths that have no further step into each later column.
  for (const [at, own] of counts.entries()) {
    for (const name of terminalNodes) {
      const before = counts[at - 1]?.get(name) ?? 0;
      if (before > 0) addCount(own, name, before);
    }
  }
  return counts;
}

/** The activities of a column to group as `OTHER_NODE`. A single rare activity is not grouped. */
function rareActivities(counts: ReadonlyMap<string, number>, { rows, share }: FlowLimits): Set<string> {
  const all = [...counts.values()].reduce((sum, count) => sum + count, 0);
  const sorted = [...counts].filter(([name]) => !isTerminalNode(name)).toSorted(([, a], [, b]) => b - a);
  const small = sorted.filter(([, count], at) => at >= rows || count < share * all).map(([name]) => name);
  return new Set(small.length > 1 ? small : []);
}

/**
 * Splits each link to the end of a path into those who have ended and those who are `open`, which leads to
 * `IN_PROGRESS_NODE`.
 */
export function splitOpenPaths(links: readonly Link[], open: readonly Link[]): Link[] {
  const counts = new Map(open.map(([step, from, , count]) => [`${step} ${from}`, count]));
  return links.flatMap(([step, from, to, count]) => {
    const waiting = (to === END_ACTIVITY && counts.get(`${step} ${from}`)) || 0;
    const parts: Link[] = [
      [step, from, to, count - waiting],
      [step, from, IN_PROGRESS_NODE, waiting],
    ];
    return parts.filter((part) => part[3] > 0);
  });
}

export function buildFlow(links: readonly Link[], limits: FlowLimits): Flow {
  const known = links.reduce((most, [step]) => Math.max(most, step + 1), 0);
  const counts = countByColumn(links, Math.min(limits.columns, known));
  // Drop the columns after the first one in which no path has a step left.
  const last = counts.findIndex((own) => [...own.keys()].every(isTerminalNode));
  if (last >= 0) counts.length = last + 1;
  const others = counts.map((own) => rareActivities(own, limits));
  const nameIn = (column: number, name: string) =>
    name === END_ACTIVITY || name === START_ACTIVITY ? ENDED_NODE : others[column]?.has(name) ? OTHER_NODE : name;

  const bands = new Map<string, FlowBand>();
  const band = (column: number, from: string, to: string, count: number) => {
    const key = `${column}\n${from}\n${to}`;
    const known = bands.get(key);
    if (known) known.count += count;
    else bands.set(key, { column, from, to, count });
  };
  for (const [step, from, to, count] of links) {
    if (step < counts.length) band(step - 1, nameIn(step - 1, from), nameIn(step, to), count);
  }
  for (let column = 0; column + 1 < counts.length; column += 1) {
    for (const name of terminalNodes) {
      const count = counts[column]?.get(name) ?? 0;
      if (count > 0) band(column, name, name, count);
    }
  }
  const columns = counts.map((own, column) => {
    const nodes = new Map<string, FlowNode>();
    for (const [name, count] of own) {
      const shown = nameIn(column, name);
      const node = nodes.get(shown) ?? { name: shown, count: 0, ...(shown === OTHER_NODE && { of: [] }) };
      node.count += count;
      node.of?.push(name);
      nodes.set(shown, node);
    }
    return [...nodes.values()];
  });
  return { columns: sortColumns(columns, [...bands.values()]), bands: [...bands.values()] };
}

const pseudoActivityRank = (name: string) =>
  name === IN_PROGRESS_NODE ? 3 : name === ENDED_NODE ? 2 : name === OTHER_NODE ? 1 : 0;

/** Orders each column by the position of its sources, so that few bands cross. Pseudo-activities go last. */
function sortColumns(columns: FlowNode[][], bands: readonly FlowBand[]): FlowNode[][] {
  const done: FlowNode[][] = [];
  for (const [at, nodes] of columns.entries()) {
    const before = new Map(done[at - 1]?.map(({ name }, index) => [name, index]));
    const place = ({ name, count }: FlowNode) =>
      bands
        .filter(({ column, to }) => column === at - 1 && to === name)
        .reduce((sum, band) => sum + (before.get(band.from) ?? 0) * band.count, 0) / count;
    const places = new Map(nodes.map((node) => [node, at === 0 ? 0 : place(node)]));
    done.push(
      nodes.toSorted(
        (a, b) =>
          pseudoActivityRank(a.name) - pseudoActivityRank(b.name) ||
          (places.get(a) ?? 0) - (places.get(b) ?? 0) ||
          b.count - a.count,
      ),
    );
  }
  return done;
}

export interface NodeBox {
  node: FlowNode;
  column: number;
  /** The top of the node's bar, measured from the top of the diagram. */
  y: number;
  height: number;
  /** The height including room for the label. */
  room: number;
}

export interface Ribbon extends FlowBand {
  y0: number;
  y1: number;
  height: number;
}

/** Positions the nodes and bands, scaled so that all customers together are `tall` pixels high. */
export function layOutFlow({ columns, bands }: Flow, tall: number, least: number, gap: number) {
  const all = columns[0]?.reduce((sum, { count }) => sum + count, 0) ?? 0;
  const scale = all === 0 ? 0 : tall / all;
  const boxes: NodeBox[] = [];
  let height = 0;
  for (const [column, nodes] of columns.entries()) {
    let y = 0;
    for (const node of nodes) {
      const own = Math.max(1, node.count * scale);
      const room = Math.max(own, least);
      boxes.push({ node, column, y, height: own, room });
      y += room + gap;
    }
    height = Math.max(height, y - gap);
  }
  const at = new Map(boxes.map((box, index) => [`${box.column}\n${box.node.name}`, { ...box, index }]));
  const out = new Map<string, number>();
  const into = new Map<string, number>();
  const order = (band: FlowBand) => [
    at.get(`${band.column}\n${band.from}`)?.index ?? 0,
    at.get(`${band.column + 1}\n${band.to}`)?.index ?? 0,
  ];
  const ribbons = bands
    .toSorted((a, b) => {
      const [[a0 = 0, a1 = 0], [b0 = 0, b1 = 0]] = [order(a), order(b)];
      return a0 - b0 || a1 - b1;
    })
    .map((band): Ribbon => {
      const [from, to] = [`${band.column}\n${band.from}`, `${band.column + 1}\n${band.to}`];
      const y0 = (at.get(from)?.y ?? 0) + (out.get(from) ?? 0);
      const y1 = (at.get(to)?.y ?? 0) + (into.get(to) ?? 0);
      const own = band.count * scale;
      out.set(from, (out.get(from) ?? 0) + own);
      into.set(to, (into.get(to) ?? 0) + own);
      return { ...band, y0, y1, height: own };
    });
  return { boxes, ribbons, height };
}
