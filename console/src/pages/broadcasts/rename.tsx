// The field for a broadcast's title, and the dialog that changes it.
import { useState } from "react";
import { callWrite, refreshAll } from "../../api";
import { Audiences } from "../../api/audiences/audiences";
import { Button, ConfirmDialog, TextField, useActorFields } from "../../components";
import { MAX_TITLE_LENGTH, storesTitles } from "./names";

export const TitleField = ({ value, set }: { value: string; set: (title: string) => void }) => (
  <TextField
    data-first
    label="Title"
    hint="For your lists and reports. Recipients don’t see it."
    maxLength={MAX_TITLE_LENGTH}
    value={value}
    onChange={({ target }) => set(target.value)}
  />
);

interface RenameProps {
  workspace: string;
  name: string;
  title: string;
}

function RenameDialog({ workspace, name, title: old, close }: RenameProps & { close: () => void }) {
  const [title, setTitle] = useState(old);
  const who = useActorFields({ why: false });
  const submit = async () => {
    await callWrite(Audiences.method.renameBroadcast, { workspace, name, title: title.trim(), actor: who.actor() });
    await refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Rename “${old}”`}
      verb="Rename broadcast"
      needs={[...(title.trim() === "" ? ["a title"] : []), ...who.needs]}
      close={close}
      act={submit}
      done="Broadcast renamed"
    >
      <TitleField value={title} set={setTitle} />
      {who.fields}
    </ConfirmDialog>
  );
}

export function RenameButton(props: RenameProps) {
  const [isOpen, setOpen] = useState(false);
  if (!storesTitles()) return null;
  return (
    <>
      <Button needs="journeys.draft" onClick={() => setOpen(true)}>
        Rename…
      </Button>
      {isOpen && <RenameDialog {...props} close={() => setOpen(false)} />}
    </>
  );
}
