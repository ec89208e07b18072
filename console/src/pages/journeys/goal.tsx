// Says what a journey's goal is. The page's headline has its rate.
import type { ReportResponse } from "../../api";
import { type GetGoalResponse, rateWarnings } from "../../api/analytics/goals";
import type { ReadState } from "../../api/core/read";
import type { GoalCounts } from "../../api/generated/sojourn/v1/results_pb";
import { stageTitle } from "../../api/journeys/journey";
import { useWording } from "../../api/signals/wording";
import { MutedText, Notice, Panel, ReadResult } from "../../components";
import { spellOutDuration } from "../../document/duration";
import type { Journey } from "../../document/model";
import { signalGoalLabel } from "../../document/wording/sentences";
import { pluralise } from "../../format/numbers";
import { toSentence } from "../../format/states";
import style from "./goal.module.css";

/** The entries that the page's headline rate leaves out. */
function describeUncounted({ reachedBeforeMessage, pending }: GoalCounts): string {
  const early = `${pluralise(reachedBeforeMessage, "entry", "entries")} reached it before any message, which the rate does not count.`;
  const open = `${pluralise(pending, "entry", "entries")} may yet reach it.`;
  return [reachedBeforeMessage > 0n && early, pending > 0n && open].filter(Boolean).join(" ");
}

interface SignalGoalProps {
  workspace: string;
  results: GetGoalResponse;
  /** For the page's period. Undefined while they load or are being counted. */
  counts: GoalCounts | undefined;
}

function SignalGoalResults({ workspace, results, counts }: SignalGoalProps) {
  const wording = useWording(workspace, undefined);
  const { goal } = results;
  if (!goal) return null;

  const uncounted = counts && describeUncounted(counts);
  return (
    <div className={style.stack}>
      <p>
        {signalGoalLabel(goal, "the entry", wording)}.
        {goal.sameInstance && " It must concern the same order, invoice or other record as the entry."}
      </p>
      {rateWarnings(results).map((warning) => (
        <Notice key={warning} tone="warn">
          {toSentence(warning)}
        </Notice>
      ))}
      {uncounted && <MutedText>{uncounted}</MutedText>}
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

interface GoalPanelProps extends Omit<SignalGoalProps, "results"> {
  /** The version whose goal applies. */
  live: Journey;
  report: ReportResponse | undefined;
  results: ReadState<GetGoalResponse>;
  /** Such as "Last 30 days". */
  periodTitle: string;
}

export default function GoalPanel({ live, report, results, periodTitle, ...props }: GoalPanelProps) {
  return (
    <Panel title="Goal" beside={<MutedText>{live.goal ? "All time" : periodTitle}</MutedText>}>
      {live.goal ? (
        <StageGoal live={live} goal={live.goal} report={report} />
      ) : (
        <ReadResult read={results} lines={3}>
          {(data) => <SignalGoalResults {...props} results={data} />}
        </ReadResult>
      )}
    </Panel>
  );
}
