// The workspaces that the user has access to, and their quotas.
import { call } from "../core/client";
import { type Workspace, Workspaces } from "../generated/sojourn/v1/workspaces_pb";
import { useRead } from "../core/read";

export { type QuotaUsage, type Workspace, Workspaces, WorkspaceState } from "../generated/sojourn/v1/workspaces_pb";

/** Includes deleted workspaces. */
export const useWorkspaces = () => useRead(Workspaces.method.list, { includeDeleted: true }, { every: 30_000 });

export const useWorkspace = (workspace: string, every?: number) =>
  useRead(Workspaces.method.get, { workspace }, { every });

/** The `zone` for a new journey: the workspace's, unless that is the default, UTC, or cannot be read. */
export async function zoneForNewJourney(workspace: string): Promise<string | undefined> {
  const zone = (await call(Workspaces.method.get, { workspace }).catch(() => undefined))?.workspace?.timeZone;
  return zone === "" || zone === "UTC" ? undefined : zone;
}

export const workspaceDisplayName = ({ title, name }: Pick<Workspace, "title" | "name">) => title || name;

/** Each quota's key in requests, its name in usage reports, and what happens when it is reached. */
export const QUOTAS = [
  {
    key: "movesPerDay",
    quota: "moves_per_day",
    title: "Moves per day",
    effect: "Signals and timers wait, and continue in order the next day.",
  },
  {
    key: "actionsPerDay",
    quota: "actions_per_day",
    title: "Actions per day",
    effect: "Emails, webhooks and other actions wait until the next day.",
  },
  {
    key: "signalsPerSecond",
    quota: "signals_per_second",
    title: "Signals per second",
    effect: "Senders are asked to retry.",
  },
  { key: "journeys", quota: "journeys", title: "Journeys", effect: "No more journeys can be published." },
  { key: "people", quota: "people", title: "People", effect: "No more people can be added." },
] as const;
