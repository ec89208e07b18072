// Where a new journey starts: the gallery, or one of its ready journeys.
import type { WorkspaceRoute } from "../../../routing";
import { Gallery } from "./gallery";
import { ReadyJourneyPage } from "./ready-journey";

export default function NewJourneyPage({ place }: { place: Extract<WorkspaceRoute, { page: "new-journey" }> }) {
  const { workspace, name } = place;
  return name === undefined ? (
    <Gallery workspace={workspace} />
  ) : (
    <ReadyJourneyPage workspace={workspace} name={name} />
  );
}
