// Changes the subject of a step's template, without opening the email editor.
import { useState } from "react";
import { callWrite, refreshAll, toApiError, useRead } from "../../../../api";
import { useCan } from "../../../../api/access/can";
import { Templates } from "../../../../api/messaging/templates";
import { ErrorBox, announce } from "../../../../components";
import type { Path } from "../../../../document";
import { parseTemplate, printTemplate } from "../../../../email/draft";
import { type ApiError, clientSideError } from "../../../../format/api-error";
import { currentUserName } from "../../../../format/me";
import { useRoute } from "../../../../routing";
import { useForm } from "../context";
import { usePassFields } from "../edit-email";
import { Field } from "../fields";
import { CommittingInput } from "../input";
import { nameSubjectFields } from "./subject-fields";

export interface StepEmailProps {
  /** The path of the action's map. */
  path: Path;
  /** The template. */
  name: string;
  /** Its text, if it is a starter email that has not been saved. */
  unsavedText: string | undefined;
}

export function TemplateSubjectField({ path, name, unsavedText }: StepEmailProps) {
  const { workspace } = useRoute();
  const isPublished = useForm().publishedStages.length > 0;
  const maySave = useCan("journeys.publish");
  const passFields = usePassFields();
  const saved = useRead(Templates.method.list, { workspace, name, usage: true }, { every: 30_000 }).data?.templates[0];
  const text = saved?.text ?? unsavedText;
  const [pending, setPending] = useState<string>();
  const [error, setError] = useState<ApiError>();

  const save = async (subject: string) => {
    const changed = printTemplate({ ...parseTemplate(text ?? ""), subject });
    const request = {
      workspace,
      name,
      text: changed,
      expectedRevision: saved?.revision ?? 0n,
      actor: currentUserName(),
    };
    setPending(subject);
    setError(undefined);
    try {
      if ((await callWrite(Templates.method.put, request)).saved) {
        announce("Subject saved");
        passFields(name);
      } else setError(clientSideError("Someone has just changed this email", "Enter the subject again."));
      await refreshAll();
    } catch (failure) {
      setError(toApiError(failure));
    }
    setPending(undefined);
  };

  const { shown, restore } = nameSubjectFields(pending ?? parseTemplate(text ?? "").subject ?? "");
  const isLive = isPublished || (saved?.usedBy.length ?? 0) > 0;
  return (
    <>
      <Field
        path={[...path, "subject"]}
        label="Subject"
        hint={maySave && isLive && "A change to the email takes effect at once, without publishing."}
      >
        {(control) => (
          <CommittingInput
            {...control}
            whole
            spellCheck
            readOnly={!maySave || text === undefined}
            value={shown}
            validate={(subject) => (subject === "" ? "Enter a subject." : undefined)}
            commit={(subject) => void save(restore(subject))}
          />
        )}
      </Field>
      {error && <ErrorBox error={error} />}
    </>
  );
}
