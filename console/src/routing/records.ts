// Links to the lists of Activity.
import type { Condition } from "./conditions";
import type { PathsRoute, RecordsRoute } from "./route";

/** The list of the paths of a data source that also meet some conditions. */
export function recordsRoute(
  source: Omit<PathsRoute, "page">,
  conditions: readonly (Condition | object | string)[] = [],
): RecordsRoute {
  const more = conditions.map((one) => (typeof one === "string" ? one : JSON.stringify(one)));
  const only = [...new Set([...(source.only ?? []), ...more])];
  return { ...source, page: "records", view: undefined, all: undefined, only: only.length > 0 ? only : undefined };
}
