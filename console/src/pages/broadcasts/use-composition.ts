// The broadcast that is being written. Whatever is neither in the address nor in a saved draft is kept in the tab's
// storage, so that reloading or leaving the page loses nothing.
import { useState } from "react";
import type { BroadcastDraft } from "../../api/audiences/audiences";
import { navigate, type WorkspaceRoute } from "../../routing";
import { type BroadcastChoices, completeChoices } from "./choices";

export type NewBroadcastRoute = Extract<WorkspaceRoute, { page: "new-broadcast" }>;
type CompositionId = Pick<NewBroadcastRoute, "workspace" | "draft" | "resendOf">;

interface UnsavedEdits {
  choices: Partial<BroadcastChoices>;
  /** The revision of the draft that they are based on. */
  revision?: string;
}

const storageKey = ({ workspace, draft = "", resendOf = "" }: CompositionId) =>
  `broadcast ${workspace}/${draft}/${resendOf}`;

export function loadEdits(id: CompositionId): UnsavedEdits | undefined {
  try {
    return (JSON.parse(sessionStorage.getItem(storageKey(id)) ?? "null") as UnsavedEdits | null) ?? undefined;
  } catch {
    return undefined;
  }
}

export function storeEdits(id: CompositionId, edits: UnsavedEdits | undefined) {
  try {
    if (edits) sessionStorage.setItem(storageKey(id), JSON.stringify(edits));
    else sessionStorage.removeItem(storageKey(id));
  } catch {
    // Without storage, the edits last as long as the page.
  }
}

export function useBroadcastComposer(place: NewBroadcastRoute, saved: BroadcastDraft | undefined) {
  const [edits, setEdits] = useState(() => loadEdits(place));
  const updateEdits = (next: UnsavedEdits | undefined) => {
    setEdits(next);
    storeEdits(place, next);
  };

  const isDraft = place.draft !== undefined;
  const content = completeChoices({ ...(isDraft ? saved?.content : place), ...edits?.choices });
  const revision = BigInt(edits?.revision ?? saved?.revision ?? 0);
  const isSaved = !!saved && JSON.stringify(content) === JSON.stringify(completeChoices(saved.content));

  /** `step` is the one being shown, which stays open even if the address asked for a later one. */
  const choose = (choices: Partial<BroadcastChoices>, step: NewBroadcastRoute["step"]) => {
    const {
      email = edits?.choices.email,
      perCustomer = content.perCustomer,
      title = content.title,
      excludeBuyersSinceOriginal = content.excludeBuyersSinceOriginal,
      excludeBuyersDays = content.excludeBuyersDays,
      ...others
    } = choices;
    const { subjectTest, sendUntil, ...inAddress } = {
      subjectTest: content.subjectTest,
      sendUntil: content.sendUntil,
      ...others,
    };
    const filters = { resendToNonClickers: content.resendToNonClickers, excludeBuyersSinceOriginal, excludeBuyersDays };
    if (isDraft) updateEdits({ choices: completeChoices({ ...content, ...choices }), revision: String(revision) });
    else updateEdits({ choices: { email, subjectTest, sendUntil, perCustomer, title, ...filters } });
    navigate({ ...place, step, ...(!isDraft && inAddress) }, true);
  };

  /** Continues from a revision that has just been saved, keeping anything that was typed meanwhile. */
  const rebase = (draft: BroadcastDraft) => {
    const latest = loadEdits(place)?.choices;
    const hasMore = isDraft && latest && JSON.stringify(latest) !== JSON.stringify(completeChoices(draft.content));
    updateEdits(hasMore ? { choices: latest, revision: String(draft.revision) } : undefined);
  };

  const hasUnsavedEmail = !isSaved && content.email !== "";

  return { content, revision, isSaved, hasUnsavedEmail, choose, rebase, discardEdits: () => updateEdits(undefined) };
}

export type BroadcastComposerState = ReturnType<typeof useBroadcastComposer>;
