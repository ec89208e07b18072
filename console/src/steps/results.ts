// The results of a live journey, and the figures that they give for each step.
import { useMemo } from "react";
import { Journeys, type ReportResponse, useRead } from "../api";
import { type GetGoalResponse, successRateOf, useGoalResults } from "../api/analytics/goals";
import { useCan } from "../api/access/can";
import { useJourneys } from "../api/journeys/journey";
import { trackedCount } from "../api/messaging/tracking";
import { diagramMetrics, findMessageCounts, transitionCount } from "../components/drawing/figures";
import type { DiagramMetrics } from "../components/drawing/types";
import { describeEmptyTeam } from "../document/members";
import type { ActionStep, ChoiceStep, Move } from "../document/steps/flow";
import { formatRevenue } from "../format/money";
import { formatNumber, formatPercent } from "../format/numbers";
import type { Filter, Route } from "../routing";

export type MessageCounts = ReportResponse["messages"][number];
export type MessageResult = "sent" | "clicked" | "skipped" | "failed";

export interface JourneyResults {
  journey: string;
  /** Undefined for all versions. */
  version: number | undefined;
  /** The steps are a draft's, and may differ from those that were counted. */
  isDraft: boolean;
  report: ReportResponse;
  metrics: DiagramMetrics;
  goal: GetGoalResponse | undefined;
}

interface ResultsRequest {
  workspace: string;
  /** Without a journey, nothing is read. */
  journey: string | undefined;
  liveVersion: number | undefined;
  version?: number;
  isDraft?: boolean;
}

export function useJourneyResults({ workspace, journey, liveVersion, version, isDraft = false }: ResultsRequest) {
  const name = journey ?? "";
  const report = useRead(
    Journeys.method.report,
    { workspace, journey: name, version, inside: !isDraft, partial: true },
    { when: journey !== undefined, every: 10_000 },
  );

  // Every version is measured by the live version's goal.
  const measured = { name, version: liveVersion ?? 0 };
  const isMeasured = useCan("reports.read") && journey !== undefined && liveVersion !== undefined;
  const live = useJourneys(workspace, isMeasured ? [measured] : [])(measured);
  const hasSignalGoal = live?.goalSignals !== undefined;
  const goal = useGoalResults(workspace, name, version, hasSignalGoal);

  const counts = journey === undefined ? undefined : report.data;
  const goalResults = hasSignalGoal ? goal.data : undefined;
  const metrics = useMemo(() => counts && diagramMetrics(counts, isDraft), [counts, isDraft]);
  const results = useMemo<JourneyResults | undefined>(
    () => counts && metrics && { journey: name, version, isDraft, report: counts, metrics, goal: goalResults },
    [name, version, isDraft, counts, metrics, goalResults],
  );
  return { report, goal, live, results, rate: successRateOf(live, counts, goalResults) };
}

/** Which of a goal's signals a figure counts, as in `Goals.ListConversions`. */
export interface ConversionSelection {
  firstOnly?: boolean;
  currency?: string;
  email?: Pick<MessageCounts, "place" | "stage" | "label">;
}

/** A number with its words, and the way to the people whom it counts. */
export interface Figure {
  value: string;
  words: string;
  isWarning?: boolean;
  to?: Route;
  messages?: { counts: MessageCounts; result: MessageResult; isToMembers: boolean };
  conversions?: ConversionSelection;
}

const executionFilter = ({ journey, version }: JourneyResults, filter: Filter): Filter => ({
  journey: [journey],
  ...(version !== undefined && { version: [String(version)] }),
  ...filter,
});

export const recordsOf = (results: JourneyResults, filter: Filter): Route => ({
  page: "executions",
  filter: executionFilter(results, filter),
});

export const IN_PROGRESS: Filter = { status: ["active", "held"] };

/** Zero is left out. */
export const countFigure = (count: number | bigint | undefined, words: string, rest?: Partial<Figure>): Figure[] =>
  count ? [{ value: formatNumber(count), words, ...rest }] : [];

export function waitingFigures(results: JourneyResults, { stage }: Pick<ChoiceStep, "stage">): Figure[] {
  const to = recordsOf(results, { stage: [stage.name], ...IN_PROGRESS });
  return countFigure(results.metrics.stages.get(stage.name)?.here, "waiting", { to });
}

export function moveFigures(results: JourneyResults, { stage, way }: Move): Figure[] {
  const count = transitionCount(stage, way, results.metrics);
  // Records can be listed only by the two stages, so other moves between them would be in the list too.
  const all = results.metrics.flows.find(({ from, to }) => from === stage.name && to === way.to)?.count;
  const to = count === all ? recordsOf(results, { moved: [`${stage.name}:${way.to}`] }) : undefined;
  return countFigure(count, "", { to });
}

export function exitFigures(results: JourneyResults, outcome: string): Figure[] {
  const to = outcome === "" ? undefined : recordsOf(results, { status: ["exited"], outcome: [outcome] });
  return countFigure(results.metrics.exited?.get(outcome), "left", { to });
}

/** The goal signals that followed an email, and their revenue. */
export const findEmailResults = ({ emails }: GetGoalResponse, { place, stage, label }: MessageCounts) =>
  emails.find((email) => email.place === place && email.stage === stage && email.label === label) ?? {
    conversions: 0n,
    revenue: [],
  };

export function messageFigures(results: JourneyResults, { stage, action }: ActionStep): Figure[] {
  const counts = findMessageCounts(results.report.messages, results.isDraft, stage.name, action);
  if (!counts) return [];

  // A step that found nobody has no message to list, and neither has a signal.
  const { skippedNoMembers } = counts;
  const listed = { ...counts, skipped: counts.skipped - skippedNoMembers };
  const isToMembers = action.team !== undefined;
  const figure = (result: MessageResult, rest?: Partial<Figure>) =>
    countFigure(listed[result], result, {
      ...(action.kind !== "signal" && { messages: { counts, result, isToMembers } }),
      ...rest,
    });
  const revenue = results.goal ? findEmailResults(results.goal, counts).revenue : [];
  const email = { place: counts.place, stage: counts.stage, label: counts.label };
  return [
    ...figure("sent"),
    ...figure("clicked", { value: formatPercent(counts.clicked, trackedCount(counts)) }),
    ...(revenue.length > 0 ? [{ value: formatRevenue(revenue), words: "", conversions: { email } }] : []),
    ...figure("skipped", { isWarning: true }),
    ...countFigure(skippedNoMembers, describeEmptyTeam(action.team), { isWarning: true }),
    ...figure("failed", { isWarning: true }),
  ];
}
