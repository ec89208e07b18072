// The metrics that can label the map's arrows.
import type { PathMeasure } from "../../routing";
import { formatNumber } from "../../format/numbers";
import type { Edge } from "../../api/path-reports";
import type { LogReports } from "./choose";
import { formatShare, formatShortDuration } from "./names";

export const DEFAULT_MEASURE = "share";

export const measureOptions: readonly (readonly [PathMeasure, string])[] = [
  ["share", "Share who continue"],
  ["times", "Event count"],
  ["customers", "Customers"],
  ["median", "Median wait"],
  ["p95", "95th percentile"],
  ["sum", "Total wait"],
];

/** The value by which arrows are sorted and weighted. A share weighs as much as its customers. */
export function arrowMeasureValue(arrow: Edge, measure: PathMeasure): number {
  if (measure === "times") return arrow.n;
  if (measure === "customers" || measure === "share") return arrow.cases;
  return arrow[measure] ?? 0;
}

export function formatMeasure(arrow: Edge, measure: PathMeasure, log: LogReports): string {
  const value = arrowMeasureValue(arrow, measure);
  if (measure === "share") return formatShare(value, log.activities[arrow.from]?.cases ?? 0);
  return measure === "times" || measure === "customers" ? formatNumber(value) : formatShortDuration(value);
}

/** Arrow weights from 0 to 1. The square root keeps small values distinguishable. */
export function arrowWeights(arrows: readonly Edge[], measure: PathMeasure): number[] {
  const most = Math.max(...arrows.map((arrow) => arrowMeasureValue(arrow, measure)), Number.MIN_VALUE);
  return arrows.map((arrow) => Math.sqrt(arrowMeasureValue(arrow, measure) / most));
}
