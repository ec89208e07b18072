// The text being edited, saved as the definition's shared draft shortly after each change.
import { useEffect, useState, useSyncExternalStore } from "react";
import { callWrite } from "../../../api/core/client";
import { type DefinitionDraft, Paths } from "../../../api/generated/sojourn/v1/paths_pb";
import { type ApiError, OperationError, clientSideError } from "../../../format/api-error";
import { currentUserName } from "../../../format/me";

const SAVE_DELAY_MS = 800;

export interface InitialDraft {
  workspace: string;
  name: string;
  /** The live text or, for a new definition, the starter. A draft that equals it is deleted. */
  base: string;
  draft: DefinitionDraft | undefined;
  maySave: boolean;
}

interface DraftState {
  text: string;
  base: string;
  /** The text that the server has, as a draft or as the base. */
  saved: string;
  /** Someone else saved or deleted the draft first. */
  conflict?: { theirs: DefinitionDraft | undefined };
  error?: ApiError;
  /** Counts the times that the text was replaced rather than edited. */
  generation: number;
}

export class DraftAutosaver {
  state: DraftState;
  private revision: bigint;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private saving = Promise.resolve();
  private readonly listeners = new Set<() => void>();

  constructor(private readonly start: InitialDraft) {
    const text = start.draft?.text ?? start.base;
    this.state = { text, base: start.base, saved: text, generation: 0 };
    this.revision = start.draft?.revision ?? 0n;
  }

  subscribe = (listener: () => void) => {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  };

  private update(next: Partial<DraftState>) {
    this.state = { ...this.state, ...next };
    for (const listener of this.listeners) listener();
  }

  edit(text: string) {
    this.update({ text });
    clearTimeout(this.timer);
    this.timer = setTimeout(() => void this.save(), SAVE_DELAY_MS);
  }

  /** Saves one after another, because each save needs the revision of the one before. */
  save(force = false): Promise<void> {
    clearTimeout(this.timer);
    this.saving = this.saving.then(() => this.send(force));
    return this.saving;
  }

  private async send(force: boolean) {
    const { workspace, name, maySave } = this.start;
    const { text, base, saved, conflict } = this.state;
    if (!maySave || conflict || (text === saved && !force)) return;
    const sent = text === base ? "" : text;
    try {
      const request = { workspace, name, text: sent, expectedRevision: this.revision, actor: currentUserName() };
      const { saved: isSaved, draft } = await callWrite(Paths.method.putDefinitionDraft, request);
      // After a save whose outcome was unknown, the other draft may be our own.
      if (isSaved || draft?.text === sent) {
        this.revision = draft?.revision ?? 0n;
        this.update({ saved: text, error: undefined });
      } else {
        this.update({ conflict: { theirs: draft }, error: undefined });
      }
    } catch (thrown) {
      if (!(thrown instanceof OperationError)) throw thrown;
      this.update({ error: thrown.apiError });
    }
  }

  /** Settles a conflict by overwriting the other draft, or by taking it. */
  resolve(keep: "mine" | "theirs") {
    const { conflict, base, generation } = this.state;
    this.revision = conflict?.theirs?.revision ?? 0n;
    const saved = conflict?.theirs?.text ?? base;
    this.update({ conflict: undefined, saved, ...(keep === "theirs" && { text: saved, generation: generation + 1 }) });
    void this.save();
  }

  /** Rejects with `OperationError` if the server still has a draft. */
  async discard(): Promise<void> {
    this.update({ text: this.state.base, generation: this.state.generation + 1 });
    await this.save();

    const { saved, base, conflict, error } = this.state;
    if (saved === base) return;
    const why = conflict ? "Someone else has just changed it." : "You don’t have permission to change it.";
    throw new OperationError(error ?? clientSideError("The draft was not discarded", why));
  }

  /** Records that this text is live, which makes a draft of it unnecessary. */
  markPublished(text: string): Promise<void> {
    this.update({ base: text });
    return this.save(true);
  }
}

export function useDraft(start: InitialDraft): [DraftState, DraftAutosaver] {
  const [draft] = useState(() => new DraftAutosaver(start));
  const state = useSyncExternalStore(draft.subscribe, () => draft.state);
  const isUnsaved = start.maySave && state.text !== state.saved;
  useEffect(() => () => void draft.save(), [draft]);
  useEffect(() => {
    if (!isUnsaved) return undefined;
    const warn = (event: BeforeUnloadEvent) => event.preventDefault();
    window.addEventListener("beforeunload", warn);
    return () => window.removeEventListener("beforeunload", warn);
  }, [isUnsaved]);
  return [state, draft];
}
