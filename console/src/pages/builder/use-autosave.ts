// Saves the draft a second after each change, and when the builder is left.
import { useCallback, useEffect, useRef, useState } from "react";
import { type Draft, Journeys, call, refreshAll, toApiError, useApiQuery } from "../../api";
import {
  type OpenedDraft,
  type DraftSlot,
  type DraftContent,
  contentOf,
  deleteDraft,
  deleteLocalDraft,
  isSameContent,
  saveLocalDraft,
  storeDraft,
} from "./drafts";

export type SaveState =
  /** There are no changes to the version. */
  | { is: "unchanged"; revision: bigint }
  | { is: "saved"; at: number; revision: bigint }
  /** Saved in this browser only; `why` says why the server does not have it. */
  | { is: "local"; at: number; why?: string }
  | { is: "lost" }
  /** Somebody else changed the draft, or deleted it if `theirs` is undefined. */
  | { is: "conflict"; theirs: Draft | undefined };

export interface Autosave {
  state: SaveState;
  /** There are changes that the server does not have yet. */
  pending: boolean;
  /** The ID under which the draft is stored. */
  name: string | undefined;
  /** The version the draft is based on; 0 for an unpublished journey. */
  base: { version: number; work: DraftContent };
  /** Somebody else saved a newer draft, and there are no unsaved changes here. */
  newer: Draft | undefined;
  save: () => void;
  /** Resolves a conflict in favour of this draft. */
  overwrite: (theirs: Draft | undefined) => void;
  /** Forgets unsaved changes, before the builder is reloaded. */
  abandon: () => void;
  /** Deletes the draft. Returns false if somebody else has changed it. */
  discard: () => Promise<boolean>;
  /** Deletes the draft once it has been published. */
  published: (version: number, work: DraftContent) => Promise<void>;
}

const SAVE_DELAY_MS = 1_000;
/** The longest delay before a save while the user keeps editing, in milliseconds. */
const MAX_SAVE_DELAY_MS = 5_000;
const RETRY_DELAY_MS = 10_000;

export function useAutosave(workspace: string, session: string, opened: OpenedDraft, work: DraftContent): Autosave {
  const [state, setState] = useState<SaveState>(
    opened.at === 0
      ? { is: "unchanged", revision: 0n }
      : opened.local
        ? { is: "local", at: opened.at }
        : { is: "saved", at: opened.at, revision: opened.revision },
  );
  const [name, setName] = useState(opened.name);
  const [confirmed, setConfirmed] = useState<DraftContent>(opened);
  const [base, setBase] = useState({ version: opened.base, work: opened.before });
  // Kept in a ref, because a save can finish after later renders, or after the builder has unmounted.
  const live = useRef({
    base,
    work,
    slot: { name: opened.name, revision: opened.revision } as DraftSlot,
    /** What the server has; undefined if it has no draft. */
    stored: (opened.at === 0 || opened.local ? undefined : opened) as DraftContent | undefined,
    /** When the oldest unsaved change was made. */
    changedAt: undefined as number | undefined,
    abandoned: false,
    queue: Promise.resolve(),
  });

  const backUp = useCallback(() => {
    const { work, slot, base } = live.current;
    return saveLocalDraft(workspace, { ...work, ...slot, base: base.version, before: base.work, at: Date.now() });
  }, [workspace]);

  const save = useCallback((): Promise<void> => {
    const now = live.current;
    now.changedAt = undefined;
    const backedUp = !now.abandoned && backUp();
    const send = async () => {
      if (now.abandoned) return;
      const { work, slot, base } = now;
      const unchanged = isSameContent(work, base.work);
      const at = Date.now();
      try {
        const result = await (unchanged
          ? deleteDraft(workspace, slot)
          : storeDraft(workspace, slot, work, base.version));
        if ("conflict" in result) {
          setState({ is: "conflict", theirs: result.conflict });
          return;
        }
        now.slot = unchanged && base.version === 0 ? { name: undefined, revision: 0n } : result.slot;
        now.stored = unchanged ? undefined : work;
        deleteLocalDraft(workspace, slot.name);
        if (!isSameContent(now.work, work)) backUp();
        setName(now.slot.name);
        setConfirmed(work);
        // A deleted draft may still be in a cached response, so its last revision is remembered.
        setState(
          unchanged ? { is: "unchanged", revision: slot.revision } : { is: "saved", at, revision: now.slot.revision },
        );
        if (now.slot.name !== slot.name) void refreshAll();
      } catch (error) {
        setState(backedUp ? { is: "local", at, why: toApiError(error).title } : { is: "lost" });
      }
    };
    now.queue = now.queue.then(send);
    return now.queue;
  }, [workspace, backUp]);

  useEffect(() => {
    const now = live.current;
    now.work = work;
    if (state.is === "conflict" || isSameContent(work, now.stored ?? now.base.work)) return undefined;
    const failed = state.is === "lost" || (state.is === "local" && state.why !== undefined);
    now.changedAt ??= Date.now();
    const pause = Math.min(SAVE_DELAY_MS, now.changedAt + MAX_SAVE_DELAY_MS - Date.now());
    const timer = setTimeout(() => void save(), failed ? RETRY_DELAY_MS : pause);
    return () => clearTimeout(timer);
  }, [work, save, state]);

  useEffect(() => {
    const now = live.current;
    const hasUnsavedChanges = () => !now.abandoned && !isSameContent(now.work, now.stored ?? now.base.work);
    const backUpIfUnsaved = () => void (hasUnsavedChanges() && backUp());
    window.addEventListener("pagehide", backUpIfUnsaved);
    return () => {
      window.removeEventListener("pagehide", backUpIfUnsaved);
      if (hasUnsavedChanges()) void save().then(refreshAll);
    };
  }, [backUp, save]);

  const onServer = useApiQuery(
    ["draft on server", session, name],
    (signal) => call(Journeys.method.getDraft, { workspace, journey: name ?? "" }, signal),
    { when: name !== undefined && state.is !== "conflict" },
  ).data?.draft;
  const settled = state.is === "saved" || state.is === "unchanged";

  const abandon = () => {
    live.current.abandoned = true;
    deleteLocalDraft(workspace, live.current.slot.name);
  };
  return {
    state,
    pending: !isSameContent(work, confirmed),
    name,
    base,
    newer:
      settled && onServer && onServer.revision > state.revision && !isSameContent(contentOf(onServer), work)
        ? onServer
        : undefined,
    save: () => void save(),
    overwrite: (theirs) => {
      live.current.slot = { ...live.current.slot, revision: theirs?.revision ?? 0n };
      void save();
    },
    abandon,
    discard: async () => {
      await live.current.queue;
      const result = await deleteDraft(workspace, live.current.slot);
      if ("conflict" in result) setState({ is: "conflict", theirs: result.conflict });
      else abandon();
      return "slot" in result;
    },
    published: async (version, published) => {
      live.current.base = { version, work: published };
      live.current.work = published;
      await save();
      setBase({ version, work: published });
    },
  };
}
