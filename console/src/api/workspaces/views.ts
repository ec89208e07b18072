// Saved views: named links to a page with its filters, sorting and selection, shared within a workspace.
import { type WorkspaceRoute, parseRoute, formatRoute } from "../../routing";
import { type View, Views } from "../generated/sojourn/v1/views_pb";
import { useRead } from "../core/read";

export { type View, Views } from "../generated/sojourn/v1/views_pb";

export const useViewList = (workspace: string) => useRead(Views.method.list, { workspace }, { every: 30_000 });

export const useViews = (workspace: string): readonly View[] => useViewList(workspace).data?.views ?? [];

/** A route's URL without its workspace prefix, as a view stores it. Undefined for a page outside any workspace. */
export function viewAddress(place: WorkspaceRoute): string | undefined {
  const prefix = `/w/${encodeURIComponent(place.workspace)}`;
  const address = formatRoute(place);
  return address.startsWith(`${prefix}/`) ? address.slice(prefix.length) : undefined;
}

export function viewRoute(workspace: string, { address }: Pick<View, "address">): WorkspaceRoute {
  const at = address.indexOf("#");
  const [path, hash] = at < 0 ? [address, ""] : [address.slice(0, at), address.slice(at + 1)];
  return parseRoute(`/w/${encodeURIComponent(workspace)}${path}`, hash);
}
