import type { PathsPlace, WorkspaceRoute } from "../../routing";
import type { Ranked } from "./choose";
import type { Names } from "./names";

/** The props of every Path Finder view. */
export interface ViewProps {
  place: Extract<WorkspaceRoute, { page: "paths" }>;
  ranked: Ranked;
  names: Names;
  /** Updates the URL. With `replace`, no history entry is added. */
  change: (next: Partial<PathsPlace>, replace?: boolean) => void;
}
