// Links to the lists of Records.
import type { Condition } from "./conditions";
import type { PathsPlace, RecordsPlace } from "./route";

/** The list of the paths of a data source that also meet some conditions. */
export function recordsOf(
  source: Omit<PathsPlace, "page">,
  conditions: readonly (Condition | object | string)[] = [],
): RecordsPlace {
  const more = conditions.map((one) => (typeof one === "string" ? one : JSON.stringify(one)));
  const only = [...new Set([...(source.only ?? []), ...more])];
  return { ...source, page: "records", view: undefined, all: undefined, only: only.length > 0 ? only : undefined };
}
