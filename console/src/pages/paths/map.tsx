// The map: which activity follows which, how often, and how long it takes.
import { lazy, Suspense, useCallback, useMemo, useState } from "react";
import { Button, ChoiceGroup, Notice, Panel, Picker } from "../../components";
import { FullHeightContainer } from "../../components/drawing/full-height";
import type { PaneSize } from "../../components/drawing/layout";
import { NetworkDiagram } from "../../components/drawing/network";
import { useFittingSize } from "../../components/drawing/network-fit";
import { toNetworkShape } from "../../components/drawing/network-layout";
import type { Edge } from "../../api/path-reports";
import { chooseMapContents, type MapDetailOptions, type RankedLog, usualRouteTo } from "./choose";
import { SelectionDetails } from "./details";
import { ArrowTable } from "./arrowtable";
import { FlowList } from "./flow-list";
import { narrowToFlow } from "./flows";
import { GoalSummary } from "./goal-summary";
import { mapArrows, mapCards, type MapDirection } from "./map-cards";
import { DEFAULT_MEASURE, measureOptions, arrowMeasureValue } from "./measures";
import { findVariant } from "./names";
import style from "./paths.module.css";
import { largestLosses, routeToGoal, stepPositions } from "./progress";
import { MapDetailSliders } from "./sliders";
import { useGoal } from "./use-goal";
import type { ViewProps } from "./view";

const StepNamePicker = lazy(() => import("./step-name-picker"));

/** The map opens with as many activities as fit, within these limits, and always with its route and losses. */
const MIN_ACTIVITIES = 4;
const MAX_ACTIVITIES = 14;
/** Activities on a smaller share of the paths are left out at first, even if they would fit. */
const MIN_ACTIVITY_SHARE = 0.02;

/** The height of a card with its arrow, and of the map's footer. */
const HEIGHT_PIXELS = { step: 82, footer: 40 };

/** The numbers of activities to try, from the least to the most. */
function candidateSizes({ activities, log }: RankedLog, essentialSteps: number) {
  const common = activities.findLastIndex(
    (name) => (log.activities[name]?.cases ?? 0) >= MIN_ACTIVITY_SHARE * log.summary.cases,
  );
  const least = Math.max(MIN_ACTIVITIES, essentialSteps);
  const most = Math.max(least, Math.min(MAX_ACTIVITIES, common + 1));
  return Array.from({ length: most - least + 1 }, (_, at) => least + at);
}

/** The main route, the goal and the largest losses, with the usual ways to them if there is room. */
function findEssentialSteps(ranked: RankedLog, { progress, route, losses }: MapDirection): string[] {
  const occurs = (name: string) => Object.hasOwn(ranked.log.activities, name);
  const named = [...new Set([...route, ...progress.goals.slice(0, 1), ...losses])].filter(occurs);
  const offRoute = named.filter((name) => !route.includes(name));
  const withWays = [...new Set([...route, ...offRoute.flatMap((name) => usualRouteTo(ranked, name)), ...named])];
  return withWays.length <= MAX_ACTIVITIES ? withWays : named;
}

const RouteLegend = () => (
  <>
    <span className={style.routeKey}>Main route to the goal</span>
    <span className={style.returnKey}>Going back</span>
    <span>Percentages are the share who go there directly</span>
  </>
);

export function MapView({ place, ranked, names, change: navigate }: ViewProps) {
  const { measure = DEFAULT_MEASURE, as = "drawing", points, arrows, at, next } = place;
  const { log } = ranked;
  const sortByMeasure = (all: readonly Edge[]) =>
    all.toSorted((a, b) => arrowMeasureValue(b, measure) - arrowMeasureValue(a, measure));
  const variant = findVariant(log.variants.top, place.path);
  const { read: goalRead, progress, isSettled, flows, flow } = useGoal(place, ranked, variant?.path[0] ?? at);
  // Changes record the flow, so that selecting something does not switch to another.
  const change: ViewProps["change"] = (to, replace) => navigate({ flow: flow?.start ?? place.flow, ...to }, replace);

  const direction = useMemo((): MapDirection | undefined => {
    if (!progress?.goals.length) return undefined;
    // Another flow has no route to this goal.
    const isInFlow = !flow || progress.goals.some((goal) => flow.activities.includes(goal));
    const losses = largestLosses(progress, flow).map(([name]) => name);
    const route = isInFlow ? routeToGoal(progress) : [];
    return { progress, route, losses, positions: stepPositions(ranked, progress) };
  }, [ranked, flow, progress]);
  // The other metrics weigh the arrows themselves.
  const emphasis = measure === "share" ? direction : undefined;

  // The essential steps rank first, and the map grows to show them.
  const { scope, essentialSteps } = useMemo(() => {
    const inFlow = flow ? narrowToFlow(ranked, flow) : ranked;
    const belongs = (name: string) => inFlow.activities.includes(name) || direction?.route.includes(name);
    const essential = direction ? findEssentialSteps(inFlow, direction).filter(belongs) : [];
    const activities = [...new Set([...essential, ...inFlow.activities])];
    return { scope: { ...inFlow, activities }, essentialSteps: essential.length };
  }, [ranked, flow, direction]);

  const draw = useCallback(
    (detail: MapDetailOptions) => {
      const shown = chooseMapContents(scope, { ...detail, route: direction?.route, positions: direction?.positions });
      const nodes = mapCards(shown, log, names, measure, emphasis);
      return { shown, nodes, drawn: mapArrows(shown, log, measure, emphasis) };
    },
    [scope, direction, emphasis, log, names, measure],
  );

  const [pane, setPane] = useState<PaneSize>();
  const automatic = points === undefined && as === "drawing";
  const candidates = useMemo(() => {
    const maps = automatic ? candidateSizes(scope, essentialSteps).map((count) => draw({ points: count })) : [];
    return maps.map((map) => toNetworkShape(map.nodes, map.drawn));
  }, [automatic, scope, essentialSteps, draw]);
  const fit = useFittingSize(candidates, pane);
  const size = (automatic ? fit.size : points) ?? MAX_ACTIVITIES;
  const { shown, nodes, drawn } = useMemo(() => {
    const also = variant?.path ?? [at, next].filter((name) => name !== undefined);
    return draw({ points: size, arrows, also });
  }, [draw, size, arrows, variant, at, next]);
  const chosen = at === undefined ? undefined : { at, ...(next !== undefined && { next }) };
  const select = (now: { at: string; next?: string } | undefined) =>
    change({ at: now?.at, next: now?.next, path: undefined });

  const arrowMetric = measure === "customers" ? names.unit : (new Map(measureOptions).get(measure) ?? "");
  return (
    <>
      {place.nudge !== undefined && (
        <Notice tone="warn">
          To update the nudge, check the data source and the goal, and then choose its step.{" "}
          <Button small look="quiet" onClick={() => change({ nudge: undefined })}>
            Cancel
          </Button>
        </Notice>
      )}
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
              minHeight={Math.max(essentialSteps * HEIGHT_PIXELS.step, fit.neededHeight) + HEIGHT_PIXELS.footer}
            >
              <NetworkDiagram
                label="Activities, and what follows them"
                nodes={nodes}
                arrows={drawn}
                chosen={chosen}
                path={variant?.path}
                onSelect={select}
                legend={emphasis?.route.length ? <RouteLegend /> : `Arrows show the ${arrowMetric.toLowerCase()}`}
                pending={!fit.settled || !isSettled}
                onResize={setPane}
              />
            </FullHeightContainer>
          )}
        </Panel>
        <div className={style.beside}>
          <SelectionDetails
            place={place}
            reports={goalRead.data?.reports}
            ranked={ranked}
            names={names}
            change={change}
          />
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
              <Suspense>
                {place.stages === undefined && (
                  <StepNamePicker place={place} goal={progress?.goals[0]} change={change} />
                )}
              </Suspense>
              <MapDetailSliders ranked={scope} shown={shown} inFlow={flow !== undefined} change={change} />
            </div>
          </Panel>
          {!chosen && !variant && <p className={style.note}>Select an activity or an arrow to see its metrics.</p>}
        </div>
      </div>
    </>
  );
}
