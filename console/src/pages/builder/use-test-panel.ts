// Runs a draft's tests, and traces the one that the test panel shows.
import { useMemo, useState } from "react";
import type { Journey, Value } from "../../document";
import type { DraftContent } from "./drafts";
import { withJourneyTest } from "./trial";
import { useTestRun } from "./tried";
import { latestTestRoute } from "./try-route";
import { type BuilderRoute, updateRoute } from "./use-selection";

export function useTestPanel(
  place: BuilderRoute,
  { text, tests, emails }: DraftContent,
  value: Value,
  journey: Journey | undefined,
) {
  // If there are no tests, show a temporary test customer, who is saved once the user adds a step.
  const testing = place.try !== undefined;
  const [testStart, setTestStart] = useState(() => new Date());
  const trials = testing && tests.trim() === "" ? withJourneyTest("", value, testStart) : tests;
  const tried = useTestRun(place.workspace, text, trials, emails);
  const results = tried?.response?.tests;
  const shownTest =
    place.try === undefined ? undefined : results?.[Math.min(Math.max(place.try, 1), results.length) - 1];
  const route = useMemo(() => journey && latestTestRoute(shownTest, journey), [shownTest, journey]);
  const toggleTesting = () => {
    setTestStart(new Date());
    updateRoute({ try: testing ? undefined : 1 });
  };
  return { testing, toggleTesting, trials, tried, route };
}
