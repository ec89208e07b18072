import { useEffect, useMemo, useState } from "react";
import type { JourneyGraph } from "./graph";
import { type Layout, type PaneSize, adaptLayout } from "./layout";
import { cachedLayout, layOut } from "./worker";

export interface LayoutState {
  /** Undefined until the first layout has been computed. */
  layout: Layout | undefined;
  /** False while a newer layout is being computed. */
  settled: boolean;
}

/**
 * The layout of a graph. While a new one is computed, the old one is adapted to include new stages. The layout is
 * frozen while the user drags an arrow (`drawing`), so that the drop target does not move.
 */
export function useLayout(graph: JourneyGraph, now: PaneSize | undefined, drawing: boolean): LayoutState {
  // Keep the pane's initial size, so that resizing does not rearrange the cards.
  const [pane, setPane] = useState(now);
  if (!pane && now) setPane(now);
  const [latest, setLatest] = useState<Layout>();
  useEffect(() => {
    if (!pane || cachedLayout(graph, pane)) return undefined;
    const control = new AbortController();
    void layOut(graph, pane, control.signal).then((layout) => {
      if (layout && !control.signal.aborted) setLatest(layout);
    });
    return () => control.abort();
  }, [graph, pane]);
  const ready = pane && cachedLayout(graph, pane);
  const [shown, setShown] = useState<Layout>();
  if (ready && shown !== ready && !drawing) setShown(ready);
  const base = drawing ? (shown ?? latest) : (ready ?? shown ?? latest);
  const layout = useMemo(() => base && adaptLayout(graph, base), [graph, base]);
  return { layout, settled: ready !== undefined && base === ready };
}
