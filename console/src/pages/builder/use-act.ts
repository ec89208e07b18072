// Applies a user's edit to the text, then updates the tests and the selection, and announces the change.
import { type Dispatch, type RefObject, type SetStateAction, useCallback } from "react";
import { announce } from "../../components";
import type { EditorHandle } from "../../components/editor";
import type { Edit, EditQuestion } from "./edits";
import { withDerivedParts } from "./derived";
import type { SignalDataContext } from "./signal-data/sync";
import { withStageRenamed } from "./trial";
import type { useSelection } from "./use-selection";

export function useApplyEdit(
  editor: RefObject<EditorHandle | null>,
  { select, show, reveal }: ReturnType<typeof useSelection>,
  setTests: Dispatch<SetStateAction<string>>,
  publishedStages: readonly string[],
  setQuestion: (question: EditQuestion | undefined) => void,
  signalData: SignalDataContext,
) {
  return useCallback(
    (edit: Edit, join = false) => {
      const gesture = withDerivedParts(edit, publishedStages, signalData)(editor.current?.text() ?? "");
      const { changes, renamed, notice } = gesture;
      setQuestion(gesture.question);
      editor.current?.change(changes, join);
      if (renamed) setTests((now) => withStageRenamed(now, renamed.from, renamed.to));
      if (gesture.show) show(gesture.show);
      else if (gesture.reveal) reveal(gesture.reveal);
      else if (gesture.chosen !== undefined) select(gesture.chosen ?? undefined);
      if (notice !== undefined && changes.length > 0) announce(notice);
    },
    [editor, select, show, reveal, setTests, publishedStages, setQuestion, signalData],
  );
}
