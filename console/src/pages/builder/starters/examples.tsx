// Offers the starter journeys in the gallery. Choosing one saves it as a draft, and opens that.
import { refreshAll, toApiError } from "../../../api";
import { fetchJourneyIds } from "../../../api/journeys/journey-ids";
import { ErrorBox, useWrite } from "../../../components";
import { navigate } from "../../../routing";
import { openDraft, storeDraft } from "../drafts";
import { NO_EMAIL_EDITS } from "../email-edits";
import { StarterButtons } from "./gallery";
import { type Starter, starterText } from "./starters";

export default function ExampleList({ workspace }: { workspace: string }) {
  const start = useWrite(async (starter: Starter) => {
    const [blank, takenIds] = await Promise.all([openDraft(workspace, undefined), fetchJourneyIds(workspace)]);
    const work = { text: starterText(starter, blank.text, takenIds), tests: starter.tests, emails: NO_EMAIL_EDITS };
    const stored = await storeDraft(workspace, blank, work, 0);
    if ("slot" in stored) navigate({ page: "builder", workspace, draft: stored.slot.name });
    void refreshAll();
  }, toApiError);
  return (
    <>
      {start.error && <ErrorBox error={start.error} />}
      <StarterButtons choose={start.run} />
    </>
  );
}
