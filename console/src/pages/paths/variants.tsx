// Whole paths, the most frequent first.
import { useMemo, useState } from "react";
import { Link } from "../../routing";
import { Button, type Column, MutedText, Panel, Table, Tag } from "../../components";
import { pluralise, formatNumber } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import { fetchCompleteReport, NO_ROW_LIMIT } from "../../api/analytics/path-records";
import type { GoalProgress, Variant } from "../../api/path-reports";
import { CustomersLink } from "./behind";
import { canGenerateJourney } from "./generated-journey";
import { MakeJourneyDialog } from "./makejourney";
import { formatShare, pathHash } from "./names";
import style from "./paths.module.css";
import { furthestStep } from "./progress";
import { StepPair, ShareBar, PathStep, PathSteps } from "./steps";
import { useGoal } from "./use-goal";
import type { ViewProps } from "./view";

interface VariantRow extends Variant {
  rank: number;
  /** Customers on this path and those above it. */
  sofar: number;
}

/** Whether a path goes through an activity, or along an arrow. */
export const passesThrough = (path: readonly string[], at: string | undefined, next: string | undefined): boolean =>
  at === undefined || path.some((name, index) => name === at && (next === undefined || path[index + 1] === next));

function toVariantRows(variants: readonly Variant[], at: string | undefined, next: string | undefined): VariantRow[] {
  let sofar = 0;
  return variants
    .map((variant, index) => ({ ...variant, rank: index + 1 }))
    .filter((variant) => passesThrough(variant.path, at, next))
    .map((variant): VariantRow => ({ ...variant, sofar: (sofar += variant.count) }));
}

/** Whether a path reaches the goal, or else its furthest step. */
const outcomeColumn = (progress: GoalProgress, names: ViewProps["names"]): Column<VariantRow> => ({
  key: "outcome",
  title: `Goal: ${progress.goals.map(names.title).join(" or ")}`,
  render: ({ path }) => {
    const furthest = furthestStep(progress, path);
    return progress.goals.some((goal) => path.includes(goal)) ? (
      <Tag tone="good" icon="check">
        Reached
      </Tag>
    ) : (
      <MutedText>{furthest === undefined ? "Not reached" : `Got as far as ${names.title(furthest)}`}</MutedText>
    );
  },
});

export function VariantsView({ place, ranked, names, change }: ViewProps) {
  const { progress } = useGoal(place, ranked);
  const { log } = ranked;
  const [ticked, setTicked] = useState<ReadonlyMap<string, readonly string[]>>(new Map());
  const [making, setMaking] = useState(false);
  const { at, next, path } = place;
  const { top, total, needed_for_80pct_cases: most, singletons } = log.variants;
  const all = log.summary.cases;
  const rows = useMemo(() => toVariantRows(top, at, next), [top, at, next]);
  const allRows = async () =>
    toVariantRows((await fetchCompleteReport(place, "variants", { variants_top: NO_ROW_LIMIT })).top, at, next);
  const highest = rows[0]?.count ?? 1;
  const listed = top.reduce((sum, variant) => sum + variant.count, 0);
  const signals = canGenerateJourney(place);
  const tick: Column<VariantRow> = {
    key: "tick",
    title: "Select",
    silent: true,
    render: ({ path, rank }) => {
      const key = pathHash(path);
      return (
        <input
          type="checkbox"
          aria-label={`Path ${formatNumber(rank)}`}
          checked={ticked.has(key)}
          onChange={({ target }) => {
            const next = new Map(ticked);
            if (target.checked) next.set(key, path);
            else next.delete(key);
            setTicked(next);
          }}
        />
      );
    },
  };
  const columns: Column<VariantRow>[] = [
    ...(signals ? [tick] : []),
    {
      key: "rank",
      title: "No.",
      number: true,
      render: ({ rank }) => <small>{formatNumber(rank)}</small>,
      saved: [["No.", ({ rank }) => rank]],
    },
    {
      key: "path",
      title: "Path",
      main: true,
      render: (row) => (
        <Link
          to={{ ...place, view: undefined, at: undefined, next: undefined, path: pathHash(row.path) }}
          className={style.path}
          title="Show in the map"
        >
          <PathSteps path={row.path} names={names} />
        </Link>
      ),
      saved: [["Path", (row) => row.path.join(" > ")]],
    },
    ...(progress?.goals.length ? [outcomeColumn(progress, names)] : []),
    {
      key: "customers",
      title: names.unit,
      number: true,
      render: ({ count, path }) => (
        <ShareBar of={count / highest}>
          <CustomersLink place={place} of={{ path }}>
            {formatNumber(count)}
          </CustomersLink>{" "}
          <small>{formatShare(count, all)}</small>
        </ShareBar>
      ),
      saved: [[names.unit, ({ count }) => count]],
    },
    { key: "sofar", title: "Cumulative share", number: true, render: ({ sofar }) => formatShare(sofar, all) },
    {
      key: "median",
      title: "Median duration",
      number: true,
      render: ({ median }) => formatDuration(median),
      saved: [["Median in seconds", ({ median }) => median]],
    },
  ];
  return (
    <>
      {at === undefined ? (
        <p className={style.note}>
          {pluralise(total, "distinct path")}. {pluralise(most, "path covers", "paths cover")} 80% of{" "}
          {names.unit.toLowerCase()}
          {singletons > 0 && `; ${formatNumber(singletons)} ${singletons === 1 ? "was" : "were"} taken only once`}.
        </p>
      ) : (
        <p className={style.note}>
          {pluralise(rows.length, "path goes", "paths go")} through{" "}
          {next === undefined ? <PathStep name={at} names={names} /> : <StepPair from={at} to={next} names={names} />},
          with {names.count(rows.at(-1)?.sofar ?? 0)}.{" "}
          <Button small look="quiet" onClick={() => change({ at: undefined, next: undefined })}>
            Show all paths
          </Button>
        </p>
      )}
      {signals && (
        <div className={style.buttons}>
          <Button needs="journeys.draft" onClick={() => setMaking(true)}>
            {ticked.size === 0
              ? "Create a journey from the top paths…"
              : `Create a journey from ${pluralise(ticked.size, "path")}…`}
          </Button>
        </div>
      )}
      {making && (
        <MakeJourneyDialog
          place={place}
          ranked={ranked}
          names={names}
          paths={[...ticked.values()]}
          close={() => setMaking(false)}
        />
      )}
      <Panel flush>
        <Table
          file="paths"
          all={allRows}
          caption="Paths, the most frequent first"
          columns={columns}
          rows={rows}
          keyOf={({ rank }) => String(rank)}
          chosen={(row) => path !== undefined && pathHash(row.path) === path}
        />
      </Panel>
      {listed < all && (
        <p className={style.note}>
          {pluralise(total - top.length, "more path")} with {names.count(all - listed)},{" "}
          {formatShare(all - listed, all)}.{" "}
          {!place.all && (
            <Button small look="quiet" onClick={() => change({ all: true })}>
              Show them
            </Button>
          )}
        </p>
      )}
    </>
  );
}
