// The metrics of the activity, arrow or path that is selected in the map.
import type { Condition, PathMeasure } from "../../routing";
import { Button, Panel } from "../../components";
import { formatNumber } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import type { Edge } from "../../api/path-reports";
import { CustomersLink } from "./behind";
import { DEFAULT_MEASURE, formatMeasure, arrowMeasureValue } from "./measures";
import { findVariant, formatShare, formatShortDuration, pathHash } from "./names";
import { NudgeButton } from "./nudge-button";
import style from "./paths.module.css";
import { type GoalReports, stoppedAt } from "./progress";
import { StepPair, PathStep, PathSteps } from "./steps";
import type { ViewProps } from "./view";

type DetailsProps = ViewProps & { reports: GoalReports | undefined };

/** Labelled values. A value with a condition (`of`) links to the matching customers. */
type MetricRows = readonly (readonly [words: string, value: string, of?: Condition])[];

const MetricList = ({ figures, place }: { figures: MetricRows; place: ViewProps["place"] }) => (
  <dl className={style.figures}>
    {figures.map(([words, value, of]) => (
      <div key={words}>
        <dt>{words}</dt>
        <dd>
          {of ? (
            <CustomersLink place={place} of={of}>
              {value}
            </CustomersLink>
          ) : (
            value
          )}
        </dd>
      </div>
    ))}
  </dl>
);

const durationRows = ({ median = 0, p95 = 0, sum = 0 }: Pick<Edge, "median" | "p95" | "sum">): MetricRows => [
  ["Median wait", formatDuration(median)],
  ["95th percentile", formatDuration(p95)],
  ["Total wait", formatShortDuration(sum)],
];

function NeighbourActivities({
  title,
  rows,
  names,
  measure,
  log,
  select,
}: {
  title: string;
  rows: readonly (readonly [name: string, arrow: Edge])[];
  names: ViewProps["names"];
  measure: PathMeasure;
  log: ViewProps["ranked"]["log"];
  select: (arrow: Edge) => void;
}) {
  if (rows.length === 0) return null;
  return (
    <>
      <h3>{title}</h3>
      <ul className={style.neighbours}>
        {rows.map(([name, arrow]) => (
          <li key={name}>
            <button type="button" className={style.plain} onClick={() => select(arrow)}>
              <PathStep name={name} names={names} />
              <span>{formatMeasure(arrow, measure, log)}</span>
            </button>
          </li>
        ))}
      </ul>
    </>
  );
}

function ActivityDetails({ name, place, ranked: { log }, names, change, reports }: DetailsProps & { name: string }) {
  const progress = reports?.goal_progress;
  const { measure = DEFAULT_MEASURE } = place;
  const own = Object.hasOwn(log.activities, name) ? log.activities[name] : undefined;
  if (!own) return <p className={style.note}>Activity not found.</p>;
  const all = log.summary.cases;
  const share = (value = 0) => `${formatNumber(value)}, ${formatShare(value, all)}`;
  const { stopped = 0, converted = 0 } = progress?.steps[name] ?? {};
  const goalFigures: MetricRows =
    reports && progress?.goals.length && !progress.goals.includes(name)
      ? [
          ["Got no further", share(stopped), stoppedAt(name, reports, place.stages !== undefined)],
          ["Reach the goal from here", formatShare(converted, own.cases)],
        ]
      : [];
  const figures: MetricRows = [
    [names.unit, share(own.cases), { has: name }],
    ...goalFigures,
    ["Event count", formatNumber(own.events)],
    ["Start here", share(log.start_activities[name]), { begins: name }],
    [
      place.stages === undefined ? "End here" : "Ended or waiting here",
      share(log.end_activities[name]),
      { ends: name },
    ],
  ];
  const select = ({ from, to }: Edge) => change({ at: from, next: to });
  const findNeighbours = (key: "from" | "to", other: "from" | "to") =>
    log.dfg
      .filter((arrow) => arrow[key] === name)
      .toSorted((a, b) => arrowMeasureValue(b, measure) - arrowMeasureValue(a, measure))
      .map((arrow) => [arrow[other], arrow] as const);
  return (
    <>
      <MetricList place={place} figures={figures.filter(([, value]) => value !== share(0))} />
      <div className={style.buttons}>
        {reports && !progress?.goals.includes(name) && (
          <>
            <NudgeButton place={place} names={names} step={name} reports={reports} />
            <Button small onClick={() => change({ goal: name, order: undefined })}>
              Make this the goal
            </Button>
          </>
        )}
        <Button small onClick={() => change({ view: "paths" }, false)}>
          Paths through it
        </Button>
        <Button small onClick={() => change({ view: "flow", from: name, to: undefined }, false)}>
          Next steps
        </Button>
        <Button
          small
          onClick={() => change({ view: "compare", group: [JSON.stringify({ has: name })], with: undefined }, false)}
        >
          Compare
        </Button>
        <Button
          small
          onClick={() => change({ hide: [...new Set([...(place.hide ?? []), name])], at: undefined }, false)}
        >
          Hide
        </Button>
      </div>
      <NeighbourActivities
        title="Preceded by"
        rows={findNeighbours("to", "from")}
        names={names}
        measure={measure}
        log={log}
        select={select}
      />
      <NeighbourActivities
        title="Followed by"
        rows={findNeighbours("from", "to")}
        names={names}
        measure={measure}
        log={log}
        select={select}
      />
    </>
  );
}

/** The selected path, with controls to step through the other paths. */
function PathDetails({ place, ranked: { log }, names, change }: ViewProps) {
  const variants = log.variants.top;
  const variant = findVariant(variants, place.path);
  if (!variant)
    return <p className={style.note}>This path is not among the {formatNumber(variants.length)} most frequent.</p>;
  const at = variants.indexOf(variant);
  const variantSelector = (index: number) => {
    const other = variants[index];
    return other && (() => change({ path: pathHash(other.path) }));
  };
  const before = variantSelector(at - 1);
  const after = variantSelector(at + 1);
  return (
    <>
      <MetricList
        place={place}
        figures={[
          [
            names.unit,
            `${formatNumber(variant.count)}, ${formatShare(variant.count, log.summary.cases)}`,
            { path: variant.path },
          ],
          ["Median duration", formatDuration(variant.median)],
        ]}
      />
      <PathSteps path={variant.path} names={names} />
      <div className={style.buttons}>
        <Button small disabled={!before} onClick={before}>
          More frequent
        </Button>
        <Button small disabled={!after} onClick={after}>
          Less frequent
        </Button>
      </div>
    </>
  );
}

export function SelectionDetails(props: DetailsProps) {
  const { place, ranked, names, change } = props;
  const { at, next, path } = place;
  const close = (
    <Button small look="quiet" onClick={() => change({ at: undefined, next: undefined, path: undefined })}>
      Close
    </Button>
  );
  if (path !== undefined) {
    const index = ranked.log.variants.top.findIndex((variant) => pathHash(variant.path) === path);
    return (
      <Panel
        title={index < 0 ? "Path" : `Path ${formatNumber(index + 1)} of ${formatNumber(ranked.log.variants.total)}`}
        beside={close}
      >
        <div className={style.details}>
          <PathDetails {...props} />
        </div>
      </Panel>
    );
  }
  if (at === undefined) return null;
  if (next === undefined) {
    return (
      <Panel title={names.title(at)} beside={close}>
        <div className={style.details}>
          <ActivityDetails {...props} name={at} />
        </div>
      </Panel>
    );
  }
  const arrow = ranked.log.dfg.find(({ from, to }) => from === at && to === next);
  return (
    <Panel title="Step" beside={close}>
      <div className={style.details}>
        <StepPair from={at} to={next} names={names} />
        {arrow ? (
          <>
            <MetricList
              place={place}
              figures={[
                ["Event count", formatNumber(arrow.n)],
                [names.unit, formatNumber(arrow.cases), { directly: [at, next] }],
                ...durationRows(arrow),
              ]}
            />
            <div className={style.buttons}>
              <Button small onClick={() => change({ view: "paths" }, false)}>
                Paths along it
              </Button>
            </div>
          </>
        ) : (
          <p className={style.note}>No one took this step.</p>
        )}
      </div>
    </Panel>
  );
}
