// The pages of Analytics: each dashboard, the saved reports, and Explore.
import { Link, type PathsRoute, type Route, type WorkspaceRoute } from "../../../routing";
import { useDashboards } from "../../../api/analytics/dashboards";
import { viewRoute, useViewList } from "../../../api/workspaces/views";
import style from "./analytics.module.css";

export interface SavedReport {
  name: string;
  place: PathsRoute & { workspace: string };
}

/** The saved views that are reports or funnels. */
export function useSavedReports(workspace: string) {
  const read = useViewList(workspace);
  const data = read.data?.views.flatMap((view): SavedReport[] => {
    const place = viewRoute(workspace, view);
    return place.page === "paths" &&
      !place.config &&
      !place.audience &&
      (place.view === "figures" || place.view === "funnel")
      ? [{ name: view.name, place }]
      : [];
  });
  return { ...read, data };
}

/** `current` is the name of the dashboard that is shown, if any. */
export function AnalyticsTabs({ place, current }: { place: WorkspaceRoute; current?: string }) {
  const dashboards = useDashboards(place.workspace).data?.dashboards ?? [];
  const hasSaved = Boolean(useSavedReports(place.workspace).data?.length) || place.page === "dashboard";
  const tab = (key: string, label: string, to: Route, isCurrent: boolean, className?: string) => (
    <Link key={key} to={to} aria-current={isCurrent ? "page" : undefined} className={className}>
      {label}
    </Link>
  );
  return (
    <nav aria-label="Dashboards" className={style.tabs}>
      {dashboards.map(({ name, title }) => tab(name, title, { page: "analytics", name }, name === current))}
      {hasSaved && tab("/saved", "Saved reports", { page: "dashboard" }, place.page === "dashboard")}
      {tab("/explore", "Explore", { page: "paths", view: "figures" }, place.page === "paths", style.apart)}
    </nav>
  );
}
