// A draft's edits to the templates that it sends, and their place in the undo history of its text.
import type { JourneyEmail } from "../../api";

export interface EmailEdit {
  text: string;
  /** The template's revision when it was first edited. It is a string so that it can be stored as JSON. */
  baseRevision: string;
}

/** By template. */
export type EmailEdits = Readonly<Record<string, EmailEdit>>;

export const NO_EMAIL_EDITS: EmailEdits = {};

export const editedText = (edits: EmailEdits, template: string) =>
  Object.hasOwn(edits, template) ? edits[template]?.text : undefined;

export const editedTexts = (edits: EmailEdits) =>
  Object.fromEntries(Object.entries(edits).map(([template, { text }]) => [template, text]));

export const isSameEdits = (a: EmailEdits, b: EmailEdits) =>
  Object.keys({ ...a, ...b }).every((template) => editedText(a, template) === editedText(b, template));

export const editsToRequest = (edits: EmailEdits) => ({
  emails: Object.entries(edits).map(([template, { text, baseRevision }]) => ({
    template,
    text,
    baseRevision: BigInt(baseRevision),
  })),
});

export const editsFromResponse = (edited: { emails: readonly JourneyEmail[] } | undefined): EmailEdits =>
  Object.fromEntries(
    (edited?.emails ?? []).map(({ template, text, baseRevision }) => [
      template,
      { text, baseRevision: String(baseRevision) },
    ]),
  );

/** An email that is edited back to its saved text is no longer an edit. */
export function withEmailText(
  edits: EmailEdits,
  template: string,
  text: string,
  saved: { text: string; revision: bigint } | undefined,
): EmailEdits {
  const { [template]: earlier, ...others } = edits;
  if (text === saved?.text) return others;
  return { ...others, [template]: { text, baseRevision: earlier?.baseRevision ?? String(saved?.revision ?? 0) } };
}

/** A state of the whole draft. */
export interface DraftSnapshot {
  text: string;
  emails: EmailEdits;
}

/** An edit to an email. It also changes the journey's text if the email needs other fields. */
interface UndoStep {
  before: DraftSnapshot;
  after: DraftSnapshot;
}

/** The code editor has the text's own history. A step here is next in line when the text is as that step left it. */
export interface EmailHistory {
  emails: EmailEdits;
  past: readonly UndoStep[];
  future: readonly UndoStep[];
}

export const startEmailHistory = (emails: EmailEdits): EmailHistory => ({ emails, past: [], future: [] });

/** `join` continues the previous step, if the text has stayed the same since. */
export function recordEmailEdit(history: EmailHistory, textBefore: string, after: DraftSnapshot, join: boolean) {
  const last = history.past.at(-1);
  const continues = join && last?.after.text === textBefore && textBefore === after.text;
  const before = continues ? last.before : { text: textBefore, emails: history.emails };
  const earlier = continues ? history.past.slice(0, -1) : history.past;
  return { emails: after.emails, past: [...earlier, { before, after }], future: [] };
}

export interface HistoryMove {
  history: EmailHistory;
  /** Whether the code editor must take a step too. */
  movesText: boolean;
}

export function undoEdit(history: EmailHistory, text: string): HistoryMove {
  const step = history.past.at(-1);
  if (step?.after.text !== text) return { history, movesText: true };
  return {
    history: { emails: step.before.emails, past: history.past.slice(0, -1), future: [step, ...history.future] },
    movesText: step.before.text !== text,
  };
}

export function redoEdit(history: EmailHistory, text: string): HistoryMove {
  const [step, ...future] = history.future;
  if (step?.before.text !== text) return { history, movesText: true };
  return {
    history: { emails: step.after.emails, past: [...history.past, step], future },
    movesText: step.after.text !== text,
  };
}
