// Loading and storing drafts. The server holds one draft per journey, shared by everybody. Work that has not reached the
// server yet is also kept in this browser, so nothing is lost if the page closes or the server is down.
import { parsePlainValue, textOf, valueAt } from "../../document";
import { isId } from "../../document/ids";
import { currentUserName } from "../../format/me";
import { type Draft, Journeys, call, callWrite } from "../../api";
import { createUnderFreeId, fetchJourneyIds, wasPublished } from "../../api/journeys/journey-ids";
import { zoneForNewJourney } from "../../api/workspaces/workspaces";
import { type EmailEdits, NO_EMAIL_EDITS, editsFromResponse, editsToRequest, isSameEdits } from "./email-edits";
import { hasPurchaseValues } from "../../api/access/session";
import { blankJourney } from "./gestures";

/** A journey, its tests, and the unpublished edits to its emails. */
export interface DraftContent {
  text: string;
  tests: string;
  emails: EmailEdits;
}

export interface OpenedDraft extends DraftContent {
  /** The ID under which the draft is stored. A new journey has none until its first save. */
  name: string | undefined;
  /** The version it is based on; 0 for an unpublished journey. */
  base: number;
  /** The contents of that version. */
  before: DraftContent;
  /** The revision of the draft on the server; 0 if there is none. */
  revision: bigint;
  /** When it was saved, in milliseconds since 1970; 0 if it has no changes. */
  at: number;
  /** It exists only in this browser. */
  local: boolean;
}

export const isSameContent = (a: DraftContent, b: DraftContent) =>
  a.text === b.text && a.tests === b.tests && isSameEdits(a.emails, b.emails);

export const contentOf = ({ text, tests, edited }: Draft): DraftContent => ({
  text,
  tests,
  emails: editsFromResponse(edited),
});

const withoutEdits = (version?: { text?: string; tests?: string }): DraftContent => ({
  text: version?.text ?? "",
  tests: version?.tests ?? "",
  emails: NO_EMAIL_EDITS,
});

const storageKey = (workspace: string, name: string | undefined) => `draft ${workspace}/${name ?? ""}`;

export function loadLocalDraft(workspace: string, name: string | undefined): OpenedDraft | undefined {
  try {
    const draft: unknown = JSON.parse(localStorage.getItem(storageKey(workspace, name)) ?? "null");
    if (typeof draft !== "object" || draft === null) return undefined;
    const { text, tests = "", base, before, revision = "0", at } = draft as Record<keyof OpenedDraft, unknown>;
    if (typeof text !== "string" || typeof tests !== "string" || typeof base !== "number") return undefined;
    if (typeof at !== "number" || typeof revision !== "string" || !/^\d+$/.test(revision)) return undefined;
    const old = (typeof before === "object" && before !== null ? before : {}) as Partial<DraftContent>;
    const { emails = NO_EMAIL_EDITS } = draft as Partial<DraftContent>;
    return { name, text, tests, emails, base, before: withoutEdits(old), revision: BigInt(revision), at, local: true };
  } catch {
    return undefined;
  }
}

/** Returns false if the browser's storage is unavailable. */
export function saveLocalDraft(workspace: string, { name, ...draft }: Omit<OpenedDraft, "local">): boolean {
  try {
    localStorage.setItem(storageKey(workspace, name), JSON.stringify({ ...draft, revision: String(draft.revision) }));
    return true;
  } catch {
    return false;
  }
}

export function deleteLocalDraft(workspace: string, name: string | undefined) {
  try {
    localStorage.removeItem(storageKey(workspace, name));
  } catch {
    // Storage is unavailable, so there is nothing to drop.
  }
}

/** Opens a journey's draft, or else its live version. Without a name, opens a blank journey. */
export async function openDraft(
  workspace: string,
  name: string | undefined,
  signal?: AbortSignal,
): Promise<OpenedDraft> {
  const uneditedDraft = (work: DraftContent, base: number) => ({
    ...work,
    name,
    base,
    before: work,
    revision: 0n,
    at: 0,
    local: false,
  });
  // If the server is down, the ID is checked again when the draft is saved.
  if (name === undefined) {
    const [taken, zone] = await Promise.all([fetchJourneyIds(workspace).catch(() => []), zoneForNewJourney(workspace)]);
    return uneditedDraft(withoutEdits({ text: blankJourney(taken, zone, hasPurchaseValues()) }), 0);
  }

  const get = (version?: number) => call(Journeys.method.get, { workspace, journey: name, version }, signal);
  const [live, drafts] = await Promise.allSettled([
    get(),
    call(Journeys.method.getDraft, { workspace, journey: name }, signal),
  ]);
  const draft = drafts.status === "fulfilled" ? drafts.value.draft : undefined;
  if (!draft) {
    if (live.status === "rejected") throw live.reason;
    return uneditedDraft(withoutEdits(live.value), live.value.version);
  }
  const { baseVersion: base, revision, savedAt } = draft;
  const isLive = live.status === "fulfilled" && live.value.version === base;
  const version = base === 0 ? undefined : isLive ? live.value : await get(base);
  const before = withoutEdits(version);
  return { ...contentOf(draft), name, base, before, revision, at: Number(savedAt / 1000n), local: false };
}

/** Where a draft is stored on the server. */
export interface DraftSlot {
  name: string | undefined;
  revision: bigint;
}

/** The draft's new slot, or the other person's draft (undefined if they deleted it). */
export type StoreResult = { slot: DraftSlot } | { conflict: Draft | undefined };

export async function deleteDraft(workspace: string, { name, revision }: DraftSlot): Promise<StoreResult> {
  if (name !== undefined && revision > 0n) {
    const request = { workspace, journey: name, expectedRevision: revision, actor: currentUserName() };
    const { deleted, draft } = await callWrite(Journeys.method.deleteDraft, request);
    if (draft && !deleted) return { conflict: draft };
  }
  return { slot: { name, revision: 0n } };
}

/** Saves a draft. An unpublished journey is stored under the ID in its text, and moves when that ID changes. */
export async function storeDraft(
  workspace: string,
  slot: DraftSlot,
  work: DraftContent,
  baseVersion: number,
): Promise<StoreResult> {
  const put = async (name: string, expectedRevision: bigint): Promise<StoreResult> => {
    const content = { text: work.text, tests: work.tests, edited: editsToRequest(work.emails) };
    const request = { workspace, journey: name, ...content, baseVersion, expectedRevision, actor: currentUserName() };
    const { saved, draft } = await callWrite(Journeys.method.putDraft, request);
    // If the server's draft already has this content, an earlier attempt succeeded and its response was lost.
    return draft && (saved || isSameContent(contentOf(draft), work))
      ? { slot: { name, revision: draft.revision } }
      : { conflict: draft };
  };
  const id = textOf(valueAt(parsePlainValue(work.text), ["journey"]));
  if (slot.name === undefined) {
    return createUnderFreeId(workspace, isId(id) ? id : "new_journey", async (name) => {
      const stored = await put(name, 0n);
      return "slot" in stored ? stored : undefined;
    });
  }
  if (baseVersion === 0 && id !== slot.name && isId(id) && !(await wasPublished(workspace, id))) {
    const moved = await put(id, 0n);
    if ("slot" in moved) {
      const old = await deleteDraft(workspace, slot);
      if ("slot" in old) return moved;
      await deleteDraft(workspace, moved.slot);
      return old;
    }
  }
  return put(slot.name, slot.revision);
}
