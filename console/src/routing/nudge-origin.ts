// Remembers the map from which a nudge was created, so that the builder can lead back to its customers.
import type { PathsRoute } from "./route";

const storageKey = (workspace: string, journey: string) => `nudge origin ${workspace}/${journey}`;

export const rememberNudgeOrigin = (workspace: string, journey: string, map: PathsRoute) =>
  sessionStorage.setItem(storageKey(workspace, journey), JSON.stringify(map));

export const nudgeOrigin = (workspace: string, journey: string) =>
  JSON.parse(sessionStorage.getItem(storageKey(workspace, journey)) ?? "null") as PathsRoute | null;
