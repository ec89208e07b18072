import { usePathReports } from "../../api/analytics/paths";
import type { ViewProps } from "./view";

const goalReports = ["goal_progress", "dropoff"] as const;

/**
 * Progress towards the goal that the user chose, or else the source's own, or else a suggested one. Suggestions
 * come from the `preferred` activities if possible.
 */
export function useGoalProgress(place: ViewProps["place"], preferred: readonly string[] = []) {
  const first = usePathReports(place, goalReports, { goals: place.goal });
  const { goals = [], suggestions = [] } = first.data?.reports.goal_progress ?? {};
  const isSuggested = (place.goal ?? place.stages) === undefined && goals[0] === suggestions[0];
  const best = suggestions.find((name) => preferred.includes(name));
  const hasBetterGoal = isSuggested && best !== undefined && best !== goals[0];
  const second = usePathReports(place, goalReports, { goals: best }, { when: hasBetterGoal });
  return hasBetterGoal ? second : first;
}
