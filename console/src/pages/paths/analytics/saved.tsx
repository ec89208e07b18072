// The reports and funnels that were saved as views, side by side.
import { go, Link, type WorkspaceRoute } from "../../../routing";
import { usePathReports } from "../../../api/analytics/paths";
import { buttonClass, Empty, Page, Panel, Shown } from "../../../components";
import { rank } from "../choose";
import { Begun } from "../conditions";
import { suggested } from "../funnel";
import shared from "../paths.module.css";
import { CardGrid } from "./grid";
import { cardOf } from "./places";
import { NewDashboard } from "./settings";
import { type Saved, Tabs, useSavedReports } from "./tabs";

/** The number of reports that one request computes. */
const batch = 25;

function Reports({ workspace, saved }: { workspace: string; saved: readonly Saved[] }) {
  const link = ({ name, place }: Saved) => <Link to={place}>{name}</Link>;
  return (
    <CardGrid
      workspace={workspace}
      cards={saved.map(({ name, place }) => cardOf(name, place))}
      period={undefined}
      timeZone={undefined}
      namesZone
      title={(at) => saved[at] && link(saved[at])}
    />
  );
}

/** A funnel that was saved without steps has the ones that Path Finder suggests for its paths. */
function Suggested({ name, place }: Saved) {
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
    <Shown read={usePathReports(place, names)}>
      {({ reports }) => (
        <Reports workspace={place.workspace} saved={[{ name, place: { ...place, step: suggested(rank(reports)) } }]} />
      )}
    </Shown>
  );
}

const Nothing = () => (
  <Panel>
    <Empty
      title="No saved reports yet"
      action={
        <Link to={{ page: "paths", view: "figures" }} className={buttonClass({ look: "primary" })}>
          Explore your data
        </Link>
      }
    >
      Reports and funnels that you save with the star at the top appear here for everyone.
    </Empty>
  </Panel>
);

export default function SavedReports({ place }: { place: Extract<WorkspaceRoute, { page: "dashboard" }> }) {
  const { workspace, since, until } = place;
  const read = useSavedReports(workspace);
  return (
    <Page title="Analytics" named="Saved reports" actions={<NewDashboard workspace={workspace} />}>
      <Tabs place={place} />
      <Shown read={read} lines={8}>
        {(views) => {
          if (views.length === 0) return <Nothing />;
          const all = views.map((view) =>
            since || until ? { ...view, place: { ...view.place, since, until } } : view,
          );
          const stepless = all.filter((view) => view.place.view === "funnel" && view.place.step === undefined);
          const ready = all.filter((view) => !stepless.includes(view));
          const starts = Array.from({ length: Math.ceil(ready.length / batch) }, (_, at) => at * batch);
          return (
            <>
              <div className={shared.controls}>
                <Begun place={place} change={(next) => go({ ...place, ...next }, true)} />
              </div>
              {starts.map((start) => (
                <Reports key={start} workspace={workspace} saved={ready.slice(start, start + batch)} />
              ))}
              {stepless.map((view) => (
                <Suggested key={view.name} {...view} />
              ))}
            </>
          );
        }}
      </Shown>
    </Page>
  );
}
