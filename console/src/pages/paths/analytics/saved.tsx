// The reports and funnels that were saved as views, side by side.
import { navigate, Link, type WorkspaceRoute } from "../../../routing";
import { usePathReports } from "../../../api/analytics/paths";
import { buttonClass, EmptyState, Page, Panel, ReadResult } from "../../../components";
import { rankActivities } from "../choose";
import { StartDateFilter } from "../conditions";
import { suggestSteps } from "../funnel";
import shared from "../paths.module.css";
import { CardGrid } from "./grid";
import { routeToCard } from "./places";
import { NewDashboardButtons } from "./settings";
import { type SavedReport, AnalyticsTabs, useSavedReports } from "./tabs";

/** The number of reports that one request computes. */
const REPORTS_PER_REQUEST = 25;

function SavedReportCards({ workspace, saved }: { workspace: string; saved: readonly SavedReport[] }) {
  const link = ({ name, place }: SavedReport) => <Link to={place}>{name}</Link>;
  return (
    <CardGrid
      workspace={workspace}
      cards={saved.map(({ name, place }) => routeToCard(name, place))}
      period={undefined}
      timeZone={undefined}
      namesZone
      title={(at) => saved[at] && link(saved[at])}
    />
  );
}

/** A funnel that was saved without steps has the ones that Path Finder suggests for its paths. */
function SuggestedFunnel({ name, place }: SavedReport) {
  const names = [
    "summary",
    "activities",
    "start_activities",
    "end_activities",
    "dfg",
    "variants",
    "throughput",
  ] as const;
  return (
    <ReadResult read={usePathReports(place, names)}>
      {({ reports }) => (
        <SavedReportCards
          workspace={place.workspace}
          saved={[{ name, place: { ...place, step: suggestSteps(rankActivities(reports)) } }]}
        />
      )}
    </ReadResult>
  );
}

const NoSavedReports = () => (
  <Panel>
    <EmptyState
      title="No saved reports yet"
      action={
        <Link to={{ page: "paths", view: "figures" }} className={buttonClass({ look: "primary" })}>
          Explore your data
        </Link>
      }
    >
      Reports and funnels that you save with the star at the top appear here for everyone.
    </EmptyState>
  </Panel>
);

export default function SavedReports({ place }: { place: Extract<WorkspaceRoute, { page: "dashboard" }> }) {
  const { workspace, since, until } = place;
  const read = useSavedReports(workspace);
  return (
    <Page title="Analytics" named="Saved reports" actions={<NewDashboardButtons workspace={workspace} />}>
      <AnalyticsTabs place={place} />
      <ReadResult read={read} lines={8}>
        {(views) => {
          if (views.length === 0) return <NoSavedReports />;
          const all = views.map((view) =>
            since || until ? { ...view, place: { ...view.place, since, until } } : view,
          );
          const stepless = all.filter((view) => view.place.view === "funnel" && view.place.step === undefined);
          const ready = all.filter((view) => !stepless.includes(view));
          const starts = Array.from(
            { length: Math.ceil(ready.length / REPORTS_PER_REQUEST) },
            (_, at) => at * REPORTS_PER_REQUEST,
          );
          return (
            <>
              <div className={shared.controls}>
                <StartDateFilter place={place} change={(next) => navigate({ ...place, ...next }, true)} />
              </div>
              {starts.map((start) => (
                <SavedReportCards
                  key={start}
                  workspace={workspace}
                  saved={ready.slice(start, start + REPORTS_PER_REQUEST)}
                />
              ))}
              {stepless.map((view) => (
                <SuggestedFunnel key={view.name} {...view} />
              ))}
            </>
          );
        }}
      </ReadResult>
    </Page>
  );
}
