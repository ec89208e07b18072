// The overview: how the journeys are doing, and anything that needs attention.
import { lazy, Suspense } from "react";
import { navigate, type HomePeriod, Link, type Route, type WorkspaceRoute } from "../../routing";
import {
  ChoiceGroup,
  type Column,
  EmptyState,
  ErrorBox,
  Explanation,
  Page,
  Panel,
  MutedText,
  ReadResult,
  Table,
  Tag,
} from "../../components";
import { ConversionRate } from "../../components/journey-cells";
import { ResultsStatus } from "../../revenue/status";
import { CurrentStages } from "../../steps/stage-bar";
import { formatNumber } from "../../format/numbers";
import { journeyTitle } from "../../format/states";
import { type JourneyInfo, Journeys, JourneyState, type JourneyReports, useRead, useReports } from "../../api";
import { useCan } from "../../api/access/can";
import { useDailyCounts } from "../../api/analytics/daily";
import { useDaysWithGoals, useWeeksWithGoals } from "../../api/analytics/goal-periods";
import { type SuccessRate, useSuccessRates } from "../../api/analytics/goals";
import { amountsOf } from "../../api/analytics/results";
import { useIsSample } from "../../api/journeys/sample";
import { inProgressFilter } from "./counts";
import { dayColumns, DayMetrics, daysLabel, DayTrend, EmailMetrics } from "./days";
import { EmailPanel, useEmailDeliveryMode } from "./email";
import style from "./home.module.css";
import { GoalProblems, revenueColumns, useHomeRevenue, withEarnersFirst } from "./revenue";
import { COMPARISON_LABEL, useWeeklyCounts, weekColumns, WeekMetrics, weekLabel } from "./week";

// Loaded lazily, so that these panels don't delay the first render.
const AttentionPanel = lazy(() => import("./attention"));
const ChecklistPanel = lazy(() => import("./checklist"));
const PathsThisWeek = lazy(() => import("./week-paths"));
const PurchaseQuestion = lazy(() => import("../../revenue/purchase-question"));
const RevenuePanel = lazy(() => import("./revenue-panel"));
const WeeklyTrend = lazy(() => import("./trend"));

const periodOptions = [
  ["week", "This week"],
  ["7d", "7 days"],
  ["30d", "30 days"],
  ["90d", "90 days"],
] as const satisfies readonly (readonly [HomePeriod, string])[];

const stateLabels: Partial<Record<JourneyState, string>> = {
  [JourneyState.HELD]: "paused",
  [JourneyState.DROPPED]: "deactivated",
  [JourneyState.DRAINING]: "draining",
};

/** The records that a rate counts. Those that reached a signal goal cannot be listed, so the journey's page stands in. */
const routeOfRate = (name: string, { measure }: SuccessRate): Route =>
  measure === "goal"
    ? { page: "journey", name }
    : { page: "executions", filter: { journey: [name], outcome: ["converted"] }, order: "ended", newest: true };

const journeyColumns = (
  ofPeriod: Column<JourneyInfo>[],
  reports: JourneyReports,
  rateOf: (journey: JourneyInfo) => SuccessRate | undefined,
): Column<JourneyInfo>[] => [
  {
    key: "journey",
    title: "Journey",
    main: true,
    render: ({ name, title, state }) => (
      <span>
        <Link to={{ page: "journey", name }}>{journeyTitle({ name, title })}</Link>{" "}
        {stateLabels[state] && (
          <Tag tone="held" icon="pause">
            {stateLabels[state]}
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
      <Link to={{ page: "executions", filter: { journey: [name], ...inProgressFilter } }}>{formatNumber(active)}</Link>
    ),
  },
  {
    key: "stages",
    title: "Current stages",
    render: ({ name }) => {
      const report = reports.get(name);
      return report && <CurrentStages journey={name} stages={report.stages} />;
    },
  },
  ...ofPeriod,
  {
    key: "rate",
    title: "Conversion rate, all time",
    number: true,
    render: (journey) => {
      const rate = rateOf(journey);
      const cell = <ConversionRate rate={rate} />;
      return rate ? <Link to={routeOfRate(journey.name, rate)}>{cell}</Link> : cell;
    },
  },
];

export default function HomePage({ place }: { place: Extract<WorkspaceRoute, { page: "home" }> }) {
  const { workspace } = place;
  const read = useRead(Journeys.method.list, { workspace });
  const journeys = read.data?.journeys ?? [];
  const reports = useReports(
    workspace,
    journeys.map((journey) => journey.name),
  );
  const rateOf = useSuccessRates(workspace, journeys, reports);
  const seesJourneys = useCan("journeys.read");
  const seesReports = useCan("reports.read");
  const seesRecords = useCan("executions.read");
  const chosen = place.period ?? "30d";
  const dayCount = chosen === "week" ? 30 : Number.parseInt(chosen);
  const daily = useDaysWithGoals(workspace, useDailyCounts(workspace, dayCount, chosen !== "week"));
  const byWeek = seesRecords && (chosen === "week" || (!seesReports && place.period === undefined));
  const byDay = seesReports && !byWeek;
  const weeks = useWeeksWithGoals(workspace, useWeeklyCounts(workspace, byWeek));
  const counts = byWeek ? weeks : daily;
  const { read: results, revenue } = useHomeRevenue(workspace, byWeek ? undefined : dayCount, weeks.data);
  const countsNoPurchases = results.data?.countsPurchases === false && !results.data.progress;
  const isSample = useIsSample(workspace);
  const delivery = useEmailDeliveryMode(workspace, journeys);
  const isUnused = ({ name, active }: JourneyInfo) => active === 0n && reports.get(name)?.started === 0n;
  const isNew = read.data !== undefined && journeys.every(isUnused);
  const hasNumbers = journeys.length > 0 && !isNew;
  const attention = (
    <Suspense>
      <AttentionPanel workspace={workspace} delivery={delivery} />
    </Suspense>
  );
  const periodColumns = byWeek ? weekColumns(weeks.data) : byDay ? dayColumns(daily.data) : [];
  const columns = journeyColumns([...periodColumns, ...revenueColumns(revenue)], reports, rateOf);

  return (
    <Page
      title="Home"
      named="Home"
      beside={
        hasNumbers && (
          <>
            {byWeek ? weekLabel(weeks.data) : daysLabel(daily.data)}
            {isSample && " · Acme Homes and its customers are fictional"} <Explanation />
          </>
        )
      }
      actions={
        hasNumbers &&
        seesReports && (
          <ChoiceGroup
            label="Period"
            value={byWeek ? "week" : chosen}
            options={periodOptions.filter(([period]) => seesRecords || period !== "week")}
            choose={(period) => navigate({ ...place, period }, true)}
          />
        )
      }
    >
      {!seesJourneys && (
        <Panel>
          <EmptyState title="Welcome">The navigation lists the pages that you have access to.</EmptyState>
        </Panel>
      )}
      {isNew && (
        <Suspense>
          <ChecklistPanel workspace={workspace} journeys={journeys} />
        </Suspense>
      )}
      <Suspense>{countsNoPurchases && journeys.length > 0 && <PurchaseQuestion workspace={workspace} />}</Suspense>
      {hasNumbers && byWeek && (
        <WeekMetrics workspace={workspace} all={weeks.data} journeys={journeys} revenue={revenue} />
      )}
      {hasNumbers && byDay && <DayMetrics all={daily.data} journeys={journeys} revenue={revenue} />}
      {hasNumbers && (byWeek || byDay) && !counts.data && counts.error && (
        <ErrorBox error={counts.error} again={counts.again} />
      )}
      {hasNumbers && <ResultsStatus results={results.data} />}
      {hasNumbers && seesReports && !results.data && results.error && (
        <ErrorBox error={{ ...results.error, title: "The revenue could not be loaded" }} again={results.again} />
      )}
      {hasNumbers && counts.isCountingGoals && results.data && !results.data.progress && (
        <MutedText>Conversions appear once a new or changed goal has been counted.</MutedText>
      )}
      {hasNumbers && <GoalProblems goals={counts.data?.goals} error={counts.goalError} />}
      {hasNumbers && byDay ? (
        <div className={style.overview}>
          <DayTrend all={daily.data} />
          <div>
            {daily.data && <EmailMetrics all={daily.data} />}
            {attention}
          </div>
        </div>
      ) : (
        (read.data ?? read.error) && attention
      )}
      {seesJourneys && !(read.data && journeys.length === 0) && (
        <Panel title="Journeys" flush beside={byWeek && <MutedText>{COMPARISON_LABEL}</MutedText>}>
          <ReadResult read={read}>
            {() => (
              <Table
                caption="Journeys"
                columns={columns.filter(({ key }) => seesReports || (key !== "stages" && key !== "rate"))}
                rows={withEarnersFirst(journeys, revenue)}
                keyOf={(journey) => journey.name}
              />
            )}
          </ReadResult>
        </Panel>
      )}
      <Suspense>
        {revenue && amountsOf(revenue.current.revenue, "total").length > 0 && (
          <RevenuePanel workspace={workspace} revenue={revenue} />
        )}
      </Suspense>
      {byWeek && weeks.data && (
        <Suspense>
          <PathsThisWeek workspace={workspace} all={weeks.data} />
          <WeeklyTrend all={weeks.data} />
        </Suspense>
      )}
      {delivery && <EmailPanel delivery={delivery} />}
    </Page>
  );
}
