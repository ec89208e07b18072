import { Journeys } from "../generated/sojourn/v1/journeys_pb";
import { useRead } from "../core/read";

/** `sojourn demo` publishes the journeys of its fictional company under this name. */
const sampleActor = "sojourn demo";

/** Whether the workspace holds the demo's sample data. */
export function useIsSample(workspace: string): boolean {
  const journeys = useRead(Journeys.method.list, { workspace }, { every: false }).data?.journeys ?? [];
  return journeys.some(({ versions }) => versions.some(({ actor }) => actor === sampleActor));
}
