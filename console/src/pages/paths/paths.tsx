// Path Finder: the paths that customers really take.
import { type ComponentType, lazy, Suspense, useMemo } from "react";
import { go, Link, type PathsPlace, type PathView, type WorkspaceRoute } from "../../routing";
import { Button, buttonClass, Choice, Empty, Explanation, Notice, Page, Panel, Shown, Waiting } from "../../components";
import { many } from "../../format/numbers";
import { date, micros, span } from "../../format/times";
import { type Answered, usePathReports } from "../../api/analytics/paths";
import { useSignalTitles } from "../../api/signals/signal-titles";
import { type Log, rank } from "./choose";
import { Conditions, PropertyRows } from "./conditions";
import { CustomersView } from "./customers";
import { FlowView } from "./flowview";
import { MapView } from "./map";
import { pathsOf } from "./names";
import style from "./paths.module.css";
import { Source } from "./source";
import { useNames } from "./use-names";
import { VariantsView } from "./variants";
import type { ViewProps } from "./view";
import { WaitsView } from "./waits";

// The less common views load when they are opened, which keeps the page small.
const CompareView = lazy(async () => ({ default: (await import("./compareview")).CompareView }));
const ConformanceView = lazy(async () => ({ default: (await import("./conformanceview")).ConformanceView }));
const FunnelView = lazy(async () => ({ default: (await import("./funnelview")).FunnelView }));
const ExploreView = lazy(async () => ({ default: (await import("./analytics/explore")).ExploreView }));
const Tabs = lazy(async () => ({ default: (await import("./analytics/tabs")).Tabs }));

const base = [
  "summary",
  "totals",
  "warnings",
  "activities",
  "start_activities",
  "end_activities",
  "dfg",
  "variants",
  "throughput",
] as const;

const views: readonly (readonly [PathView, string])[] = [
  ["map", "Map"],
  ["paths", "Paths"],
  ["flow", "Sankey"],
  ["funnel", "Funnel"],
  ["waits", "Bottlenecks"],
  ["customers", "Customers"],
  ["compare", "Compare"],
  ["conformance", "Conformance"],
];

/** The number of paths to request when rare ones are included. */
const rare = 5_000;

/** Percentages are unreliable below this many customers. */
const few = 30;

function Summary({
  place,
  summary,
  totals,
  throughput,
}: Answered<(typeof base)[number]>["reports"] & Pick<ViewProps, "place">) {
  const entries = `${many(totals.cases, "entry", "entries")}, ${many(totals.customers, "customer")}`;
  const days = [summary.first_event, summary.last_event].map((at) => (at ? date(micros(Date.parse(at))) : ""));
  const median = throughput.median;
  return (
    <>
      {place.stages === undefined ? pathsOf(totals) : entries} · {many(summary.events, "event")} ·{" "}
      {days[0] === days[1] ? days[0] : `${days[0]} to ${days[1]}`}
      {median !== undefined && ` · median duration ${span(median)}`} <Explanation />
    </>
  );
}

/** Notes on the data that the reports leave out. */
function Missing({ missingShards, dropped, reports }: Answered<"summary" | "totals">) {
  const notes = [
    missingShards > 0 && (
      <>
        Incomplete: {many(missingShards, "shard")} unavailable. See <Link to={{ page: "cluster" }}>Cluster</Link>.
      </>
    ),
    dropped > 0n && `Excludes ${many(dropped, "older event")}: nodes of earlier releases read only 4,096 per customer.`,
    reports.summary.cases < few &&
      `Small sample: fewer than ${few} ${reports.totals.cases === reports.totals.customers ? "customers" : "paths"}.`,
  ].filter((note) => note !== false);
  return notes.map((note, at) => (
    // Notes have no identity other than their position.
    // oxlint-disable-next-line react/no-array-index-key
    <p key={at} className={style.note}>
      {note}
    </p>
  ));
}

const Nothing = ({ missingShards }: { missingShards: number }) => (
  <Panel>
    {missingShards > 0 ? (
      <Empty
        title="Paths are unavailable"
        action={
          <Link to={{ page: "cluster" }} className={buttonClass({ look: "primary" })}>
            Open Cluster
          </Link>
        }
      >
        {many(missingShards, "shard is", "shards are")} unavailable, and the others have no paths.
      </Empty>
    ) : (
      <Empty
        title="No paths yet"
        action={
          <Link to={{ page: "signals" }} className={buttonClass({ look: "primary" })}>
            Send a signal
          </Link>
        }
        command="sojourn signal import events.csv --map map.toml"
      >
        Path Finder shows the routes customers take from signal to signal. Send signals that a journey or path
        definition uses, or import past events.
      </Empty>
    )}
  </Panel>
);

const shows: Record<PathView, ComponentType<ViewProps>> = {
  map: MapView,
  paths: VariantsView,
  flow: FlowView,
  funnel: FunnelView,
  waits: WaitsView,
  customers: CustomersView,
  compare: CompareView,
  conformance: ConformanceView,
  figures: ExploreView,
};

export default function PathsPage({ place }: { place: Extract<WorkspaceRoute, { page: "paths" }> }) {
  // Loaded with the reports, so that the map does not regroup its flows when the titles arrive.
  useSignalTitles(place.workspace);
  const { view = "map" } = place;
  // A funnel applies the dates to its first step, so customers who started earlier count too.
  const whose = view === "funnel" && !place.during ? { ...place, since: undefined, until: undefined } : place;
  const read = usePathReports(whose, base, place.all ? { variants_top: rare } : {}, { keep: 2 });
  const log: Log | undefined = read.data?.reports;
  const ranked = useMemo(() => log && rank(log), [log]);
  const totals = read.data?.reports.totals;
  const names = useNames(place, ranked?.activities ?? [], totals?.cases !== totals?.customers);
  const change = (next: Partial<PathsPlace>, replace = true) => go({ ...place, ...next }, replace);
  const View = shows[view];
  const empty = log?.summary.cases === 0;
  const title = view === "figures" ? "Analytics" : "Path Finder";
  const narrowed = [
    place.config,
    place.only,
    place.hide,
    place.since,
    place.until,
    place.during,
    place.audience,
    place.where,
  ].some((part) => part !== undefined);
  return (
    <Page
      title={title}
      named={title}
      actions={
        <Link to={{ page: "definitions" }} className={buttonClass()}>
          Definitions
        </Link>
      }
      beside={read.data && !empty && <Summary place={place} {...read.data.reports} />}
    >
      <Suspense>{view === "figures" && <Tabs place={place} />}</Suspense>
      <div className={style.bar}>
        {log && !empty && view !== "figures" && (
          <Choice
            label="View"
            value={view}
            options={views}
            choose={(next) => change({ view: next === "map" ? undefined : next }, false)}
          />
        )}
        <div className={style.controls}>
          <Source place={place} />
          {((log && !empty) || narrowed) && (
            <Conditions place={place} names={names} change={change} activities={ranked?.activities ?? []} />
          )}
        </div>
      </div>
      <PropertyRows place={place} change={change} />
      {read.data?.reports.warnings
        .filter((warning) => warning.affects_filter || warning.kind === "expired_history")
        .map(({ message, affects_filter }) => (
          <Notice key={message} tone="warn">
            {affects_filter ? "Check the filters" : "Note"}: {message}
          </Notice>
        ))}
      <Shown read={read} lines={8}>
        {(data) =>
          empty && narrowed ? (
            <Panel>
              <Empty
                title="No matching customers"
                action={
                  <Button
                    look="primary"
                    onClick={() =>
                      change(
                        {
                          config: undefined,
                          label: undefined,
                          only: undefined,
                          hide: undefined,
                          since: undefined,
                          until: undefined,
                          during: undefined,
                          audience: undefined,
                          where: undefined,
                        },
                        false,
                      )
                    }
                  >
                    Show all customers
                  </Button>
                }
              >
                No path matches all of these filters.
              </Empty>
            </Panel>
          ) : empty || !ranked ? (
            <Nothing {...data} />
          ) : (
            <>
              <Missing {...data} />
              <Suspense fallback={<Waiting />}>
                <View place={place} ranked={ranked} names={names} change={change} />
              </Suspense>
            </>
          )
        }
      </Shown>
    </Page>
  );
}
