// Saves, duplicates, lists and deletes the drafts of broadcasts.
import { useState } from "react";
import { call, callWrite, refreshAll, toApiError, useRead } from "../../api";
import { useAudienceTitles } from "../../api/audiences/audience-list";
import { Audiences, type BroadcastDraft } from "../../api/audiences/audiences";
import {
  announce,
  Button,
  type Column,
  ConfirmDialog,
  ErrorBox,
  MutedText,
  Panel,
  Table,
  Time,
  useActorFields,
  useWrite,
} from "../../components";
import { OperationError, clientSideError } from "../../format/api-error";
import { broadcastTitleOf, useBroadcastTitles } from "../../api/audiences/broadcast-titles";
import { type BroadcastStep, Link, navigate } from "../../routing";
import { type BroadcastChoices, completeChoices } from "./choices";
import { freeName, nameFromTitle, suggestTitle, titleToStore } from "./names";
import { TitleField } from "./rename";
import { summariseRecipients } from "./status";
import { type BroadcastComposerState, storeEdits } from "./use-composition";

export const useDrafts = (workspace: string) => useRead(Audiences.method.listBroadcastDrafts, { workspace });

/** The workspace's broadcasts, and everything that has a name, once both are known. */
export function useExistingBroadcasts(workspace: string) {
  const sent = useRead(Audiences.method.listBroadcasts, { workspace }, { every: 30_000 });
  const saved = useDrafts(workspace);
  const broadcasts = sent.data?.broadcasts ?? (sent.error && []);
  const drafts = saved.data?.drafts ?? (saved.error && []);
  return broadcasts && drafts && { broadcasts, named: [...broadcasts, ...drafts] };
}

function draftConflict(current: BroadcastDraft | undefined, revision: bigint) {
  if (!current) return clientSideError("This draft has been sent or deleted", "Nothing more was sent.");
  if (revision === 0n)
    return clientSideError("A draft already has this name", "Nothing was sent. Choose another name.");
  return clientSideError(
    `${current.actor} has changed this draft`,
    "Nothing was sent. Save or discard any changes of your own, and review it again.",
  );
}

/** Rejects with `OperationError` if sending would replace a draft that the user has not seen. */
export async function requireDraftRevision(workspace: string, name: string, revision: bigint) {
  const { drafts } = await call(Audiences.method.listBroadcastDrafts, { workspace, name }).catch((error: unknown) =>
    Promise.reject(new OperationError(toApiError(error))),
  );
  if ((drafts[0]?.revision ?? 0n) === revision) return;

  const conflict = draftConflict(drafts[0], revision);
  // Refreshing may replace the review, together with its error.
  announce(`${conflict.title}, so nothing was sent`);
  void refreshAll();
  throw new OperationError(conflict);
}

interface NewDraftDialogProps {
  workspace: string;
  title: string;
  suggestion: string;
  content: BroadcastChoices;
  onSaved: (name: string) => void;
  close: () => void;
}

function NewDraftDialog({ workspace, title, suggestion, content, onSaved, close }: NewDraftDialogProps) {
  const [words, setWords] = useState(suggestion);
  const who = useActorFields({ why: false });
  const existing = useExistingBroadcasts(workspace);
  const submit = async () => {
    const titled = { ...content, title: titleToStore(words) };
    const name = freeName(nameFromTitle(words), existing?.named ?? []);
    const request = { workspace, name, content: titled, expectedRevision: 0n, actor: who.actor() };
    const { saved } = await callWrite(Audiences.method.putBroadcastDraft, request);
    if (!saved) {
      await refreshAll();
      throw new OperationError(clientSideError("A similar draft was saved just now", "Save again to keep both."));
    }
    storeEdits({ workspace, draft: name }, undefined);
    onSaved(name);
    void refreshAll();
  };
  return (
    <ConfirmDialog
      title={title}
      verb="Save draft"
      ready={existing !== undefined && words.trim() !== ""}
      needs={who.needs}
      close={close}
      act={submit}
      done="Draft saved"
    >
      <TitleField value={words} set={setWords} />
      {who.fields}
    </ConfirmDialog>
  );
}

interface DraftProps {
  workspace: string;
  name: string;
}

export function DuplicateButton({ workspace, name, content }: DraftProps & { content: BroadcastChoices }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button needs="journeys.draft" onClick={() => setOpen(true)}>
        Duplicate…
      </Button>
      {isOpen && (
        <NewDraftDialog
          workspace={workspace}
          title={`Duplicate “${broadcastTitleOf({ name, content })}”`}
          suggestion={`Copy of ${broadcastTitleOf({ name, content })}`}
          content={completeChoices({ ...content, at: "", sendUntil: "" })}
          onSaved={(draft) => navigate({ page: "new-broadcast", draft, step: "message" })}
          close={() => setOpen(false)}
        />
      )}
    </>
  );
}

function DeleteDraftDialog({ workspace, name, close }: DraftProps & { close: () => void }) {
  const who = useActorFields({ why: false });
  const broadcastTitle = useBroadcastTitles(workspace);
  const submit = async () => {
    await callWrite(Audiences.method.deleteBroadcastDraft, { workspace, name, actor: who.actor() });
    storeEdits({ workspace, draft: name }, undefined);
    navigate({ page: "broadcasts" }, true);
    void refreshAll();
  };
  return (
    <ConfirmDialog
      danger
      title={`Delete “${broadcastTitle(name)}”`}
      verb="Delete draft"
      needs={who.needs}
      close={close}
      act={submit}
      done="Draft deleted"
    >
      <p>The draft and any email written in it are deleted. This cannot be undone.</p>
      {who.fields}
    </ConfirmDialog>
  );
}

/** The button that turns a new broadcast into a draft. */
export function SaveAsDraftButton(props: {
  workspace: string;
  step: BroadcastStep;
  composition: BroadcastComposerState;
}) {
  const { workspace, step, composition } = props;
  const { content } = composition;
  const [isOpen, setOpen] = useState(false);
  const openDraft = (draft: string) => {
    composition.discardEdits();
    navigate({ page: "new-broadcast", draft, step }, true);
  };
  return (
    <>
      <Button needs="journeys.draft" onClick={() => setOpen(true)}>
        Save as draft…
      </Button>
      {isOpen && (
        <NewDraftDialog
          workspace={workspace}
          title="Save as draft"
          suggestion={content.title || suggestTitle(content)}
          content={content}
          onSaved={openDraft}
          close={() => setOpen(false)}
        />
      )}
    </>
  );
}

/** The buttons of a saved draft. */
export function DraftActions({ workspace, name, composition }: DraftProps & { composition: BroadcastComposerState }) {
  const { content, revision, isSaved, rebase, discardEdits } = composition;
  const [dialog, setDialog] = useState<"delete">();
  const who = useActorFields({ why: false });

  const put = async (expectedRevision: bigint | undefined) => {
    const request = { workspace, name, content, expectedRevision, actor: who.actor() };
    const result = await callWrite(Audiences.method.putBroadcastDraft, request);
    await refreshAll();
    if (result.saved && result.draft) rebase(result.draft);
    return result;
  };
  const save = useWrite(async () => {
    const result = await put(revision);
    if (result.saved) announce("Draft saved");
    return result;
  });
  const conflict = save.data?.saved === false ? save.data : undefined;
  const close = () => setDialog(undefined);

  return (
    <>
      <MutedText>{isSaved ? "Saved" : "Unsaved changes"}</MutedText>
      {!isSaved && (
        <Button look="quiet" onClick={discardEdits}>
          Discard changes
        </Button>
      )}
      <Button needs="journeys.draft" disabled={save.busy} onClick={() => save.run()}>
        Save draft
      </Button>
      <DuplicateButton workspace={workspace} name={name} content={content} />
      <Button needs="journeys.draft" onClick={() => setDialog("delete")}>
        Delete…
      </Button>
      {save.error && <ErrorBox error={save.error} />}
      {dialog === "delete" && <DeleteDraftDialog workspace={workspace} name={name} close={close} />}
      {conflict && (
        <ConfirmDialog
          danger
          title={conflict.draft ? `${conflict.draft.actor} has changed this draft` : "This draft has been deleted"}
          verb="Save mine anyway"
          close={save.reset}
          act={async () => void (await put(undefined))}
          done="Draft saved"
        >
          <p>Your changes have not been saved. You can also cancel, and then duplicate or discard them.</p>
        </ConfirmDialog>
      )}
    </>
  );
}

export function DraftsPanel({ workspace, drafts }: { workspace: string; drafts: BroadcastDraft[] }) {
  const audienceTitle = useAudienceTitles(workspace);
  const broadcastTitle = useBroadcastTitles(workspace);
  const columns: Column<BroadcastDraft>[] = [
    {
      key: "name",
      title: "Draft",
      main: true,
      render: (draft) => (
        <Link to={{ page: "new-broadcast", draft: draft.name, step: "message" }}>{broadcastTitleOf(draft)}</Link>
      ),
    },
    {
      key: "audience",
      title: "Audience",
      render: ({ content }) => (content && summariseRecipients(content, audienceTitle, broadcastTitle)) || "–",
    },
    { key: "saved", title: "Saved", render: ({ savedAt }) => <Time at={savedAt} /> },
    { key: "actor", title: "By", render: ({ actor }) => actor },
  ];
  return (
    <Panel title="Drafts" flush>
      <Table caption="Drafts" columns={columns} rows={drafts} keyOf={({ name }) => name} />
    </Panel>
  );
}
