// Runs ELK in a web worker, one layout at a time. Requests that are aborted while queued are skipped.
import type ELK from "elkjs/lib/elk-api.js";
import type { ElkNode } from "elkjs/lib/elk-api";
import workerUrl from "elkjs/lib/elk-worker.min.js?url";
import type { JourneyGraph } from "./graph";
import { type Layout, type PaneSize, computeLayout, gridLayout } from "./layout";

/** The timeout of a layout, in milliseconds. ELK never finishes on some graphs. */
const LAYOUT_TIMEOUT_MS = 10_000;
/** Graphs with more cards skip ELK, because it would time out: 200 cards take 20 s. */
const MAX_CARDS_FOR_ELK = 150;
const MAX_CACHED_LAYOUTS = 30;

const layoutCache = new Map<string, Layout>();
let elk: InstanceType<typeof ELK> | undefined;
let queueTail: Promise<unknown> = Promise.resolve();

const cacheKeyOf = (graph: JourneyGraph, pane: PaneSize) =>
  `${Math.round(pane.width / 100)} ${Math.round(pane.height / 100)} ${graph.key}`;

export const cachedLayout = (graph: JourneyGraph, pane: PaneSize): Layout | undefined =>
  layoutCache.get(cacheKeyOf(graph, pane));

type LayoutJob<T> = (elk: (graph: ElkNode) => Promise<ElkNode>) => Promise<T>;

/** Queues `work`, and uses `otherwise` if it fails or times out. Resolves to undefined if aborted before it starts. */
export function enqueueLayout<T>(work: LayoutJob<T>, otherwise: () => T, signal: AbortSignal): Promise<T | undefined> {
  const mine = queueTail.then(() => (signal.aborted ? undefined : runWithTimeout(work, otherwise)));
  queueTail = mine.catch(() => undefined);
  return mine;
}

/** The layout of a graph, or nothing if `signal` was aborted before its turn came. */
export async function layOut(graph: JourneyGraph, pane: PaneSize, signal: AbortSignal): Promise<Layout | undefined> {
  const key = cacheKeyOf(graph, pane);
  const rows = () => gridLayout(graph, pane);
  const layout = await enqueueLayout(
    async (elk) =>
      layoutCache.get(key) ?? (graph.cards.length > MAX_CARDS_FOR_ELK ? rows() : await computeLayout(elk, graph, pane)),
    rows,
    signal,
  );
  if (!layout) return undefined;
  layoutCache.set(key, layout);
  for (const old of layoutCache.keys()) if (layoutCache.size > MAX_CACHED_LAYOUTS) layoutCache.delete(old);
  return layout;
}

async function runWithTimeout<T>(work: LayoutJob<T>, otherwise: () => T): Promise<T> {
  elk ??= new (await import("elkjs/lib/elk-api.js")).default({ workerUrl });
  const worker = elk;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error("no layout in time")), LAYOUT_TIMEOUT_MS);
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
