import type { PathsRoute, WorkspaceRoute } from "../../routing";
import type { PathSource } from "../../api/analytics/paths";
import type { RankedLog } from "./choose";
import type { ActivityNames } from "./names";

/** The props of every Path Finder view. */
export interface ViewProps {
  place: Extract<WorkspaceRoute, { page: "paths" }> & Pick<PathSource, "stepRules">;
  ranked: RankedLog;
  names: ActivityNames;
  /** Updates the URL. With `replace`, no history entry is added. */
  change: (next: Partial<PathsRoute>, replace?: boolean) => void;
}
