// The overview: this week's numbers, anything that needs attention, and where customers are.
import { lazy, type ReactNode, Suspense } from "react";
import { Link, type Route, type WorkspaceRoute } from "../../address";
import {
  buttonClass,
  type Column,
  Empty,
  Icon,
  Page,
  Panel,
  Quiet,
  Shown,
  Table,
  Tag,
  Time,
  ErrorBox,
} from "../../components";
import { list, many, number } from "../../words/numbers";
import { journeyTitle, titleOf } from "../../words/states";
import { now } from "../../words/times";
import {
  Breaker,
  Cluster,
  type CountExecutionsResponse,
  convertedOf,
  type Execution,
  Executions,
  isAttributeEdit,
  type JourneyInfo,
  JourneyState,
  Journeys,
  listExecutions,
  problemsOf,
  Signals,
  type StageCount,
  Status,
  upgradeOf,
  useAnswer,
  useCount,
  useRead,
  useReports,
  wellOf,
} from "../../api";
import { placeOf, useFiringAlerts } from "../../api/alerts";
import { useIsSample } from "../../api/sample";
import { Tasks } from "../../api/tasks";
import { useCan } from "../../api/can";
import { type Delivery, EmailPanel, useDelivery } from "./email";
import style from "./home.module.css";
import { comparison, CountLink, inside, pairOf, useWeeks, WeekCell, WeekFigures, weekLabel } from "./week";

// These are below the fold, so the first load does not wait for them.
const PathsThisWeek = lazy(() => import("./week-paths"));
const Trend = lazy(() => import("./trend"));

/** Incidents are looked at one by one, for the endpoints that their actions went to. */
const most = 1_000;

const countText = (count: CountExecutionsResponse | undefined) =>
  count === undefined ? "…" : `${number(count.count)}${count.atLeast ? "+" : ""}`;

interface Matter {
  key: string;
  tone: "bad" | "warn" | "good";
  to: Route;
  words: string;
  more?: ReactNode;
}

/** How many actions failed for good, by the endpoint that they went to. */
function failedBy(executions: readonly Execution[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { action } of executions.flatMap((execution) => execution.failed)) {
    if (
      action?.to &&
      action.kind !== "email" &&
      action.kind !== "task" &&
      action.kind !== "call" &&
      action.kind !== "signal"
    )
      counts.set(action.to, (counts.get(action.to) ?? 0) + 1);
  }
  return counts;
}

function useMatters(workspace: string, delivery: Delivery | undefined): Matter[] | undefined {
  const incidents = useCount(workspace, { incident: ["yes"] }).data;
  const stalled = useCount(workspace, { ...inside, stalled: ["yes"] }).data;
  const failed = useAnswer(
    ["incidents", workspace],
    (signal) => listExecutions(workspace, { incident: ["yes"] }, most, undefined, signal),
    { when: incidents !== undefined && incidents.count > 0n, every: 15_000 },
  ).data;
  const cluster = useRead(Cluster.method.getStatus, {}).data;
  const endpoints = useRead(Journeys.method.listEndpoints, { workspace }).data;
  const unmatched = useRead(Signals.method.listUnmatched, { workspace, pageSize: 100 }, { every: 15_000 }).data;
  const tasks = useRead(Tasks.method.list, { workspace }, { every: 15_000 }).data;
  const alerts = useFiringAlerts(workspace);
  if (useCan("cluster.read") && !cluster) return undefined;
  const matters: Matter[] = (cluster ? problemsOf(cluster) : []).map(({ text, advice, grave, node, shard }) => ({
    key: text,
    tone: grave ? "bad" : "warn",
    to: { page: "cluster", node: node === undefined ? undefined : String(node), shard },
    words: text,
    more: advice,
  }));
  for (const alert of alerts.data?.alerts ?? []) {
    matters.push({
      key: `alert ${alert.id}`,
      tone: alert.recovering ? "warn" : "bad",
      to: placeOf(alert),
      words: alert.title,
      more: (
        <>
          {alert.description} {alert.recovering ? "Recovering; fired" : "Fired"} <Time at={alert.firedAt} />.
        </>
      ),
    });
  }
  if (delivery?.via === "none" && delivery.senders.length > 0) {
    matters.push({
      key: "no relay",
      tone: "bad",
      to: { page: "journeys" },
      words: "Emails are being skipped",
      more: `No email provider is configured. This affects ${list(delivery.senders.map(journeyTitle))}.`,
    });
  }
  if (cluster && upgradeOf(cluster)) {
    matters.push({
      key: "upgrade",
      tone: "warn",
      to: { page: "cluster" },
      words: "The upgrade is not finished",
      more: "New features stay off until you finish it",
    });
  }
  const failing = (endpoints?.states ?? []).filter((state) => state.breaker !== Breaker.CLOSED);
  for (const { name, error, waiting, disabled } of failing) {
    matters.push({
      key: `endpoint ${name}`,
      tone: "bad",
      to: { page: "settings", part: "endpoints", at: name },
      words: `Endpoint ${name} ${disabled ? "is disabled" : "is not responding"}`,
      more: `${error}${waiting > 0n ? `; ${many(waiting, "call is waiting", "calls are waiting")}` : ""}`,
    });
  }
  if (incidents && incidents.count > 0n) {
    matters.push({
      key: "incidents",
      tone: "bad",
      to: { page: "executions", filter: { incident: ["yes"] } },
      words: `${countText(incidents)} ${incidents.count === 1n ? "incident" : "incidents"}`,
      more: "Something failed and needs a decision",
    });
  }
  for (const [name, count] of failedBy(failed?.executions ?? [])) {
    matters.push({
      key: `failed ${name}`,
      tone: "bad",
      to: { page: "settings", part: "endpoints", at: name },
      words: `${many(count, "failed action")} on endpoint ${name}`,
      more: "Retry or skip them in bulk",
    });
  }
  if (stalled && stalled.count > 0n) {
    matters.push({
      key: "stalled",
      tone: "warn",
      to: { page: "executions", filter: { stalled: ["yes"], ...inside } },
      words: `${countText(stalled)} stalled`,
      more: "In a stage for longer than expected",
    });
  }
  const late = (tasks?.tasks ?? []).filter(({ due }) => due !== undefined && due < now()).length;
  if (late > 0) {
    matters.push({
      key: "tasks",
      tone: "warn",
      to: { page: "tasks" },
      words: `${late === tasks?.tasks.length && tasks.more ? `${late}+ tasks` : many(late, "task")} overdue`,
      more: "Customers may be waiting on these",
    });
  }
  const nobody = new Set(
    (unmatched?.noMatch ?? []).filter((sample) => !isAttributeEdit(sample)).map(({ signal }) => signal?.type ?? ""),
  );
  if (nobody.size > 0) {
    matters.push({
      key: "no match",
      tone: "warn",
      to: { page: "signals" },
      words: `${many(nobody.size, "signal type")} matched no journey`,
      more: [...nobody].slice(0, 3).join(", "),
    });
  }
  // "No issues" has to wait for the counts.
  if (matters.length === 0 && !(incidents && stalled && (alerts.data ?? alerts.error))) return undefined;
  return matters.length > 0
    ? matters
    : [{ key: "well", tone: "good", to: { page: "cluster" }, words: "No issues", more: cluster && wellOf(cluster) }];
}

/** Stages that are named for each journey; the others are one link. */
const mostStages = 4;

/** Where the customers of a journey are now, the fullest stage first. */
function Stages({ name, counts, title }: { name: string; counts: StageCount[]; title: (stage: string) => string }) {
  const own = counts.filter(({ journey }) => journey === name).toSorted((a, b) => Number(b.count - a.count));
  const others = own.slice(mostStages);
  return (
    <span className={style.stages}>
      {own.slice(0, mostStages).map(({ stage, count }) => (
        <Link key={stage} to={{ page: "executions", filter: { journey: [name], stage: [stage], ...inside } }}>
          {title(stage)} <b>{number(count)}</b>
        </Link>
      ))}
      {others.length > 0 && (
        <Link
          to={{ page: "executions", filter: { journey: [name], stage: others.map(({ stage }) => stage), ...inside } }}
        >
          Other stages <b>{number(others.reduce((sum, { count }) => sum + count, 0n))}</b>
        </Link>
      )}
    </span>
  );
}

const stateWords: Partial<Record<JourneyState, string>> = {
  [JourneyState.HELD]: "paused",
  [JourneyState.DROPPED]: "deactivated",
  [JourneyState.DRAINING]: "draining",
};

export default function Home({ place }: { place: Extract<WorkspaceRoute, { page: "home" }> }) {
  const { workspace } = place;
  const read = useRead(Journeys.method.list, { workspace });
  const journeys = read.data?.journeys ?? [];
  const reports = useReports(
    workspace,
    journeys.map((journey) => journey.name),
  );
  const places = useRead(
    Executions.method.count,
    { workspace, filter: { statuses: [Status.ACTIVE, Status.HELD] }, byStage: true },
    { every: 10_000 },
  ).data?.stages;
  const weeks = useWeeks(workspace);
  const isSample = useIsSample(workspace);
  const [seesJourneys, seesReports, seesRecords] = [
    useCan("journeys.read"),
    useCan("reports.read"),
    useCan("executions.read"),
  ];
  const delivery = useDelivery(workspace, journeys);
  const matters = useMatters(workspace, delivery);

  const columns: Column<JourneyInfo>[] = [
    {
      key: "journey",
      title: "Journey",
      main: true,
      render: ({ name, title, state }) => (
        <span>
          <Link to={{ page: "journey", name }}>{journeyTitle({ name, title })}</Link>{" "}
          {stateWords[state] && (
            <Tag tone="held" icon="pause">
              {stateWords[state]}
            </Tag>
          )}
        </span>
      ),
    },
    {
      key: "inside",
      title: "In progress",
      number: true,
      render: ({ name, active }) => (
        <Link to={{ page: "executions", filter: { journey: [name], ...inside } }}>{number(active)}</Link>
      ),
    },
    {
      key: "where",
      title: "Current stages",
      render: ({ name }) => (
        <Stages
          name={name}
          counts={places ?? []}
          title={(stage) => {
            const title = reports.get(name)?.stages.find((one) => one.stage === stage)?.title;
            return title === undefined || title === stage ? titleOf(stage) : title;
          }}
        />
      ),
    },
    {
      key: "entered",
      title: "Entered this week",
      number: true,
      render: ({ name }) => <WeekCell pair={pairOf(weeks.data, "entered", name)} what={`entered ${name}`} />,
    },
    {
      key: "exited",
      title: "Exited this week",
      number: true,
      render: ({ name }) => <WeekCell pair={pairOf(weeks.data, "exited", name)} what={`exited ${name}`} />,
    },
    {
      key: "due",
      title: "Deadlines this week",
      number: true,
      render: ({ name }) => (
        <CountLink count={pairOf(weeks.data, "due", name)?.now} what={`deadlines in ${name} this week`} />
      ),
    },
    {
      key: "converted",
      title: "Conversion rate",
      number: true,
      render: ({ name }) => (
        <Link
          to={{ page: "executions", filter: { journey: [name], outcome: ["converted"] }, order: "ended", newest: true }}
        >
          {reports.text(name, convertedOf)}
        </Link>
      ),
    },
  ];
  const hidden = [...(seesRecords ? [] : ["where", "entered", "exited", "due"]), ...(seesReports ? [] : ["converted"])];

  return (
    <Page title="Home" named="Home" beside={weekLabel(weeks.data)}>
      {isSample && (
        <Quiet>
          Acme Homes and its customers are fictional. Their past was imported, which sends nothing, so emails and tasks
          cover only the last few days.
        </Quiet>
      )}
      {journeys.length > 0 && seesRecords && (
        <WeekFigures
          workspace={workspace}
          all={weeks.data}
          inProgress={journeys.reduce((sum, { active }) => sum + active, 0n)}
          journeys={journeys.length}
        />
      )}
      {seesRecords && !weeks.data && weeks.error && <ErrorBox error={weeks.error} again={weeks.again} />}
      {matters && (
        <Panel title={matters[0]?.tone === "good" ? "Status" : "Needs attention"}>
          <ul className={style.attention}>
            {matters.map(({ key, tone, to, words, more }) => (
              <li key={key} data-tone={tone}>
                <Icon name={tone === "good" ? "check" : "warning"} />
                <Link to={to}>{words}</Link>
                {more && <span>{more}</span>}
              </li>
            ))}
          </ul>
        </Panel>
      )}
      {!seesJourneys && (
        <Panel>
          <Empty title="Welcome">The navigation lists the pages that you have access to.</Empty>
        </Panel>
      )}
      {seesJourneys && (
        <Panel title="Journeys" flush beside={seesRecords && journeys.length > 0 && <Quiet>{comparison}</Quiet>}>
          <Shown read={read}>
            {() =>
              journeys.length === 0 ? (
                <Empty
                  title="No journeys yet"
                  action={
                    <Link to={{ page: "builder" }} className={buttonClass({ look: "primary" })}>
                      Create a journey
                    </Link>
                  }
                >
                  A journey defines the stages a customer goes through and what moves them from one to the next.
                </Empty>
              ) : (
                <Table
                  caption="Journeys"
                  columns={columns.filter(({ key }) => !hidden.includes(key))}
                  rows={journeys}
                  keyOf={(journey) => journey.name}
                />
              )
            }
          </Shown>
        </Panel>
      )}
      {weeks.data && (
        <Suspense>
          <PathsThisWeek workspace={workspace} all={weeks.data} />
          <Trend all={weeks.data} />
        </Suspense>
      )}
      {delivery && <EmailPanel delivery={delivery} />}
    </Page>
  );
}
