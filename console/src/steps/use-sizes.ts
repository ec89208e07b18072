// Measures the room on the canvas and the height of each box, which depends on how its text wraps.
import { type RefObject, useLayoutEffect, useState } from "react";
import type { Flow } from "../document/steps/flow";

interface Sizes {
  room: number;
  heights: Record<string, number>;
}

/** `frame` must have the width that is available, and contain an element with `data-box` for each box of the flow. */
export function useSizes(frame: RefObject<HTMLElement | null>, flow: Flow): Sizes {
  const [sizes, setSizes] = useState<Sizes>({ room: 0, heights: {} });
  useLayoutEffect(() => {
    const element = frame.current;
    if (!element) return undefined;

    const boxes = [...element.querySelectorAll<HTMLElement>("[data-box]")];
    const measure = () => {
      const heights = Object.fromEntries(boxes.map((box) => [box.dataset["box"] ?? "", box.offsetHeight]));
      const next = { room: element.clientWidth, heights };
      // A hidden canvas has no size, and keeps its last layout.
      setSizes((last) => (next.room === 0 || JSON.stringify(last) === JSON.stringify(next) ? last : next));
    };
    measure();

    const observer = new ResizeObserver(measure);
    for (const observed of [element, ...boxes]) observer.observe(observed);
    return () => observer.disconnect();
    // Another flow has other boxes, and with other room their text wraps differently.
    // oxlint-disable-next-line react/exhaustive-effect-dependencies
  }, [frame, flow, sizes.room]);
  return sizes;
}
