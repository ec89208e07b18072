// Finds how much of a network fits its pane at full size, where the text can be read.
import { useEffect, useEffectEvent, useState } from "react";
import type { PaneSize } from "./layout";
import { layOutNetwork, type NetworkShape } from "./network-layout";
import { packNetwork } from "./network-packing";

export const MARGIN_PIXELS = 16;

/** Bisects `shapes`, which grow from first to last. The first is used even if it does not fit. */
async function largestFittingShape(shapes: readonly NetworkShape[], pane: PaneSize, signal: AbortSignal) {
  const room = { width: pane.width - 2 * MARGIN_PIXELS, height: pane.height - 2 * MARGIN_PIXELS };
  let [low, high] = [0, shapes.length - 1];
  // Small networks fit whole, so the largest is tried first.
  for (let at = high; low < high; at = Math.ceil((low + high) / 2)) {
    const shape = shapes[at];
    const layout = shape && (await layOutNetwork(shape, signal));
    if (!layout) return undefined;
    const { width, height } = packNetwork({ shape, layout }, room.width);
    if (width <= room.width && height <= room.height) low = at;
    else high = at - 1;
  }
  return shapes[low];
}

async function findFit(shapes: readonly NetworkShape[], pane: PaneSize, signal: AbortSignal) {
  const shape = await largestFittingShape(shapes, pane, signal);
  const [first] = shapes;
  const layout = first && (await layOutNetwork(first, signal));
  if (!shape || !first || !layout) return undefined;

  const { height } = packNetwork({ shape: first, layout }, pane.width - 2 * MARGIN_PIXELS);
  return { size: shape.nodes.length, neededHeight: Math.ceil(height) + 2 * MARGIN_PIXELS };
}

/**
 * The number of cards in the largest shape that fits, and the height of the pane that the first shape needs.
 * During a search, `settled` is false and the last results stay.
 */
export function useFittingSize(shapes: readonly NetworkShape[], pane: PaneSize | undefined) {
  const key = pane && shapes.length > 0 ? `${pane.width} ${pane.height} ${shapes.at(-1)?.key}` : undefined;
  const [found, setFound] = useState<{ key: string; size: number; neededHeight: number }>();
  const search = useEffectEvent(async (signal: AbortSignal) => pane && findFit(shapes, pane, signal));
  useEffect(() => {
    if (key === undefined) return undefined;
    const control = new AbortController();
    void search(control.signal).then((fit) => {
      if (fit && !control.signal.aborted) setFound({ key, ...fit });
    });
    return () => control.abort();
  }, [key]);
  const settled = shapes.length === 0 || (found !== undefined && found.key === key);
  return { size: found?.size, neededHeight: found?.neededHeight ?? 0, settled };
}
