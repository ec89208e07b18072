// The overview: what email earned, how the journeys are doing, and anything that needs attention.
import { lazy, Suspense } from "react";
import { homePeriods, navigate, type HomePeriod, Link, type Route, type WorkspaceRoute } from "../../routing";
import {
  type Column,
  EmptyState,
  ErrorBox,
  Explanation,
  LoadingSkeleton,
  Page,
  Panel,
  Picker,
  MutedText,
  ReadResult,
  Table,
  Tag,
} from "../../components";
import { ConversionRate } from "../../components/journey-cells";
import { ResultsStatus } from "../../revenue/status";
import { journeyTitle } from "../../format/states";
import { type JourneyInfo, Journeys, JourneyState, useRead, useReports } from "../../api";
import { useCan } from "../../api/access/can";
import { isPeriodFullyCounted, periodCount } from "../../api/analytics/daily";
import { type SuccessRate, useSuccessRates } from "../../api/analytics/goals";
import { amountsOf } from "../../api/analytics/results";
import { useIsSample } from "../../api/journeys/sample";
import { dayColumns, DayMetrics, daysLabel, DayTrend, EmailMetrics, MissingCountsNotice } from "./days";
import { EmailPanel, useEmailDeliveryMode } from "./email";
import style from "./home.module.css";
import { periodWords } from "./period";
import { GoalProblems, RevenueMetric, SalesShareMetric } from "./revenue";
import { hasSubscribers, SubscriberMetrics } from "./subscribers";
import { useFigures, type Figures } from "./use-figures";
import { COMPARISON_LABEL, weekColumns, WeekMetrics, weekLabel } from "./week";

// Loaded lazily, so that these panels don't delay the first render.
const AttentionPanel = lazy(() => import("./attention"));
const ChecklistPanel = lazy(() => import("./checklist"));
const PathsThisWeek = lazy(() => import("./week-paths"));
const PurchaseQuestion = lazy(() => import("../../revenue/purchase-question"));
const RevenuePanel = lazy(() => import("./revenue-panel"));
const WeeklyTrend = lazy(() => import("./trend"));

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

/** A workspace that sells leads with money, and any other with its journeys' outcomes. */
function Headlines({ workspace, figures }: { workspace: string; figures: Figures }) {
  const { words, byWeek, daily, weeks, counts, results, revenue, subscribers } = figures;
  const isUndecided = useCan("reports.read") && !results.data && !results.error && !counts.error;
  if (isUndecided) return <LoadingSkeleton lines={3} />;

  const outcomes = byWeek ? (
    <WeekMetrics workspace={workspace} all={weeks.data} />
  ) : (
    <DayMetrics all={daily.data} words={words} />
  );
  return (
    <div className={style.figures}>
      {revenue ? (
        <>
          <RevenueMetric revenue={revenue} />
          <SalesShareMetric revenue={revenue} />
        </>
      ) : (
        outcomes
      )}
      {(revenue || hasSubscribers(subscribers.data)) && <SubscriberMetrics read={subscribers} words={words} />}
    </div>
  );
}

/** Says why any of the figures are missing or too low. */
function FigureProblems({ figures: { byWeek, daily, counts, results } }: { figures: Figures }) {
  const seesReports = useCan("reports.read");
  const days = byWeek ? undefined : daily.data;
  return (
    <>
      {!counts.data && counts.error && <ErrorBox error={counts.error} again={counts.again} />}
      <MissingCountsNotice
        missingShards={counts.data?.missingShards.length ?? 0}
        since={days && !isPeriodFullyCounted(days, days.current) ? days.completeSince : undefined}
      />
      <ResultsStatus results={results.data} />
      {seesReports && !results.data && results.error && (
        <ErrorBox error={{ ...results.error, title: "The revenue could not be loaded" }} again={results.again} />
      )}
      {counts.isCountingGoals && results.data && !results.data.progress && (
        <MutedText>Conversions appear once a new or changed goal has been counted.</MutedText>
      )}
      <GoalProblems goals={counts.data?.goals} error={counts.goalError} />
    </>
  );
}

/** Weeks need the permission to see records, and the other periods that to see reports. */
function choosePeriod(wanted: HomePeriod | undefined, seesReports: boolean, seesRecords: boolean): HomePeriod {
  if (seesRecords && !seesReports) return "week";
  return wanted === undefined || (wanted === "week" && !seesRecords) ? "30d" : wanted;
}

export default function HomePage({ place }: { place: Extract<WorkspaceRoute, { page: "home" }> }) {
  const { workspace } = place;
  const read = useRead(Journeys.method.list, { workspace });
  const journeys = read.data?.journeys ?? [];
  const reports = useReports(
    workspace,
    journeys.map((journey) => journey.name),
  );
  const rateOf = useSuccessRates(workspace, journeys, reports);
  const isSample = useIsSample(workspace);
  const delivery = useEmailDeliveryMode(workspace, journeys);

  const seesJourneys = useCan("journeys.read");
  const seesReports = useCan("reports.read");
  const seesRecords = useCan("executions.read");
  const period = choosePeriod(place.period, seesReports, seesRecords);
  const figures = useFigures(workspace, period);
  const { words, byWeek, daily, weeks, results, revenue } = figures;
  const byDay = seesReports && !byWeek;

  const isUnused = ({ name, active }: JourneyInfo) => active === 0n && reports.get(name)?.started === 0n;
  const isNew = read.data !== undefined && journeys.every(isUnused);
  const hasOrders = [revenue?.current, revenue?.previous].some((one) => amountsOf(one?.revenue, "total").length > 0);
  // A shop may send only newsletters, and so have no journey.
  const isActive = hasOrders || periodCount(daily.data?.current, "sent") > 0n || place.period !== undefined;
  const hasNumbers = (byWeek || byDay) && ((journeys.length > 0 && !isNew) || isActive);
  const countsNoPurchases = results.data?.countsPurchases === false && !results.data.progress;
  const columns = journeyColumns(byWeek ? weekColumns(weeks.data) : byDay ? dayColumns(daily.data) : [], rateOf);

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
          <Picker
            label="Period"
            value={period}
            options={homePeriods
              .filter((value) => seesRecords || value !== "week")
              .map((value) => ({ value, label: periodWords[value].title }))}
            choose={(next) => navigate({ ...place, period: next }, true)}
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
      {hasNumbers && <Headlines workspace={workspace} figures={figures} />}
      {hasNumbers && <FigureProblems figures={figures} />}
      <Suspense>{(read.data ?? read.error) && <AttentionPanel workspace={workspace} delivery={delivery} />}</Suspense>
      <Suspense>{revenue && hasOrders && <RevenuePanel workspace={workspace} revenue={revenue} />}</Suspense>
      {hasNumbers && byDay && (
        <div className={style.overview}>
          <DayTrend all={daily.data} />
          {daily.data && <EmailMetrics all={daily.data} words={words} />}
        </div>
      )}
      {seesJourneys && !(read.data && journeys.length === 0) && (
        <Panel title="Journeys" flush beside={byWeek && <MutedText>{COMPARISON_LABEL}</MutedText>}>
          <ReadResult read={read}>
            {() => (
              <Table
                caption="Journeys"
                columns={columns.filter(({ key }) => seesReports || key !== "rate")}
                rows={journeys}
                keyOf={(journey) => journey.name}
              />
            )}
          </ReadResult>
        </Panel>
      )}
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
