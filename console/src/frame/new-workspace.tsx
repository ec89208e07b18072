import { useState } from "react";
import { callWrite, refreshAll } from "../api";
import { Workspaces } from "../api/workspaces/workspaces";
import { Checkbox, ConfirmDialog, TextField } from "../components";
import { RecordingCheckbox } from "../components/recording-check";
import { bindInput } from "../components/submit";
import { TimeZoneField } from "../components/time-zone-field";
import { currentUserName } from "../format/me";
import { zoneName } from "../format/times";

const WORKSPACE_NAME_PATTERN = /^[a-z][a-z0-9_-]{0,63}$/;

const suggestName = (title: string) =>
  title
    .normalize("NFKD")
    .toLowerCase()
    .replaceAll(/\p{M}/gu, "")
    .replaceAll(/[^a-z0-9]+/g, "-")
    .replace(/^[^a-z]+/, "")
    .slice(0, 64)
    .replace(/-$/, "");

export default function NewWorkspaceDialog({ close, created }: { close: () => void; created: (name: string) => void }) {
  const [title, setTitle] = useState("");
  const [typed, setTyped] = useState<string>();
  const [timeZone, setTimeZone] = useState(zoneName);
  const [sandbox, setSandbox] = useState(false);
  const [recordEverything, setRecordEverything] = useState(true);
  const name = typed ?? suggestName(title);
  const isValid = WORKSPACE_NAME_PATTERN.test(name);
  const create = async () => {
    await callWrite(Workspaces.method.create, {
      workspace: name,
      settings: { title, timeZone, sandbox, recordEverything },
      actor: currentUserName(),
    });
    await refreshAll();
    created(name);
  };
  return (
    <ConfirmDialog
      title="New workspace"
      verb="Create workspace"
      done="Workspace created"
      ready={isValid}
      needs={name === "" && title !== "" ? ["a name in Latin letters"] : []}
      close={close}
      act={create}
    >
      <TextField label="Title" data-first {...bindInput(title, setTitle)} />
      <TextField
        label="Name"
        code
        hint="Used in URLs and the API. It can’t be changed or reused."
        error={name && !isValid ? "Start with a lower-case letter, then use letters, digits, - and _." : undefined}
        {...bindInput(name, setTyped)}
      />
      <TimeZoneField {...bindInput(timeZone, setTimeZone)} />
      <RecordingCheckbox checked={recordEverything} set={setRecordEverything} />
      <Checkbox
        label="Sandbox"
        hint="Emails, webhooks and worker calls are captured instead of sent. This can’t be changed later."
        checked={sandbox}
        onChange={({ target }) => setSandbox(target.checked)}
      />
    </ConfirmDialog>
  );
}
