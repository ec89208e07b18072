import type { PathsPlace, WorkspaceRoute } from "../../routing";
import type { Ranked } from "./choose";
import type { Names } from "./names";

/** What each view gets. */
export interface ViewProps {
  place: Extract<WorkspaceRoute, { page: "paths" }>;
  ranked: Ranked;
  names: Names;
  /** Changes the address; with `replace`, without a step in the history. */
  change: (next: Partial<PathsPlace>, replace?: boolean) => void;
}
