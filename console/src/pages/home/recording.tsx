// Offers to record every signal in a workspace that was not created in the console, such as the default one.
import { useState } from "react";
import { callWrite, refreshAll } from "../../api";
import { useSession } from "../../api/access/session";
import { useWorkspace, Workspaces } from "../../api/workspaces/workspaces";
import { Button, ErrorBox, MutedText, useWrite } from "../../components";
import { RecordingCheckbox } from "../../components/recording-check";
import { currentUserName } from "../../format/me";
import style from "./home.module.css";

export function RecordingOffer({ workspace }: { workspace: string }) {
  const mayWrite = useSession().can("workspace.write", workspace);
  const isOff = useWorkspace(workspace).data?.workspace?.recordEverything === false;
  const [recordEverything, setRecordEverything] = useState(true);
  const { submit, busy, done, error } = useWrite(async () => {
    await callWrite(Workspaces.method.update, { workspace, settings: { recordEverything }, actor: currentUserName() });
    await refreshAll();
  });
  if (done) {
    return (
      <p className={style.later} role="status">
        Saved. You can change which signals are recorded in Settings.
      </p>
    );
  }
  if (!mayWrite || !isOff) return null;
  return (
    <form className={style.recording} onSubmit={submit}>
      <RecordingCheckbox checked={recordEverything} set={setRecordEverything} />
      {error && <ErrorBox error={error} />}
      <div>
        <Button type="submit" disabled={busy}>
          Confirm
        </Button>{" "}
        <MutedText>Off until you confirm.</MutedText>
      </div>
    </form>
  );
}
