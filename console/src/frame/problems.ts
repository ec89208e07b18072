// Where the navigation shows a red dot, and why.
import type { Route } from "../routing";
import { pluralise } from "../format/numbers";
import { Cluster, clusterProblems, useCount, useRead } from "../api";
import { useFiringAlerts } from "../api/journeys/firing-alerts";

export function useProblemsByPage(workspace: string): Partial<Record<Route["page"], string>> {
  const cluster = useRead(Cluster.method.getStatus, {}).data;
  const incidents = useCount(workspace, { incident: ["yes"] }).data;
  const alerts = useFiringAlerts(workspace).data?.alerts ?? [];
  const grave = cluster ? clusterProblems(cluster).filter((problem) => problem.grave) : [];
  return {
    ...(alerts.length > 0 && { alerts: `${alerts.length} firing` }),
    ...(grave.length > 0 && { cluster: pluralise(grave.length, "problem") }),
    ...(incidents && incidents.count > 0n && { executions: pluralise(incidents.count, "incident") }),
  };
}
