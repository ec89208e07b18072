// The goal and the order of steps that every view shares.
import { usePathReports } from "../../api/analytics/paths";
import { useFlows } from "./use-flows";
import type { ViewProps } from "./view";

const goalReports = ["goal_progress", "dropoff"] as const;

/**
 * Progress towards the goal that the user chose, or else the source's own, or else one suggested for the current flow.
 * That flow is the one with the `selected` activity, or else with the goal.
 */
export function useGoal(place: ViewProps["place"], ranked: ViewProps["ranked"], selected?: string) {
  const { order } = place;
  const first = usePathReports(place, goalReports, { goals: place.goal, order });
  const { goals = [], suggestions = [], order_source: source } = first.data?.reports.goal_progress ?? {};
  const isSaved = source === "definition" || goals[0] !== suggestions[0];
  const isSuggested = (place.goal ?? place.stages) === undefined && !isSaved;

  const { flows, flow } = useFlows(place, ranked, selected ?? (isSuggested ? undefined : goals[0]));
  const best = suggestions.find((name) => flow?.activities.includes(name));
  const hasBetterGoal = isSuggested && best !== undefined && best !== goals[0];
  const second = usePathReports(place, goalReports, { goals: best, order }, { when: hasBetterGoal });

  const read = hasBetterGoal ? second : first;
  const progress = read.data?.reports.goal_progress;
  return { read, progress, isSettled: (progress ?? read.error) !== undefined, flows, flow };
}
