// The metrics of the selected stage, with links to the records they count.
import { Fragment } from "react";
import { type Filter, Link, type WorkspaceRoute } from "../../routing";
import type { Journey } from "../../document/model";
import { buttonClass, IconButton, Panel } from "../../components";
import { formatNumber } from "../../format/numbers";
import { humaniseId } from "../../format/states";
import { formatDuration } from "../../format/times";
import { countEntries } from "../../api";
import type { JourneyResults } from "../../steps/results";
import style from "./stage-panel.module.css";
import { StageMessages } from "./messages";

type JourneyRoute = Extract<WorkspaceRoute, { page: "journey" }>;

/** The filter that each count links to. */
const countFilters: Record<"held" | "overdue" | "stalled" | "incident", Filter> = {
  held: { status: ["held"] },
  overdue: { overdue: ["yes"] },
  stalled: { stalled: ["yes"] },
  incident: { incident: ["yes"] },
};

export default function StagePanel({
  place,
  journey,
  results,
  at,
  close,
}: {
  place: JourneyRoute;
  journey: Journey;
  results: JourneyResults | undefined;
  at: string;
  close: () => void;
}) {
  const stage = journey.stages.find((one) => one.name === at);
  if (!stage) return null;
  const report = results?.report;
  const figures = report?.stages.find((one) => one.stage === at);
  const title = (name: string) => journey.stages.find((one) => one.name === name)?.title ?? humaniseId(name);
  const flows = (key: "from" | "to", other: "from" | "to") =>
    (report?.flows ?? [])
      .filter((flow) => flow[key] === at)
      .toSorted((a, b) => Number(b.count - a.count))
      .map((flow) => ({ name: flow[other], count: flow.count, moved: `${flow.from}:${flow.to}` }));
  const groups = [
    ["Came from", flows("to", "from")],
    ["Went to", flows("from", "to")],
  ] as const;
  const ended = stage.end !== undefined;
  const filter = {
    journey: [place.name],
    stage: [at],
    ...(!ended && { status: ["active", "held"] }),
    ...(place.version !== undefined && { version: [String(place.version)] }),
  };
  const flags = (
    [
      ["held", "Paused", figures?.held ?? 0n],
      ["overdue", "Overdue", figures?.overdue ?? 0n],
      ["stalled", "Stalled", figures?.stalled ?? 0n],
      ["incident", "With an incident", figures?.incidents ?? 0n],
    ] as const
  ).filter(([, , count]) => count > 0n);
  return (
    <Panel
      title={stage.title}
      beside={
        <>
          <Link to={{ page: "executions", filter }} className={buttonClass({ small: true })}>
            View records
          </Link>
          <IconButton small icon="close" label="Close" onClick={close} />
        </>
      }
    >
      <div className={style.stage}>
        <dl>
          <dt>{ended ? `Exited as ${stage.end?.replaceAll("_", " ")}` : "In progress"}</dt>
          <dd>{formatNumber((ended ? figures?.entered : figures?.here) ?? 0n)}</dd>
          {!ended &&
            flags.map(([key, words, count]) => (
              <Fragment key={key}>
                <dt>{words}</dt>
                <dd>
                  <Link className="plain-link" to={{ page: "executions", filter: { ...filter, ...countFilters[key] } }}>
                    {formatNumber(count)}
                  </Link>
                </dd>
              </Fragment>
            ))}
          {!ended && figures && figures.hereLongestSeconds > 0 && (
            <>
              <dt>Median time in stage</dt>
              <dd>{formatDuration(figures.hereMedianSeconds)}</dd>
              <dt>Longest</dt>
              <dd>{formatDuration(figures.hereLongestSeconds)}</dd>
            </>
          )}
        </dl>
        {!ended && (
          <dl>
            <dt>Entered</dt>
            <dd>{formatNumber(figures ? countEntries(figures) : 0n)}</dd>
            {figures && figures.completed > 0n && figures.p90Seconds >= 1 && (
              <>
                <dt>Median duration</dt>
                <dd>{formatDuration(figures.medianSeconds)}</dd>
                <dt>90% within</dt>
                <dd>{formatDuration(figures.p90Seconds)}</dd>
              </>
            )}
          </dl>
        )}
        {groups.map(
          ([words, rows]) =>
            rows.length > 0 && (
              <div key={words}>
                <h3>{words}</h3>
                <dl>
                  {rows.map(({ name, count, moved }) => (
                    <div key={name} className={style.flow}>
                      <dt>{name === "" ? "Entry" : title(name)}</dt>
                      <dd>
                        {name === "" ? (
                          formatNumber(count)
                        ) : (
                          <Link
                            to={{ page: "executions", filter: { journey: [place.name], moved: [moved] } }}
                            className="plain-link"
                            title="View these records"
                          >
                            {formatNumber(count)}
                          </Link>
                        )}
                      </dd>
                    </div>
                  ))}
                </dl>
              </div>
            ),
        )}
        {results && <StageMessages stage={stage} results={results} />}
      </div>
    </Panel>
  );
}
