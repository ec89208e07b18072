// Runs ELK in a web worker, one layout at a time. Requests that are aborted while queued are skipped.
import type ELK from "elkjs/lib/elk-api.js";
import type { ElkNode } from "elkjs/lib/elk-api";
import workerUrl from "elkjs/lib/elk-worker.min.js?url";
import type { Graph } from "./graph";
import { type Layout, type Pane, arrange, inRows } from "./layout";

/** The timeout of a layout, in milliseconds. ELK never finishes on some graphs. */
const PATIENCE = 10_000;
/** Graphs with more cards skip ELK, because it would time out: 200 cards take 20 s. */
const MOST = 150;
const KEPT = 30;

const known = new Map<string, Layout>();
let elk: InstanceType<typeof ELK> | undefined;
let turn: Promise<unknown> = Promise.resolve();

const keyOf = (graph: Graph, pane: Pane) =>
  `${Math.round(pane.width / 100)} ${Math.round(pane.height / 100)} ${graph.key}`;

export const laidOut = (graph: Graph, pane: Pane): Layout | undefined => known.get(keyOf(graph, pane));

type Work<T> = (elk: (graph: ElkNode) => Promise<ElkNode>) => Promise<T>;

/** Queues `work`, and uses `otherwise` if it fails or times out. Resolves to undefined if aborted before it starts. */
export function inTurn<T>(work: Work<T>, otherwise: () => T, signal: AbortSignal): Promise<T | undefined> {
  const mine = turn.then(() => (signal.aborted ? undefined : withPatience(work, otherwise)));
  turn = mine.catch(() => undefined);
  return mine;
}

/** The layout of a graph, or nothing if `signal` was aborted before its turn came. */
export async function layOut(graph: Graph, pane: Pane, signal: AbortSignal): Promise<Layout | undefined> {
  const key = keyOf(graph, pane);
  const rows = () => inRows(graph, pane);
  const layout = await inTurn(
    async (elk) => known.get(key) ?? (graph.cards.length > MOST ? rows() : await arrange(elk, graph, pane)),
    rows,
    signal,
  );
  if (!layout) return undefined;
  known.set(key, layout);
  for (const old of known.keys()) if (known.size > KEPT) known.delete(old);
  return layout;
}

async function withPatience<T>(work: Work<T>, otherwise: () => T): Promise<T> {
  elk ??= new (await import("elkjs/lib/elk-api.js")).default({ workerUrl });
  const worker = elk;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error("no layout in time")), PATIENCE);
  });
  try {
    return await Promise.race([work((g) => worker.layout(g)), late]);
  } catch {
    worker.terminateWorker();
    elk = undefined;
    return otherwise();
  } finally {
    clearTimeout(timer);
  }
}
