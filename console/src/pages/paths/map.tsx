// The map: which activity follows which, how often, and how long it takes.
import { useMemo, useState } from "react";
import { Choice, Panel } from "../../components";
import { FullHeight } from "../../components/drawing/full-height";
import { Network } from "../../components/drawing/network";
import { number } from "../../words/numbers";
import type { Edge } from "../../api/path-reports";
import { choose } from "./choose";
import { Details } from "./details";
import { ArrowTable } from "./arrowtable";
import { figureOf, measures, valueOf, weightsOf } from "./measures";
import { pathOf } from "./names";
import style from "./paths.module.css";
import { Sliders } from "./sliders";
import type { ViewProps } from "./view";

export function MapView({ place, ranked, names, change }: ViewProps) {
  const { measure = "times", points, arrows, at, next } = place;
  const as = place.as ?? (globalThis.matchMedia?.("(max-width: 640px)").matches ? "table" : "drawing");
  const { log } = ranked;
  const sorted = (all: readonly Edge[]) => all.toSorted((a, b) => valueOf(b, measure) - valueOf(a, measure));
  const variant = pathOf(log.variants.top, place.path);
  // new signals do not change how much is shown
  const [opened] = useState(() => choose(ranked, {}));
  const shown = useMemo(() => {
    const also = variant?.path ?? [at, next].filter((name) => name !== undefined);
    const count = arrows ?? (points === undefined ? opened.count : undefined);
    return choose(ranked, { points: points ?? opened.points, arrows: count, also });
  }, [ranked, opened, points, arrows, variant, at, next]);
  const chosen = at === undefined ? undefined : { at, ...(next !== undefined && { next }) };
  const select = (now: { at: string; next?: string } | undefined) =>
    change({ at: now?.at, next: now?.next, path: undefined });

  const drawn = useMemo(() => {
    const weights = weightsOf(shown.arrows, measure);
    const place = new Map(shown.activities.map((name, index) => [name, index]));
    const order = (a: Edge, b: Edge) => (place.get(a.from) ?? 0) - (place.get(b.from) ?? 0) || b.n - a.n;
    return shown.arrows
      .map((arrow, index) => ({ arrow, weight: weights[index] ?? 0 }))
      .toSorted((a, b) => order(a.arrow, b.arrow))
      .map(({ arrow, weight }) => ({ from: arrow.from, to: arrow.to, weight, figure: figureOf(arrow, measure) }));
  }, [shown, measure]);
  const nodes = useMemo(
    () =>
      shown.activities.map((name) => {
        const { cases = 0, events = 0 } = log.activities[name] ?? {};
        const count = (value: number | undefined) => (value ? number(value) : undefined);
        return {
          name,
          title: names.title(name),
          colour: names.colour(name),
          figure: number(measure === "times" ? events : cases),
          begins: count(log.start_activities[name]),
          ends: count(log.end_activities[name]),
        };
      }),
    [shown, log, names, measure],
  );

  return (
    <>
      <div className={style.bar}>
        <Choice
          label="Metric"
          value={measure}
          options={measures.map(([key, label]) => [key, key === "customers" ? names.unit : label] as const)}
          choose={(next) => change({ measure: next === "times" ? undefined : next })}
        />
        <Choice
          label="Show as"
          value={as}
          options={[
            ["drawing", "Diagram"],
            ["table", "Table"],
          ]}
          choose={(next) => change({ as: next })}
        />
      </div>
      <div className={style.split}>
        <Panel flush>
          {as === "table" ? (
            <ArrowTable
              arrows={sorted(shown.arrows)}
              all={() => sorted(log.dfg)}
              names={names}
              chosen={chosen}
              select={select}
              place={place}
            />
          ) : (
            <FullHeight className={style.map}>
              <Network
                label="Activities, and what follows them"
                nodes={nodes}
                arrows={drawn}
                chosen={chosen}
                path={variant?.path}
                onSelect={select}
              />
              <p className={style.legend} aria-hidden="true">
                <span>Cards show {measure === "times" ? "events" : names.unit.toLowerCase()}</span>
                <span>● start here</span>
                <span>■ end here</span>
              </p>
            </FullHeight>
          )}
        </Panel>
        <div className={style.beside}>
          <Sliders ranked={ranked} shown={shown} change={change} />
          <Details place={place} ranked={ranked} names={names} change={change} />
        </div>
      </div>
    </>
  );
}
