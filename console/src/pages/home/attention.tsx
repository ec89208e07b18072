// Everything that someone should look into: alerts, incidents, failing endpoints and overdue work.
import type { ReactNode } from "react";
import { Link, type Route } from "../../routing";
import { Icon, Panel, Time } from "../../components";
import { formatList, pluralise, formatNumber } from "../../format/numbers";
import { journeyTitle } from "../../format/states";
import { nowMicros } from "../../format/times";
import {
  Breaker,
  Cluster,
  type CountExecutionsResponse,
  type Execution,
  Journeys,
  listExecutions,
  clusterProblems,
  pendingUpgrade,
  useApiQuery,
  useCount,
  useRead,
} from "../../api";
import { alertTitle, alertRoute, stalledJourneys, useFiringAlerts } from "../../api/journeys/alerts";
import { useCan } from "../../api/access/can";
import { Tasks } from "../../api/executions/tasks";
import { useCorrections } from "../../api/journeys/corrections";
import { useTitleLookup } from "../../api/journeys/titles";
import { useSignalTitles } from "../../api/signals/signal-titles";
import { inProgressFilter } from "./counts";
import type { EmailDeliveryMode } from "./email";
import style from "./home.module.css";

/** The most incidents that are read to find the endpoints of their failed actions. */
const MAX_INCIDENTS = 1_000;

const formatExecutionCount = (count: CountExecutionsResponse | undefined) =>
  count === undefined ? "…" : `${formatNumber(count.count)}${count.atLeast ? "+" : ""}`;

interface AttentionIssue {
  key: string;
  tone: "bad" | "warn";
  to: Route;
  title: string;
  detail?: ReactNode;
}

/** Counts the actions that have been given up, by endpoint. */
function countFailuresByEndpoint(executions: readonly Execution[]): Map<string, number> {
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

function useAttentionIssues(workspace: string, delivery: EmailDeliveryMode | undefined): AttentionIssue[] {
  const { data: incidents, error: incidentsError } = useCount(workspace, { incident: ["yes"] });
  const stalled = useCount(workspace, { ...inProgressFilter, stalled: ["yes"] }).data;
  const failed = useApiQuery(
    ["incidents", workspace],
    (signal) => listExecutions(workspace, { incident: ["yes"] }, MAX_INCIDENTS, undefined, signal),
    { when: incidents !== undefined && incidents.count > 0n, every: 15_000 },
  ).data;
  const cluster = useRead(Cluster.method.getStatus, {}).data;
  const endpoints = useRead(Journeys.method.listEndpoints, { workspace }).data;
  const signalTitles = useSignalTitles(workspace);
  const tasks = useRead(Tasks.method.list, { workspace }, { every: 15_000 }).data;
  const alerts = useFiringAlerts(workspace);
  const titles = useTitleLookup(workspace, stalledJourneys(alerts.data?.alerts ?? []));
  const corrections = useCorrections(workspace);
  const seesRecords = useCan("executions.read");
  const seesReports = useCan("reports.read");
  const issues: AttentionIssue[] = (cluster ? clusterProblems(cluster) : []).map(
    ({ text, advice, grave, node, shard }) => ({
      key: text,
      tone: grave ? "bad" : "warn",
      to: { page: "cluster", node: node === undefined ? undefined : String(node), shard },
      title: text,
      detail: advice,
    }),
  );
  for (const alert of alerts.data?.alerts ?? []) {
    issues.push({
      key: `alert ${alert.id}`,
      tone: alert.recovering ? "warn" : "bad",
      to: alertRoute(alert),
      title: signalTitles.within(alertTitle(alert, titles)),
      detail: (
        <>
          {alert.description} {alert.recovering ? "Recovering; fired" : "Fired"} <Time at={alert.firedAt} />.
        </>
      ),
    });
  }
  if (delivery?.via === "none" && delivery.senders.length > 0) {
    issues.push({
      key: "no relay",
      tone: "bad",
      to: { page: "journeys" },
      title: "Emails are not being sent",
      detail: `No email provider is configured. This affects ${formatList(delivery.senders.map((sender) => journeyTitle(sender)))}.`,
    });
  }
  if (cluster && pendingUpgrade(cluster)) {
    issues.push({
      key: "upgrade",
      tone: "warn",
      to: { page: "cluster" },
      title: "The upgrade is not finished",
      detail: "New features stay off until you finish it",
    });
  }
  for (const { journey, title, edited, faults } of corrections) {
    issues.push({
      key: `correction ${journey}`,
      tone: "warn",
      to: { page: "journey", name: journey },
      title: `${title} ${edited ? "needs a correction" : "has a corrected version"}`,
      detail: faults[0]?.problem,
    });
  }
  const failing = (endpoints?.states ?? []).filter((state) => state.breaker !== Breaker.CLOSED);
  for (const { name, error, waiting, disabled } of failing) {
    issues.push({
      key: `endpoint ${name}`,
      tone: "bad",
      to: { page: "settings", part: "endpoints", at: name },
      title: `Endpoint ${name} ${disabled ? "is disabled" : "is not responding"}`,
      detail: `${error}${waiting > 0n ? `; ${pluralise(waiting, "call is waiting", "calls are waiting")}` : ""}`,
    });
  }
  if (incidents && incidents.count > 0n) {
    issues.push({
      key: "incidents",
      tone: "bad",
      to: { page: "executions", filter: { incident: ["yes"] } },
      title: `${formatExecutionCount(incidents)} ${incidents.count === 1n ? "incident" : "incidents"}`,
      detail: "Something failed and needs a decision",
    });
  }
  for (const [name, count] of countFailuresByEndpoint(failed?.executions ?? [])) {
    issues.push({
      key: `failed ${name}`,
      tone: "bad",
      to: { page: "settings", part: "endpoints", at: name },
      title: `${pluralise(count, "failed action")} on endpoint ${name}`,
      detail: "Retry or skip them in bulk",
    });
  }
  if (stalled && stalled.count > 0n) {
    issues.push({
      key: "stalled",
      tone: "warn",
      to: { page: "executions", filter: { stalled: ["yes"], ...inProgressFilter } },
      title: `${formatExecutionCount(stalled)} stalled ${stalled.count === 1n ? "record" : "records"}`,
      detail: "In a stage for longer than expected",
    });
  }
  const late = (tasks?.tasks ?? []).filter(({ due }) => due !== undefined && due < nowMicros()).length;
  if (late > 0) {
    issues.push({
      key: "tasks",
      tone: "warn",
      to: { page: "tasks" },
      title: `${late === tasks?.tasks.length && tasks.more ? `${late}+ tasks` : pluralise(late, "task")} overdue`,
      detail: "Customers may be waiting on these",
    });
  }
  // An empty panel must mean that all is well.
  const unread = [
    {
      key: "incidents unread",
      what: "Incidents",
      to: { page: "executions", filter: { incident: ["yes"] } },
      error: seesRecords && !incidents && incidentsError,
    },
    {
      key: "alerts unread",
      what: "Alerts",
      to: { page: "alerts" },
      error: seesReports && !alerts.data && alerts.error,
    },
  ] satisfies { key: string; what: string; to: Route; error: unknown }[];
  for (const { key, what, to, error } of unread) {
    if (error) issues.push({ key, tone: "warn", to, title: `${what} could not be checked`, detail: error.title });
  }
  return issues;
}

export default function AttentionPanel({
  workspace,
  delivery,
}: {
  workspace: string;
  delivery: EmailDeliveryMode | undefined;
}) {
  const issues = useAttentionIssues(workspace, delivery);
  if (issues.length === 0) return null;
  return (
    <Panel title="Needs attention">
      <ul className={style.attention}>
        {issues.map(({ key, tone, to, title, detail }) => (
          <li key={key} data-tone={tone}>
            <Icon name="warning" />
            <Link to={to} className="plain-link">
              {title}
            </Link>
            {detail && <span>{detail}</span>}
          </li>
        ))}
      </ul>
    </Panel>
  );
}
