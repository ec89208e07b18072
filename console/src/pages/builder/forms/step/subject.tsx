// Changes the subject of a step's template, without opening the email editor.
import { type KeyboardEvent, useState } from "react";
import { callWrite, refreshAll, toApiError, useRead } from "../../../../api";
import { useCan } from "../../../../api/access/can";
import { Templates } from "../../../../api/messaging/templates";
import { Button, ErrorBox, announce } from "../../../../components";
import type { Path } from "../../../../document";
import { parseTemplate, printTemplate } from "../../../../email/draft";
import { useSenders } from "../../../../email/use-senders";
import { type ApiError, clientSideError } from "../../../../format/api-error";
import { currentUserName } from "../../../../format/me";
import { formatList } from "../../../../format/numbers";
import { journeyTitle } from "../../../../format/states";
import { useRoute } from "../../../../routing";
import { useForm } from "../context";
import { usePassFields } from "../edit-email";
import { Field } from "../fields";
import style from "../forms.module.css";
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
  const [proposed, setProposed] = useState<string>();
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
        setProposed(undefined);
      } else setError(clientSideError("Someone has just changed this email", "Check it, and try again."));
      await refreshAll();
    } catch (failure) {
      setError(toApiError(failure));
    }
    setPending(undefined);
  };

  const { shown, restore } = nameSubjectFields(pending ?? parseTemplate(text ?? "").subject ?? "");
  const senders = useSenders(workspace, saved).map(({ journey, title }) => journeyTitle({ name: journey, title }));
  // A template is not part of the draft, so a subject that customers may get is never saved just by leaving its field.
  const needsConfirmation = isPublished || senders.length > 0;
  const isUnsaved = proposed !== undefined && proposed !== shown;
  // Undo discards the unsaved subject, and must not also undo the draft's last edit.
  const discardOnUndo = (event: KeyboardEvent) => {
    if (!isUnsaved || !(event.ctrlKey || event.metaKey) || event.key.toLowerCase() !== "z") return;
    event.preventDefault();
    event.stopPropagation();
    setProposed(undefined);
  };
  return (
    <>
      <div role="presentation" onKeyDown={discardOnUndo}>
        <Field path={[...path, "subject"]} label="Subject">
          {(control) => (
            <CommittingInput
              {...control}
              whole={!needsConfirmation}
              spellCheck
              readOnly={!maySave || text === undefined}
              value={proposed ?? shown}
              validate={(subject) => (subject === "" && !needsConfirmation ? "Enter a subject." : undefined)}
              commit={(subject) => (needsConfirmation ? setProposed(subject) : void save(restore(subject)))}
            />
          )}
        </Field>
      </div>
      {isUnsaved && (
        <>
          <p className={style.hint} role="status">
            Not saved yet.
            {senders.length > 0 && ` Saving takes effect at once in ${formatList(senders)}, without publishing.`}
          </p>
          <div className={style.buttons}>
            <Button small look="primary" disabled={proposed === ""} onClick={() => void save(restore(proposed))}>
              Save subject
            </Button>
            <Button small onClick={() => setProposed(undefined)}>
              Cancel
            </Button>
          </div>
        </>
      )}
      {error && <ErrorBox error={error} />}
    </>
  );
}
