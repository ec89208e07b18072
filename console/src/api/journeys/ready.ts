// The ready journeys, which the server turns into a workspace's own drafts.
import { useRead } from "../core/read";
import { ReadyJourneys } from "../generated/sojourn/v1/ready_journeys_pb";

export * from "../generated/sojourn/v1/ready_journeys_pb";

/** Each call renders an email for every journey, so it is not repeated while the page is open. */
export const useReadyJourneys = (workspace: string) =>
  useRead(ReadyJourneys.method.list, { workspace }, { every: false });
