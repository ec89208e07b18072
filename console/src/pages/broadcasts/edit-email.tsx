// Corrects the own email of a broadcast that has not ended.
import { useState } from "react";
import { callWrite, refreshAll } from "../../api";
import { Audiences } from "../../api/audiences/audiences";
import { announce, Button, ErrorBox, Icon, MutedText, useActorFields, useWrite } from "../../components";
import { formatList } from "../../format/numbers";
import { EmailEditor } from "../../email";
import { EditorWindow } from "../../email/editor-window";
import { LeaveGuard, UnsavedChangesDialog } from "../../components/unsaved-changes";
import { broadcastTitleOf } from "../../api/audiences/broadcast-titles";
import type { BroadcastChoices } from "./choices";
import { SubjectFields } from "./subject-test-fields";
import { hasCompleteSubjects, subjectsOf } from "./subjects";

interface EditEmailPageProps {
  workspace: string;
  name: string;
  content: BroadcastChoices;
  /** Whether the subjects that replace the email's own can still change. */
  canEditSubjects: boolean;
  close: () => void;
}

export function EditEmailPage({ workspace, name, content, canEditSubjects, close }: EditEmailPageProps) {
  const [opened] = useState(content);
  const [edited, setEdited] = useState(content);
  const choose = (choices: Partial<BroadcastChoices>) => setEdited((now) => ({ ...now, ...choices }));
  const [expectedEmail, email] = [opened.email, edited.email];
  const hasSubjects = subjectsOf(opened).length > 0;
  const hasNewSubjects = JSON.stringify(subjectsOf(edited)) !== JSON.stringify(subjectsOf(opened));
  const [isClosing, setClosing] = useState(false);
  const isChanged = email !== expectedEmail || hasNewSubjects;
  const who = useActorFields({ why: false });
  const save = useWrite(async () => {
    const subjects = hasNewSubjects ? subjectsOf(edited) : [];
    const request = { workspace, name, email, expectedEmail, subjects, actor: who.actor() };
    await callWrite(Audiences.method.editBroadcast, request);
    await refreshAll();
    announce("Email saved");
    close();
  });
  const subjectField =
    canEditSubjects || hasNewSubjects ? (
      <SubjectFields content={edited} choose={choose} />
    ) : (
      <MutedText>
        It is sent as {formatList(subjectsOf(opened).map((subject) => `“${subject}”`))}, which can no longer change.
      </MutedText>
    );
  const isComplete = !hasSubjects || hasCompleteSubjects(edited);
  return (
    <EditorWindow
      title={broadcastTitleOf({ name, content })}
      named={broadcastTitleOf({ name, content })}
      back={
        <Button look="quiet" onClick={() => (isChanged ? setClosing(true) : close())}>
          <Icon name="back" /> Broadcast
        </Button>
      }
      actions={
        <Button look="primary" disabled={save.busy || !isComplete || who.needs.length > 0} onClick={save.submit}>
          Save email
        </Button>
      }
    >
      <MutedText>
        Your changes go to everyone who has not been sent this email yet. Editing does not pause the broadcast.
      </MutedText>
      {save.error && <ErrorBox error={save.error} />}
      {who.fields}
      <EmailEditor
        messageClass="broadcast"
        webVersionLink={content.webVersion}
        workspace={workspace}
        value={email}
        onChange={(text) => choose({ email: text })}
        subjectField={hasSubjects ? subjectField : undefined}
      />
      {isClosing && (
        <UnsavedChangesDialog title="Close without saving?" stay={() => setClosing(false)} discard={close} />
      )}
      <LeaveGuard isUnsaved={() => isChanged} />
    </EditorWindow>
  );
}
