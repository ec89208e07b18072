// Path Finder's funnel, which is a funnel card with its editor.
import type { Card } from "../../api/analytics/dashboards";
import { LoadingSkeleton, Panel } from "../../components";
import { referencedProperties } from "./analytics/cards";
import { FunnelFields } from "./analytics/funnel-fields";
import { AddButton, CardForRoute } from "./analytics/place-card";
import { routeToCard } from "./analytics/places";
import { withRequiredVariables, useProperties } from "./analytics/properties";
import { suggestSteps } from "./funnel";
import style from "./paths.module.css";
import { useGoal } from "./use-goal";
import type { ViewProps } from "./view";

export function FunnelView({ place: route, ranked, names, change }: ViewProps) {
  const { progress, isSettled } = useGoal(route, ranked);
  const isSuggested = (route.step ?? route.funnel) === undefined;
  const mode = route.mode ?? (route.step || route.within ? "window" : "loose");
  const place = { ...route, mode, step: route.step ?? suggestSteps(ranked, progress) };
  const { workspace } = place;
  const card = routeToCard("Funnel", place);
  const known = { workspace, activities: ranked.activities, names, properties: useProperties(workspace, [card]) };
  const edit = (next: Partial<Card>) => {
    const { steps, window, step_windows, strict, same, by, split, split_at } = { ...card, ...next };
    const variables = withRequiredVariables(card, referencedProperties(next), known.properties);
    const funnel = JSON.stringify({ steps, window, step_windows, strict, same, by, split, split_at, variables });
    change({ funnel, step: undefined, within: undefined, mode: undefined });
  };
  if (isSuggested && !isSettled) return <LoadingSkeleton />;
  return (
    <>
      <CardForRoute place={place} card={card} />
      <Panel title="Steps" beside={<AddButton place={place} card={card} />}>
        <div className={style.form}>
          {isSuggested && (
            <p className={style.note}>
              These steps are suggested from {progress?.route.length ? "the main route to the goal" : "a frequent path"}
              .
            </p>
          )}
          <FunnelFields card={card} known={known} change={edit} />
        </div>
      </Panel>
    </>
  );
}
