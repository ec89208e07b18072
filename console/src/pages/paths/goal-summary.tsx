// The map's goal, and its largest losses in a sentence each.
import { Panel, Picker, ReadResult } from "../../components";
import type { GoalProgress, Reports } from "../../api/path-reports";
import { CustomersLink } from "./behind";
import type { Flow } from "./flows";
import { formatShare } from "./names";
import { NudgeButton } from "./nudge-button";
import style from "./paths.module.css";
import type { useGoalProgress } from "./use-goal";
import type { ViewProps } from "./view";

const MAX_NAMED_LOSSES = 3;

export const largestLosses = (progress: GoalProgress, flow: Flow | undefined) =>
  Object.entries(progress.steps)
    .filter(([name, { lost }]) => lost > 0 && (!flow || flow.activities.includes(name)))
    .toSorted(([, a], [, b]) => b.lost - a.lost)
    .slice(0, MAX_NAMED_LOSSES);

type OutcomeProps = ViewProps & { flow: Flow | undefined; reports: Pick<Reports, "goal_progress" | "dropoff"> };

function GoalChoice({ place, ranked, names, change, flow, reports: { goal_progress: progress } }: OutcomeProps) {
  const { cases, converted } = (flow && progress.steps[flow.start]) ?? progress;
  const goal = progress.goals.map(names.title).join(" or ");
  return (
    <div>
      {goal === "" ? (
        <p>Choose a goal to see who reaches it.</p>
      ) : (
        <p>
          <b>{formatShare(converted, cases)}</b> of {names.count(cases)}{" "}
          {flow ? `get from ${names.title(flow.start)} to` : "reach"} the goal.
        </p>
      )}
      <Picker
        small
        label="Goal"
        value={place.goal ?? ""}
        placeholder={goal === "" ? "Choose a goal…" : `Goal: ${goal}`}
        options={ranked.activities.map((name) => ({ value: name, label: `Goal: ${names.title(name)}` }))}
        choose={(name) => change({ goal: name })}
      />
    </div>
  );
}

function LargestLosses({ place, names, flow, reports: { goal_progress: progress, dropoff } }: OutcomeProps) {
  // Without a goal, the end of a path of signals is not a loss.
  if (progress.goals.length === 0 && place.stages === undefined) return null;

  const losses = largestLosses(progress, flow);
  if (losses.length === 0) return <p className={style.note}>Nobody has dropped off.</p>;

  const lostAt = (step: string) => ({
    ends: step,
    lacks: progress.goals.filter((goal) => goal in progress.steps),
    ...((dropoff[step]?.in_progress ?? 0) > 0 && { open: false }),
    ...(place.stages !== undefined && { merged: false }),
  });
  return losses.map(([step, { lost, cases }]) => (
    <div key={step}>
      <p>
        <CustomersLink place={place} of={lostAt(step)}>
          {names.count(lost)}
        </CustomersLink>{" "}
        {dropoff[step]?.in_progress === undefined ? "got no further than" : "stopped after"} <b>{names.title(step)}</b>,{" "}
        {formatShare(lost, cases)} of those who reached it.
      </p>
      <NudgeButton place={place} names={names} step={step} lost={lostAt(step)} goal={progress.goals[0]} />
    </div>
  ));
}

type GoalSummaryProps = Omit<OutcomeProps, "reports"> & { read: ReturnType<typeof useGoalProgress> };

export const GoalSummary = ({ read, ...props }: GoalSummaryProps) => (
  <Panel>
    <section className={style.outcomes} aria-label="Goal and largest losses">
      <ReadResult read={read} lines={2}>
        {({ reports }) => (
          <>
            <GoalChoice {...props} reports={reports} />
            <LargestLosses {...props} reports={reports} />
          </>
        )}
      </ReadResult>
    </section>
  </Panel>
);
