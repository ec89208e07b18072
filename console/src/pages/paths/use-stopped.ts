// The customers who have already stopped at a step, and could be added to its nudge now.
import { useState } from "react";
import { useApiQuery } from "../../api";
import { fetchCustomersToAdd } from "../../api/analytics/stopped-customers";
import { newIdempotencyId } from "../../format/ids";
import type { NudgeDialogProps } from "./nudge-button";
import { stoppedAt } from "./progress";

/** `endingSteps` are those that end the nudge, such as a cancellation. Nothing is read until they are known. */
export function useCustomersToAdd(
  { place, step, reports }: NudgeDialogProps,
  endingSteps: readonly string[] | undefined,
  journeys: readonly string[] = [],
) {
  const [id] = useState(newIdempotencyId);
  const lacks = endingSteps?.filter((name) => Object.hasOwn(reports.goal_progress.steps, name));
  const conditions = [stoppedAt(step, reports, false), { lacks }].map((condition) => JSON.stringify(condition));
  const source = { ...place, only: [...(place.only ?? []), ...conditions] };

  const fetchCustomers = () => fetchCustomersToAdd(source, journeys);
  const read = useApiQuery(["stopped customers", id], fetchCustomers, { every: false, when: lacks !== undefined });
  return { id, read, fetchCustomers };
}
