// Where paths end, and where customers wait.
import { Link } from "../../routing";
import { type Column, Explanation, Panel, Picker, ReadResult, Table } from "../../components";
import { formatNumber } from "../../format/numbers";
import type { Reports, Wait } from "../../api/path-reports";
import { usePathReports } from "../../api/analytics/paths";
import { CustomersLink } from "./behind";
import { formatShare, formatShortDuration } from "./names";
import style from "./paths.module.css";
import { StepPair, ShareBar, PathStep } from "./steps";
import { useGoal } from "./use-goal";
import type { ViewProps } from "./view";

interface DropoffRow {
  name: string;
  cases: number;
  /** The paths that have ended here. */
  ends: number;
  /** The paths that are still here. */
  open: number;
  /** Those of `ends` that did not convert. */
  lost: number;
}

const dropoffRows = (dropoff: Reports["dropoff"]): DropoffRow[] =>
  Object.entries(dropoff)
    .filter(([, { ends }]) => ends > 0)
    .toSorted(([, a], [, b]) => b.ends - a.ends)
    .map(([name, { cases, ends, in_progress: open = 0, dropped, lost }]) => ({
      name,
      cases,
      ends: ends - open,
      open,
      lost: dropped ?? lost ?? ends,
    }));

function DropoffsPanel({ dropoff, ...props }: ViewProps & { dropoff: Reports["dropoff"]; goals: readonly string[] }) {
  const { place, ranked, names, change, goals } = props;
  const [goal] = goals;
  const rows = dropoffRows(dropoff);
  const all = ranked.log.summary.cases;
  const most = Math.max(1, ...rows.map(({ ends }) => ends));
  const hasOpen = rows.some(({ open }) => open > 0);
  const closed = hasOpen ? { open: false } : {};
  const columns: Column<DropoffRow>[] = [
    {
      key: "activity",
      title: "Last activity",
      main: true,
      render: ({ name }) => (
        <Link to={{ ...place, view: undefined, at: name, next: undefined, path: undefined }} className={style.path}>
          <PathStep name={name} names={names} />
        </Link>
      ),
      saved: [["Last activity", ({ name }) => name]],
    },
    {
      key: "ends",
      title: "Ended here",
      number: true,
      render: ({ name, ends }) => (
        <ShareBar of={ends / most}>
          <CustomersLink place={place} of={{ ends: name, ...closed }}>
            {formatNumber(ends)}
          </CustomersLink>{" "}
          <small>{formatShare(ends, all)}</small>
        </ShareBar>
      ),
      saved: [["Ended here", ({ ends }) => ends]],
    },
    {
      key: "rate",
      title: "Drop-off rate",
      number: true,
      render: ({ lost, cases }) => formatShare(lost, cases),
      saved: [["Reached", ({ cases }) => cases]],
    },
  ];
  if (hasOpen) {
    columns.splice(1, 0, {
      key: "open",
      title: "In progress",
      number: true,
      render: ({ name, open }) => (
        <CustomersLink place={place} of={{ ends: name, open: true }}>
          {formatNumber(open)}
        </CustomersLink>
      ),
      saved: [["In progress", ({ open }) => open]],
    });
  }
  if (goal !== undefined) {
    columns.push({
      key: "lost",
      title: "Dropped off",
      number: true,
      // The link's filter would also select those who reached a neutral end.
      render: ({ name, lost }) =>
        lost === 0 ? (
          "0"
        ) : (
          <CustomersLink
            place={place}
            of={{ ends: name, lacks: goals, ...closed, ...(place.stages !== undefined && { merged: false }) }}
          >
            {formatNumber(lost)}
          </CustomersLink>
        ),
      saved: [["Dropped off", ({ lost }) => lost]],
    });
  }
  return (
    <Panel
      title="Where paths end"
      flush
      beside={
        <span className={style.controls}>
          <Explanation />
          <Picker
            small
            label="Goal"
            value={goal ?? ""}
            options={[
              { value: "", label: "Choose a goal…" },
              ...ranked.activities.map((name) => ({ value: name, label: `Goal: ${names.title(name)}` })),
            ]}
            choose={(value) => change({ goal: value || undefined, order: undefined })}
          />
        </span>
      }
    >
      <Table file="ends" caption="Last activities" columns={columns} rows={rows} keyOf={({ name }) => name} />
    </Panel>
  );
}

function WaitsPanel({
  title,
  figure,
  rows,
  all,
  place,
  names,
}: Pick<ViewProps, "place" | "names"> & { title: string; figure: string; rows: readonly Wait[]; all: () => Wait[] }) {
  const most = rows[0]?.[3] ?? 1;
  const columns: Column<Wait>[] = [
    {
      key: "arrow",
      title: "Between",
      main: true,
      render: ([from, to]) => (
        <Link to={{ ...place, view: undefined, at: from, next: to, path: undefined }} className={style.path}>
          <StepPair from={from} to={to} names={names} />
        </Link>
      ),
      saved: [
        ["From", ([from]) => from],
        ["To", ([, to]) => to],
      ],
    },
    {
      key: "times",
      title: "Event count",
      number: true,
      render: ([, , times]) => formatNumber(times),
      saved: [["Event count", ([, , times]) => times]],
    },
    {
      key: "wait",
      title: figure,
      number: true,
      render: ([, , , seconds]) => (
        <ShareBar of={most === 0 ? 0 : seconds / most}>{formatShortDuration(seconds)}</ShareBar>
      ),
      saved: [[`${figure}, in seconds`, ([, , , seconds]) => seconds]],
    },
  ];
  return (
    <Panel title={title} flush>
      <Table
        file="waits"
        all={all}
        caption={title}
        columns={columns}
        rows={rows}
        keyOf={([from, to]) => `${from}\n${to}`}
      />
    </Panel>
  );
}

export function WaitsView(props: ViewProps) {
  const { place, names } = props;

  const { progress, isSettled } = useGoal(place, props.ranked);
  const goals = progress?.goals ?? [];
  // The server knows the goals of a journey, and which of their executions converted.
  const config = { goals: place.stages === undefined ? goals : place.goal };
  const read = usePathReports(place, ["dropoff", "bottlenecks"], config, { when: isSettled });
  const allWaits = (by: "sum" | "median") =>
    props.ranked.log.dfg
      .map((step): Wait => [step.from, step.to, step.n, step[by] ?? 0])
      .toSorted((a, b) => b[3] - a[3]);
  return (
    <ReadResult read={read} lines={8}>
      {({ reports: { dropoff, bottlenecks } }) => (
        <>
          <div className={style.two}>
            <WaitsPanel
              title="Longest total wait"
              figure="Total wait"
              rows={bottlenecks.by_total_wait.slice(0, 10)}
              all={() => allWaits("sum")}
              place={place}
              names={names}
            />
            <WaitsPanel
              title="Longest median wait"
              figure="Median wait"
              rows={bottlenecks.by_median_wait.slice(0, 10)}
              all={() => allWaits("median")}
              place={place}
              names={names}
            />
          </div>
          <DropoffsPanel {...props} dropoff={dropoff} goals={goals} />
        </>
      )}
    </ReadResult>
  );
}
