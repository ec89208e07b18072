import { conversionSteps, Journeys, useRead } from "../../api";
import type { ViewProps } from "./view";

/** The activities that count as a conversion. Unless one is chosen, a journey converts the same entries as on Home and Journeys. */
export function useGoals({ workspace, stages: journey, goal }: ViewProps["place"]): {
  goals: string[];
  ready: boolean;
} {
  const own = journey !== undefined && goal === undefined;
  const { data, error } = useRead(Journeys.method.report, { workspace, journey }, { when: own, every: 30_000 });
  if (!own) return { goals: goal === undefined ? [] : [goal], ready: true };
  return { goals: data ? conversionSteps(data) : [], ready: data !== undefined || error !== undefined };
}
