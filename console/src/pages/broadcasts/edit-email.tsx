// Corrects the own email of a broadcast that has not ended.
import { useState } from "react";
import { callWrite, refreshAll } from "../../api";
import { Audiences } from "../../api/audiences/audiences";
import { announce, Button, ErrorBox, Icon, MutedText, useActorFields, useWrite } from "../../components";
import { EmailEditor } from "../../email";
import { EditorWindow } from "../../email/editor-window";
import { LeaveGuard, UnsavedChangesDialog } from "../../email/unsaved-changes";
import { broadcastTitle } from "../../format/states";
import type { BroadcastChoices } from "./choices";

interface EditEmailPageProps {
  workspace: string;
  name: string;
  content: BroadcastChoices;
  close: () => void;
}

export function EditEmailPage({ workspace, name, content, close }: EditEmailPageProps) {
  const [expectedEmail] = useState(content.email);
  const [email, setEmail] = useState(content.email);
  const [isClosing, setClosing] = useState(false);
  const isChanged = email !== expectedEmail;
  const who = useActorFields({ why: false });
  const save = useWrite(async () => {
    await callWrite(Audiences.method.editBroadcast, { workspace, name, email, expectedEmail, actor: who.actor() });
    await refreshAll();
    announce("Email saved");
    close();
  });
  return (
    <EditorWindow
      title={broadcastTitle(name)}
      named={broadcastTitle(name)}
      back={
        <Button look="quiet" onClick={() => (isChanged ? setClosing(true) : close())}>
          <Icon name="back" /> Broadcast
        </Button>
      }
      actions={
        <Button look="primary" disabled={save.busy || who.needs.length > 0} onClick={save.submit}>
          Save email
        </Button>
      }
    >
      <MutedText>
        Your changes go to everyone who has not been sent this email yet. Editing does not pause the broadcast.
        {content.subject !== "" && ` Its subject stays “${content.subject}”.`}
      </MutedText>
      {save.error && <ErrorBox error={save.error} />}
      {who.fields}
      <EmailEditor
        messageClass="broadcast"
        webVersionLink={content.webVersion}
        workspace={workspace}
        value={email}
        onChange={setEmail}
      />
      {isClosing && (
        <UnsavedChangesDialog title="Close without saving?" stay={() => setClosing(false)} discard={close} />
      )}
      <LeaveGuard isUnsaved={() => isChanged} />
    </EditorWindow>
  );
}
