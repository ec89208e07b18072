// Changes the subject of a step's template in the draft, without opening the email editor.
import { useState } from "react";
import { useRead } from "../../../../api";
import { hasVersionedEdits } from "../../../../api/access/session";
import { Templates } from "../../../../api/messaging/templates";
import type { Path } from "../../../../document";
import { parseTemplate, printTemplate } from "../../../../email/draft";
import { useRoute } from "../../../../routing";
import { useEditEmailInDraft } from "../edit-email";
import { Field } from "../fields";
import { CommittingInput } from "../input";
import { type NamedSubject, nameSubjectFields } from "./subject-fields";

export interface StepEmailProps {
  /** The path of the action's map. */
  path: Path;
  /** The template. */
  name: string;
  /** Its text, if the draft has edited it, or it is a starter email that has not been saved. */
  unsavedText: string | undefined;
}

export function TemplateSubjectField({ path, name, unsavedText }: StepEmailProps) {
  const { workspace } = useRoute();
  const editInDraft = useEditEmailInDraft();
  const read = useRead(Templates.method.list, { workspace, name, usage: true }, { every: 30_000 });
  const saved = read.data?.templates[0];
  const text = read.data && (unsavedText ?? saved?.text);
  const parts = parseTemplate(text ?? "");
  const named = nameSubjectFields(parts.subject ?? "");

  // A field whose name is half deleted and then typed again must become that field again.
  const [original, setOriginal] = useState<NamedSubject>();
  const commit = (typed: string, join: boolean) => {
    setOriginal(original ?? named);
    const subject = (original ?? named).restore(named.restore(typed));
    const isAsSaved = saved && printTemplate({ ...parts, subject }) === printTemplate(parseTemplate(saved.text));
    editInDraft(name, isAsSaved ? saved.text : printTemplate({ ...parts, subject }), saved, join);
  };
  return (
    <Field
      path={[...path, "subject"]}
      label="Subject"
      hint={!hasVersionedEdits() && "Until the server’s upgrade is finished, change it with Edit email."}
    >
      {(control) => (
        <CommittingInput
          {...control}
          spellCheck
          readOnly={text === undefined || !hasVersionedEdits()}
          value={named.shown}
          validate={(subject) => (subject === "" ? "Enter a subject." : undefined)}
          commit={commit}
        />
      )}
    </Field>
  );
}
