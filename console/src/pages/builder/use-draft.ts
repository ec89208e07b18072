// The draft that is being edited: its text, tests and emails, their saving, and the version that it is based on.
import { type RefObject, useEffect, useMemo, useState } from "react";
import type { EditorHandle } from "../../components/editor";
import { parseJourney } from "../../document";
import { type OpenedDraft, type DraftContent, isSameContent } from "./drafts";
import { useAutosave } from "./use-autosave";
import { useEmailEdits } from "./use-email-edits";
import { updateRoute } from "./use-selection";
import { useJourneyText } from "./use-source";

export function useDraft(
  workspace: string,
  session: string,
  opened: OpenedDraft,
  editor: RefObject<EditorHandle | null>,
) {
  const source = useJourneyText(opened.text);
  const { text } = source;
  const [tests, setTests] = useState(opened.tests);
  const emails = useEmailEdits(opened.emails, source.value, editor);
  const work = useMemo<DraftContent>(() => ({ text, tests, emails: emails.edits }), [text, tests, emails.edits]);
  const autosave = useAutosave(workspace, session, opened, work);
  const { base, name } = autosave;
  const isNew = base.version === 0;
  useEffect(() => {
    if (isNew) updateRoute({ draft: name });
  }, [isNew, name]);
  const publishedStages = useMemo(() => {
    const reading = parseJourney(base.version === 0 ? "" : base.work.text);
    return "journey" in reading ? reading.journey.stages.map((stage) => stage.name) : [];
  }, [base]);
  return {
    source,
    work,
    setTests,
    emails,
    autosave,
    isNew,
    isChanged: isNew || !isSameContent(work, base.work),
    publishedStages,
  };
}
