// What the live copies of ready journeys get wrong.
import { useRead } from "../core/read";
import { ReadyJourneys } from "../generated/sojourn/v1/ready_journeys_pb";

/** Only with a `journey` does the result have its corrected definition. Publishing is all that changes it. */
export const useCorrections = (workspace: string, journey = "") =>
  useRead(ReadyJourneys.method.listCorrections, { workspace, journey }, { every: false }).data?.corrections ?? [];
