// The map: which activity follows which, how often, and how long it takes.
import { lazy, Suspense, useMemo, useState } from "react";
import { ChoiceGroup, Panel, Picker } from "../../components";
import { FullHeightContainer } from "../../components/drawing/full-height";
import type { PaneSize } from "../../components/drawing/layout";
import { NetworkDiagram } from "../../components/drawing/network";
import { useFittingSize } from "../../components/drawing/network-fit";
import { toNetworkShape } from "../../components/drawing/network-layout";
import { formatCompact, formatNumber } from "../../format/numbers";
import type { Edge, GoalProgress } from "../../api/path-reports";
import { chooseMapContents, type RankedLog, usualRouteTo } from "./choose";
import { SelectionDetails } from "./details";
import { ArrowTable } from "./arrowtable";
import { FlowList } from "./flow-list";
import { narrowToFlow } from "./flows";
import { GoalSummary, largestLosses } from "./goal-summary";
import { DEFAULT_MEASURE, formatMeasure, measureOptions, arrowMeasureValue, arrowWeights } from "./measures";
import { findVariant, formatShare } from "./names";
import style from "./paths.module.css";
import { MapDetailSliders } from "./sliders";
import { useFlows } from "./use-flows";
import { useGoalProgress } from "./use-goal";
import type { ViewProps } from "./view";

const StepNamePicker = lazy(() => import("./step-name-picker"));

/** The map opens with as many activities as fit, within these limits. */
const MIN_ACTIVITIES = 4;
const MAX_ACTIVITIES = 14;
/** Activities on a smaller share of the paths are left out at first, even if they would fit. */
const MIN_ACTIVITY_SHARE = 0.02;

/** The height of a card with its arrow, and of the map's footer. */
const HEIGHT_PIXELS = { step: 82, footer: 40 };

/** The maps to try, from the least detailed to the most. */
function candidateMaps(ranked: RankedLog) {
  const { log } = ranked;
  const common = ranked.activities.findLastIndex(
    (name) => (log.activities[name]?.cases ?? 0) >= MIN_ACTIVITY_SHARE * log.summary.cases,
  );
  const most = Math.max(MIN_ACTIVITIES, Math.min(MAX_ACTIVITIES, common + 1));
  return Array.from({ length: most - MIN_ACTIVITIES + 1 }, (_, at) => {
    const { activities, arrows } = chooseMapContents(ranked, { points: MIN_ACTIVITIES + at });
    return toNetworkShape(activities, arrows);
  });
}

/** A card's share of customers who go on to reach the goal. */
function describeProgress({ goals, steps }: GoalProgress, name: string): string {
  const { converted = 0, cases = 0 } = steps[name] ?? {};
  return goals.includes(name) ? `Goal · reached by ${formatCount(cases)}` : `${formatShare(converted, cases)} to goal`;
}

/** Short enough for two figures on one line of a card. */
const formatCount = (count: number) => (count < 10_000 ? formatNumber(count) : formatCompact(count));

/** "1,204 customers". `unit` is a plural. */
const countOf = (count: number, unit: string) => `${formatCount(count)} ${count === 1 ? unit.replace(/s$/, "") : unit}`;

export function MapView({ place, ranked, names, change: navigate }: ViewProps) {
  const { measure = DEFAULT_MEASURE, as = "drawing", points, arrows, at, next } = place;
  const { log } = ranked;
  const sortByMeasure = (all: readonly Edge[]) =>
    all.toSorted((a, b) => arrowMeasureValue(b, measure) - arrowMeasureValue(a, measure));
  const variant = findVariant(log.variants.top, place.path);
  const { flows, flow } = useFlows(place, ranked, variant?.path[0] ?? at);
  // Changes record the flow, so that selecting something does not switch to another.
  const change: ViewProps["change"] = (to, replace) => navigate({ flow: flow?.start ?? place.flow, ...to }, replace);

  const goalRead = useGoalProgress(place, flow?.activities);
  const progress = goalRead.data?.reports.goal_progress;
  const cardProgress = measure === "share" && progress?.goals.length ? progress : undefined;

  // The goal, the named losses and the routes to them rank first, and the map grows to show them.
  const { scope, essentialSteps } = useMemo(() => {
    const inFlow = flow ? narrowToFlow(ranked, flow) : ranked;
    const named = progress ? [progress.goals[0], ...largestLosses(progress, flow).map(([name]) => name)] : [];
    const routes = named.map((name) => usualRouteTo(inFlow, name));
    const whole = new Set(routes.flat());
    const essential = whole.size <= MAX_ACTIVITIES ? [...whole] : routes.flatMap((route) => route.slice(-1));
    const activities = [...new Set([...essential, ...inFlow.activities])];
    return { scope: { ...inFlow, activities }, essentialSteps: essential.length };
  }, [ranked, flow, progress]);

  const [pane, setPane] = useState<PaneSize>();
  const automatic = points === undefined && as === "drawing";
  const candidates = useMemo(() => (automatic ? candidateMaps(scope) : []), [automatic, scope]);
  const fit = useFittingSize(candidates, pane);
  const size = (automatic ? fit.size : points) ?? MAX_ACTIVITIES;
  const shown = useMemo(() => {
    const also = variant?.path ?? [at, next].filter((name) => name !== undefined);
    return chooseMapContents(scope, { points: size, arrows, also });
  }, [scope, size, arrows, variant, at, next]);
  const chosen = at === undefined ? undefined : { at, ...(next !== undefined && { next }) };
  const select = (now: { at: string; next?: string } | undefined) =>
    change({ at: now?.at, next: now?.next, path: undefined });

  const drawn = useMemo(() => {
    const weights = arrowWeights(shown.arrows, measure);
    return shown.arrows.map((arrow, index) => ({
      from: arrow.from,
      to: arrow.to,
      weight: weights[index] ?? 0,
      figure: formatMeasure(arrow, measure, log),
    }));
  }, [shown, measure, log]);
  const nodes = useMemo(
    () =>
      shown.activities.map((name) => {
        const { cases = 0, events = 0 } = log.activities[name] ?? {};
        const ending = cardProgress?.goals.includes(name) ? 0 : (log.end_activities[name] ?? 0);
        const count = measure === "times" ? countOf(events, "events") : countOf(cases, names.unit.toLowerCase());
        return {
          name,
          title: names.title(name),
          colour: names.colour(name),
          figure: cardProgress ? describeProgress(cardProgress, name) : count,
          ends: ending > 0 ? `${formatCount(ending)} ${ending === 1 ? "ends" : "end"} here` : undefined,
        };
      }),
    [shown, log, names, measure, cardProgress],
  );

  const arrowMetric = measure === "customers" ? names.unit : (new Map(measureOptions).get(measure) ?? "");
  return (
    <>
      <GoalSummary place={place} ranked={ranked} names={names} change={change} flow={flow} read={goalRead} />
      <div className={style.split}>
        <Panel flush>
          {as === "table" ? (
            <ArrowTable
              arrows={sortByMeasure(shown.arrows)}
              all={() => sortByMeasure(log.dfg)}
              log={log}
              names={names}
              chosen={chosen}
              select={select}
              place={place}
            />
          ) : (
            <FullHeightContainer
              className={style.map}
              minHeight={essentialSteps * HEIGHT_PIXELS.step + HEIGHT_PIXELS.footer}
            >
              <NetworkDiagram
                label="Activities, and what follows them"
                nodes={nodes}
                arrows={drawn}
                chosen={chosen}
                path={variant?.path}
                onSelect={select}
                legend={`Arrows show the ${arrowMetric.toLowerCase()}`}
                pending={!fit.settled || !(progress ?? goalRead.error)}
                onResize={setPane}
              />
            </FullHeightContainer>
          )}
        </Panel>
        <div className={style.beside}>
          <SelectionDetails place={place} progress={progress} ranked={ranked} names={names} change={change} />
          {flows.length > 0 && <FlowList flows={flows} current={flow} ranked={ranked} names={names} change={change} />}
          <Panel
            title="Display"
            beside={
              <ChoiceGroup
                label="Show as"
                value={as}
                options={[
                  ["drawing", "Diagram"],
                  ["table", "Table"],
                ]}
                choose={(next) => change({ as: next })}
              />
            }
          >
            <div className={style.sliders}>
              <Picker
                label="Metric"
                value={measure}
                options={measureOptions.map(([value, label]) => ({
                  value,
                  label: value === "customers" ? names.unit : label,
                }))}
                choose={(next) => change({ measure: next === DEFAULT_MEASURE ? undefined : next })}
              />
              <Suspense>{place.stages === undefined && <StepNamePicker place={place} change={change} />}</Suspense>
              <MapDetailSliders ranked={scope} shown={shown} inFlow={flow !== undefined} change={change} />
            </div>
          </Panel>
          {!chosen && !variant && <p className={style.note}>Select an activity or an arrow to see its metrics.</p>}
        </div>
      </div>
    </>
  );
}
