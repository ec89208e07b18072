// The edited emails of the open draft, which share one undo history with its text.
import { type RefObject, createContext, useMemo, useState } from "react";
import type { EditorHandle } from "../../components/editor";
import type { Value } from "../../document";
import { parseTemplate } from "../../email/draft";
import {
  type EmailEdits,
  type HistoryMove,
  NO_EMAIL_EDITS,
  recordEmailEdit,
  redoEdit,
  startEmailHistory,
  undoEdit,
} from "./email-edits";
import { listSentTemplates } from "./signal-data/use-signal-data";

export interface DraftEmails {
  /** The edits to the templates that the draft sends. */
  edits: EmailEdits;
  /** Replaces the edits. `editText` makes the change to the journey's text that belongs to the same undo step. */
  change: (edits: (now: EmailEdits) => EmailEdits, editText: () => void, join?: boolean) => void;
  /** The journey's text. */
  currentText: () => string;
}

export const DraftEmailsContext = createContext<DraftEmails>({
  edits: NO_EMAIL_EDITS,
  change: () => undefined,
  currentText: () => "",
});

export function useEmailEdits(opened: EmailEdits, journey: Value, editor: RefObject<EditorHandle | null>) {
  const [history, setHistory] = useState(() => startEmailHistory(opened));
  const currentText = () => editor.current?.text() ?? "";

  // The history keeps the edits of a deleted step, which may be put back.
  const sent = journey === null ? undefined : listSentTemplates(journey).join("\n");
  const edits = useMemo(() => {
    // A draft that was opened with a syntax error may send any of them.
    if (sent === undefined) return history.emails;
    const names = new Set(sent.split("\n"));
    // The copy of a template brings its language variants, such as `hello_b.de`.
    const isSent = (template: string) => names.has(template) || names.has(template.split(".")[0] ?? "");
    return Object.fromEntries(Object.entries(history.emails).filter(([template]) => isSent(template)));
  }, [history.emails, sent]);

  const subjects = useMemo(
    () => new Map(Object.entries(edits).map(([template, { text }]) => [template, parseTemplate(text).subject ?? ""])),
    [edits],
  );

  const change: DraftEmails["change"] = (next, editText, join = false) => {
    const before = currentText();
    editText();
    const text = currentText();
    setHistory((now) => recordEmailEdit(now, before, { text, emails: next(now.emails) }, join));
  };
  const move = ({ history: next, movesText }: HistoryMove, direction: "undo" | "redo") => {
    setHistory(next);
    if (movesText) editor.current?.[direction]();
  };
  return {
    edits,
    subjects,
    change,
    currentText,
    canUndo: history.past.length > 0,
    canRedo: history.future.length > 0,
    undo: () => move(undoEdit(history, currentText()), "undo"),
    redo: () => move(redoEdit(history, currentText()), "redo"),
    /** Starts again once the edits have been published. */
    clear: () => setHistory(startEmailHistory(NO_EMAIL_EDITS)),
  };
}
