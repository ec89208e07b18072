// Views that people saved under a name, for all who work in a workspace: any page with its filters, order and selection.
import { type WorkspaceRoute, read, write } from "../../routing";
import { type View, Views } from "../generated/sojourn/v1/views_pb";
import { useRead } from "../core/read";

export { type View, Views } from "../generated/sojourn/v1/views_pb";

export const useViewList = (workspace: string) => useRead(Views.method.list, { workspace }, { every: 30_000 });

export const useViews = (workspace: string): readonly View[] => useViewList(workspace).data?.views ?? [];

/** The address of a place, as it is saved: behind its workspace. `undefined`: it is none of a workspace. */
export function addressOf(place: WorkspaceRoute): string | undefined {
  const prefix = `/w/${encodeURIComponent(place.workspace)}`;
  const address = write(place);
  return address.startsWith(`${prefix}/`) ? address.slice(prefix.length) : undefined;
}

export function placeOf(workspace: string, { address }: Pick<View, "address">): WorkspaceRoute {
  const at = address.indexOf("#");
  const [path, hash] = at < 0 ? [address, ""] : [address.slice(0, at), address.slice(at + 1)];
  return read(`/w/${encodeURIComponent(workspace)}${path}`, hash);
}
