// The results of a journey's splits: one panel each, with earlier periods folded away.
import { type Column, Notice, Panel, Quiet, Table, Tag, ErrorBox } from "../../components";
import { decimal, list, many, number } from "../../words/numbers";
import { titleOf } from "../../words/states";
import { date } from "../../words/times";
import { useRead } from "../../api";
import { type ExperimentGroup, type ExperimentPeriod, Experiments } from "../../api/experiments";
import style from "./experiments.module.css";

/** The customers that each group needs before the server names a winner. */
const MIN_CUSTOMERS = 100;

/** A difference in rates, in percentage points. */
const points = (fraction: number) => `${fraction < 0 ? "−" : "+"}${decimal(Math.abs(fraction) * 100)}`;

/** Without a goal, an outcome counts as a success. */
const successTitle = ({ goal, outcome }: ExperimentPeriod) =>
  goal === "" && outcome !== "" ? titleOf(outcome) : "Reached the goal";

const columnsOf = (period: ExperimentPeriod): Column<ExperimentGroup>[] => [
  {
    key: "group",
    title: "Group",
    main: true,
    render: ({ group, holdout }) => (
      <span>
        {titleOf(group)} {holdout && <Quiet>holdout</Quiet>}
      </span>
    ),
  },
  { key: "share", title: "Share", number: true, render: ({ share }) => `${decimal(share)} %` },
  { key: "customers", title: "Customers", number: true, render: ({ customers }) => number(customers) },
  { key: "goals", title: successTitle(period), number: true, render: ({ goals }) => number(goals) },
  {
    key: "rate",
    title: "Rate",
    number: true,
    render: ({ rate }) => (rate === undefined ? "–" : `${decimal(rate * 100)} %`),
  },
  {
    key: "difference",
    title: "Difference (points)",
    number: true,
    render: ({ difference }) => (difference ? points(difference.estimate) : "–"),
  },
  {
    key: "interval",
    title: "95 % interval",
    number: true,
    render: ({ difference }) => (difference ? `${points(difference.low)} to ${points(difference.high)}` : "–"),
  },
  {
    key: "result",
    title: "Result",
    render: ({ baseline, difference }) => {
      if (!difference?.significant) return <Quiet>{baseline ? "Baseline" : "Inconclusive"}</Quiet>;
      return difference.estimate > 0 ? (
        <Tag tone="good" icon="up">
          Better
        </Tag>
      ) : (
        <Tag tone="bad" icon="down">
          Worse
        </Tag>
      );
    },
  },
];

function whyNoWinner({ goal, outcome, groups, current }: ExperimentPeriod): string {
  if (goal === "" && outcome === "") return "Give the journey a goal or a converted end to compare the groups.";
  if (groups.length < 2) return "Only one group has a share, so there is nothing to compare.";
  if (!current) return "No group was clearly ahead.";
  if (groups.some(({ customers }) => customers < MIN_CUSTOMERS))
    return `No winner yet: each group needs at least ${MIN_CUSTOMERS} customers.`;
  return "No winner yet. You can check as often as you like without making a false winner more likely than 5 %.";
}

const periodName = ({ versions, publishedAt }: ExperimentPeriod) =>
  `${versions.length === 1 ? "Version" : "Versions"} ${list(versions.map(String))}, from ${date(publishedAt)}`;

function Period({ split, period }: { split: string; period: ExperimentPeriod }) {
  const { winner, current, groups, sampleMismatch, mergesAcross } = period;
  return (
    <div className={style.period}>
      <Table
        caption={`${titleOf(split)}: ${periodName(period)}`}
        columns={columnsOf(period)}
        rows={groups}
        keyOf={({ group }) => group}
      />
      {winner === "" ? (
        <Quiet>{whyNoWinner(period)}</Quiet>
      ) : (
        <Notice tone="good">
          <b>{titleOf(winner)}</b> is the winner.{current && " Publish new shares to send more customers there."}
        </Notice>
      )}
      {sampleMismatch && (
        <Notice tone="warn">The group sizes don’t fit the shares, so the result may be biased.</Notice>
      )}
      {mergesAcross > 0n && <Quiet>{many(mergesAcross, "merge")} joined customers from different groups.</Quiet>}
    </div>
  );
}

export default function ExperimentPanels({ workspace, journey }: { workspace: string; journey: string }) {
  const read = useRead(Experiments.method.get, { workspace, journey }, { every: 10_000 });
  if (!read.data) return read.error && <ErrorBox error={read.error} again={read.again} />;
  return read.data.experiments.map(({ split, periods }) => (
    <Panel key={split} title={`Experiment: ${titleOf(split)}`}>
      {periods.toReversed().map((period, index) => (
        <details key={period.versions[0]} className={style.details} open={period.current || index === 0}>
          <summary>
            {periodName(period)} {period.current && <Quiet>· running</Quiet>}
          </summary>
          <Period split={split} period={period} />
        </details>
      ))}
    </Panel>
  ));
}
