// Corrects the subjects of a broadcast that has not started.
import { useState } from "react";
import { callWrite, refreshAll } from "../../api";
import { Audiences } from "../../api/audiences/audiences";
import { ConfirmDialog, useActorFields } from "../../components";
import type { BroadcastChoices } from "./choices";
import { SubjectFields } from "./subject-test-fields";
import { hasCompleteSubjects, subjectsOf } from "./subjects";

interface EditSubjectsDialogProps {
  workspace: string;
  name: string;
  content: BroadcastChoices;
  close: () => void;
}

/** For a broadcast that sends a template. The editor of a broadcast's own email has the same fields. */
export function EditSubjectsDialog({ workspace, name, content, close }: EditSubjectsDialogProps) {
  const [edited, setEdited] = useState(content);
  const who = useActorFields({ why: false });
  const noun = content.subjectTest ? "subjects" : "subject";
  const submit = async () => {
    await callWrite(Audiences.method.editBroadcast, {
      workspace,
      name,
      subjects: subjectsOf(edited),
      actor: who.actor(),
    });
    await refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Edit the ${noun}`}
      verb={`Save ${noun}`}
      ready={hasCompleteSubjects(edited)}
      needs={who.needs}
      close={close}
      act={submit}
      done={`Saved the ${noun}`}
    >
      <SubjectFields content={edited} choose={(choices) => setEdited({ ...edited, ...choices })} />
      {who.fields}
    </ConfirmDialog>
  );
}
