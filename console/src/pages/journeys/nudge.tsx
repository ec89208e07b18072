// Leads a nudge's page with its result, and offers to update an outdated nudge.
import { Link, useCan } from "../../routing";
import { MutedText, Notice, Panel } from "../../components";
import { Figure, FigureList } from "../../components/figure-list";
import type { ExperimentGroup, ExperimentMetric, ExperimentPeriod } from "../../api/analytics/experiments";
import { useSignalTitles } from "../../api/signals/signal-titles";
import type { Journey } from "../../document/model";
import { isOutdatedNudge, NUDGE_SPLIT } from "../../document/nudge";
import { formatMoney } from "../../format/money";
import { formatNumber, formatPercent } from "../../format/numbers";
import { formatPercentagePoints, useExperiments, whyNoWinner } from "./experiments";
import style from "./goal.module.css";

const EMAIL_GROUP = "email";

const GroupRate = ({ title, group: { goals, customers } }: { title: string; group: ExperimentGroup }) => (
  <Figure
    title={title}
    value={customers > 0n ? formatPercent(goals, customers) : "–"}
    note={`${formatNumber(goals)} of ${formatNumber(customers)} reached the goal`}
  />
);

function Revenue({ metric: { title, currency, groups } }: { metric: ExperimentMetric }) {
  const emailed = groups.find(({ group }) => group === EMAIL_GROUP);
  if (!emailed) return null;
  const { total, mean = 0, customers, difference } = emailed;
  const meanHeldOut = groups.find(({ group }) => group !== EMAIL_GROUP)?.mean ?? 0;
  const money = (amount: number) => formatMoney({ amount, currency });
  return (
    <>
      <Figure
        title={title.replace(/^Goal revenue/, "Revenue")}
        value={money(total)}
        note={`${money(mean)} per nudged customer, against ${money(meanHeldOut)}`}
      />
      {difference?.significant && (
        <Figure
          title="Added by the nudge"
          value={money(difference.estimate * Number(customers))}
          note="estimated from the holdout"
        />
      )}
    </>
  );
}

function Verdict({ period, emailed: { difference } }: { period: ExperimentPeriod; emailed: ExperimentGroup }) {
  if (period.winner === "" || !difference) return <MutedText>{whyNoWinner(period)}</MutedText>;
  const { estimate, low, high } = difference;
  const isBetter = period.winner === EMAIL_GROUP;
  return (
    <Notice tone={isBetter && period.winnerBehindOn.length === 0 ? "good" : "warn"}>
      <b>{isBetter ? "More" : "Fewer"} customers reach the goal with the nudge:</b> {formatPercentagePoints(estimate)}{" "}
      points, with a 95% interval of {formatPercentagePoints(low)} to {formatPercentagePoints(high)}.
      {isBetter && period.winnerBehindOn.length > 0 && " The holdout earns more per customer, though."}
    </Notice>
  );
}

function NudgeResult({ workspace, journey }: { workspace: string; journey: string }) {
  const { experiments, full } = useExperiments(workspace, journey);
  const period = experiments?.find(({ split }) => split === NUDGE_SPLIT)?.periods.at(-1);
  const emailed = period?.groups.find(({ group }) => group === EMAIL_GROUP);
  const heldOut = period?.groups.find(({ baseline }) => baseline);
  if (!period || !emailed || !heldOut) return null;

  const revenue = period.metrics.filter(({ title }) => title.startsWith("Goal revenue"));
  const failure = period.metricsError || full.error?.title;
  return (
    <Panel title="Result">
      {period.goalsUnavailable ? (
        <MutedText>{failure ? `Couldn’t count who reached the goal: ${failure}` : "Counting…"}</MutedText>
      ) : (
        <div className={style.stack}>
          <FigureList>
            <GroupRate title="Nudged" group={emailed} />
            <GroupRate title="Held out" group={heldOut} />
            {revenue.map((metric) => (
              <Revenue key={metric.title} metric={metric} />
            ))}
            {revenue.length === 0 && period.signalGoal && (
              <Figure
                title="Revenue"
                value="–"
                note={period.signalGoal.amount ? "none yet" : "choose the goal’s amount in the journey’s settings"}
              />
            )}
          </FigureList>
          <Verdict period={period} emailed={emailed} />
        </div>
      )}
    </Panel>
  );
}

function UpdateOffer({ workspace, journey }: { workspace: string; journey: Journey }) {
  const titles = useSignalTitles(workspace);
  const mayDraft = useCan("paths.draft");
  if (!mayDraft) return null;

  // The map opens at the nudge's step and goal, as far as their signal types tell them.
  const step = journey.entry[0]?.signals[0];
  const goal = journey.stages[0]?.ways.find(({ to }) => to === "converted")?.signals[0];
  const map = { at: step && titles.of(step), goal: goal && titles.of(goal), nudge: journey.name };
  return (
    <Notice tone="warn">
      This nudge misses customers who go back to an earlier step, or who were in an uploaded file. Its new form reaches
      them, and measures revenue. Nothing changes until you publish it.{" "}
      <Link to={{ page: "paths", ...map }}>Update the nudge…</Link>
    </Notice>
  );
}

interface NudgePanelsProps {
  workspace: string;
  /** The live version. */
  journey: Journey;
}

export default function NudgePanels({ workspace, journey }: NudgePanelsProps) {
  const seesReports = useCan("reports.read");
  return (
    <>
      {isOutdatedNudge(journey.definition) && <UpdateOffer workspace={workspace} journey={journey} />}
      {seesReports && <NudgeResult workspace={workspace} journey={journey.name} />}
    </>
  );
}
