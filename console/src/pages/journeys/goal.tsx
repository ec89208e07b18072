// A journey's goal, how many executions reached it, and the revenue that followed each email.
import type { ReportResponse } from "../../api";
import type { GetGoalResponse } from "../../api/analytics/goals";
import type { ReportState } from "../../api/analytics/long-reports";
import { findStage, stageTitle } from "../../api/journeys/journey";
import { useWording } from "../../api/signals/wording";
import { type Column, MutedText, Notice, Panel, ReadResult, Table } from "../../components";
import { spellOutDuration } from "../../document/duration";
import type { Journey } from "../../document/model";
import { fillWithSamples } from "../../document/samples";
import { signalGoalLabel } from "../../document/wording/sentences";
import { formatMoney, formatRevenue } from "../../format/money";
import { formatNumber, formatPercent, pluralise } from "../../format/numbers";
import { toSentence } from "../../format/states";
import { type MessageCounts, findEmailResults } from "../../steps/results";
import style from "./goal.module.css";
import { findMessageAction } from "./messages";

export const Figure = ({ title, value, note }: { title: string; value: string; note: string }) => (
  <div>
    <dt>{title}</dt>
    <dd>
      <b>{value}</b> <small>{note}</small>
    </dd>
  </div>
);

function GoalFigures({ results }: { results: GetGoalResponse }) {
  const { goal, executions, reached, reachedBeforeMessage, pending, revenue } = results;
  return (
    <dl className={style.figures}>
      <Figure
        title="Reached the goal"
        value={formatPercent(reached, executions)}
        note={`${formatNumber(reached)} of ${pluralise(executions, "entry", "entries")}`}
      />
      {revenue.map((money) => (
        <Figure
          key={money.currency}
          title={revenue.length > 1 ? `Revenue in ${money.currency || "an unknown currency"}` : "Revenue"}
          value={formatMoney(money)}
          note={`from ${pluralise(money.signals, "conversion")}, before refunds`}
        />
      ))}
      {goal?.amount && revenue.length === 0 && <Figure title="Revenue" value="–" note="none yet" />}
      <Figure
        title="Before any message"
        value={formatNumber(reachedBeforeMessage)}
        note={goal?.amount ? "not in the rate or the revenue" : "not in the rate"}
      />
      {pending > 0n && <Figure title="Still open" value={formatNumber(pending)} note="may yet reach the goal" />}
    </dl>
  );
}

interface EmailTableProps {
  journey: Journey;
  report: ReportResponse | undefined;
  results: GetGoalResponse;
}

function EmailTable({ journey, report, results }: EmailTableProps) {
  const actionOf = (counts: MessageCounts) => findMessageAction(findStage(journey, counts.stage), counts);
  // An account's conversion is not credited to its members' emails, so their rows would always show none.
  const isCredited = (counts: MessageCounts) => counts.kind === "email" && actionOf(counts)?.team === undefined;
  const emails = report?.messages.filter((counts) => isCredited(counts) && counts.sent > 0n) ?? [];
  if (emails.length === 0) return null;

  const hasRequiredEmail = emails.some((counts) => actionOf(counts)?.required);
  const labelOf = (counts: MessageCounts) => actionOf(counts)?.label ?? fillWithSamples(counts.label);
  const columns: Column<MessageCounts>[] = [
    { key: "email", title: "Email", main: true, render: labelOf },
    { key: "stage", title: "Stage", render: ({ stage }) => (stage === "" ? "–" : stageTitle(journey, stage)) },
    { key: "sent", title: "Sent", number: true, render: ({ sent }) => formatNumber(sent) },
    {
      key: "conversions",
      title: "Conversions",
      number: true,
      render: (counts) => formatNumber(findEmailResults(results, counts).conversions),
    },
    {
      key: "revenue",
      title: "Revenue",
      number: true,
      render: (counts) => formatRevenue(findEmailResults(results, counts).revenue),
    },
  ];
  return (
    <>
      <Table
        caption="Results by email"
        columns={columns.filter(({ key }) => key !== "revenue" || results.goal?.amount)}
        rows={emails}
        keyOf={({ place, stage, label }) => `${place} ${stage} ${label}`}
      />
      <MutedText>
        A conversion counts for the last marketing email that the customer was sent in the{" "}
        {spellOutDuration(results.emailWindow)} before it. That may be a broadcast or another journey’s email, so these
        rows can differ from the totals.
        {hasRequiredEmail && " Required emails get no credit, so they show no conversions."}
      </MutedText>
    </>
  );
}

function SignalGoalResults({ workspace, ...props }: EmailTableProps & { workspace: string }) {
  const wording = useWording(workspace, undefined);
  const { goal, warnings, withoutAmount } = props.results;
  if (!goal) return null;
  return (
    <div className={style.stack}>
      <p>
        {signalGoalLabel(goal, "the entry", wording)}.
        {goal.sameInstance && " It must concern the same order, invoice or other record as the entry."}
      </p>
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {toSentence(warning)}
        </Notice>
      ))}
      <GoalFigures results={props.results} />
      {withoutAmount > 0n && (
        <Notice tone="warn">
          {pluralise(withoutAmount, "conversion")} had no numeric amount and added no revenue.
        </Notice>
      )}
      <EmailTable {...props} />
    </div>
  );
}

interface StageGoalProps {
  live: Journey;
  goal: NonNullable<Journey["goal"]>;
  report: ReportResponse | undefined;
}

function StageGoal({ live, goal: { stage, within }, report }: StageGoalProps) {
  const entered = report?.stages.find((one) => one.stage === stage)?.entered;
  return (
    <p>
      Reaching “{stageTitle(live, stage)}”{within && ` within ${spellOutDuration(within)}`}.{" "}
      {entered !== undefined && (
        <MutedText>
          Customers have entered it {pluralise(entered, "time")}
          {within && ", in time or late"}.
        </MutedText>
      )}
    </p>
  );
}

interface GoalPanelProps extends Omit<EmailTableProps, "results"> {
  workspace: string;
  /** The version whose goal applies. `journey` is the one on the canvas. */
  live: Journey;
  results: ReportState<GetGoalResponse>;
}

export default function GoalPanel({ live, results, ...props }: GoalPanelProps) {
  return (
    <Panel title="Goal">
      {live.goal ? (
        <StageGoal live={live} goal={live.goal} report={props.report} />
      ) : (
        <ReadResult read={results} lines={3}>
          {(data) => <SignalGoalResults {...props} results={data} />}
        </ReadResult>
      )}
    </Panel>
  );
}
