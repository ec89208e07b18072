// The dialogs that save the current view and delete a saved one.
import { useState } from "react";
import { ConfirmDialog, TextField } from "../components";
import { currentUserName } from "../format/me";
import { formatRelativeTime } from "../format/times";
import { OperationError, clientSideError } from "../format/api-error";
import { callWrite, refreshAll } from "../api";
import { useViews, type View, Views } from "../api/workspaces/views";

export function SaveViewDialog({
  workspace,
  address,
  close,
}: {
  workspace: string;
  address: string;
  close: () => void;
}) {
  const views = useViews(workspace);
  const [name, setName] = useState("");
  const given = name.trim();
  const known = views.find((view) => view.name === given);
  const submit = async () => {
    const request = {
      workspace,
      name: given,
      address,
      expectedRevision: known?.revision ?? 0n,
      actor: currentUserName(),
    };
    const { saved } = await callWrite(Views.method.put, request);
    if (!saved) {
      await refreshAll();
      throw new OperationError(
        clientSideError(
          "Someone else just saved a view with this name",
          "Choose another name, or save again to replace it.",
        ),
      );
    }
    void refreshAll();
  };
  return (
    <ConfirmDialog
      title="Save this view"
      verb={known ? "Replace" : "Save"}
      needs={given === "" ? ["a name"] : []}
      close={close}
      act={submit}
      done="View saved"
    >
      <TextField
        data-first
        label="Name"
        hint={
          known
            ? `${known.actor || "Someone"} saved a view with this name ${formatRelativeTime(known.savedAt)}.`
            : "Appears in the navigation for everyone in this workspace."
        }
        value={name}
        maxLength={100}
        onChange={({ target }) => setName(target.value)}
      />
    </ConfirmDialog>
  );
}

export function SavedViewDialog({ workspace, view, close }: { workspace: string; view: View; close: () => void }) {
  return (
    <ConfirmDialog
      title={view.name}
      verb="Delete view"
      danger
      close={close}
      act={async () => {
        await callWrite(Views.method.delete, { workspace, name: view.name, actor: currentUserName() });
        void refreshAll();
      }}
      done="View deleted"
    >
      <p>
        {view.actor || "Someone"} saved this page {formatRelativeTime(view.savedAt)}. Deleting the view doesn't affect
        any data.
      </p>
    </ConfirmDialog>
  );
}
