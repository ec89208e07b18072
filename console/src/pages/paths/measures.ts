// The metrics that can label the map's arrows.
import type { PathMeasure } from "../../routing";
import { formatNumber } from "../../format/numbers";
import type { Edge } from "../../api/path-reports";
import { formatShortDuration } from "./names";

export const measureOptions: readonly (readonly [PathMeasure, string])[] = [
  ["times", "Event count"],
  ["customers", "Customers"],
  ["median", "Median wait"],
  ["p95", "95th percentile"],
  ["sum", "Total wait"],
];

export function arrowMeasureValue(arrow: Edge, measure: PathMeasure): number {
  if (measure === "times") return arrow.n;
  if (measure === "customers") return arrow.cases;
  return arrow[measure] ?? 0;
}

export const formatMeasure = (arrow: Edge, measure: PathMeasure): string =>
  (measure === "times" || measure === "customers" ? formatNumber : formatShortDuration)(
    arrowMeasureValue(arrow, measure),
  );

/** Arrow weights from 0 to 1. The square root keeps small values distinguishable. */
export function arrowWeights(arrows: readonly Edge[], measure: PathMeasure): number[] {
  const most = Math.max(...arrows.map((arrow) => arrowMeasureValue(arrow, measure)), Number.MIN_VALUE);
  return arrows.map((arrow) => Math.sqrt(arrowMeasureValue(arrow, measure) / most));
}
