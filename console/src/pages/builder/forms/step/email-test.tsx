// Adds another version of an email to the draft, and says what a version's test does.
import { use } from "react";
import { callWrite } from "../../../../api";
import { hasEmailFollowUps } from "../../../../api/access/session";
import { Experiments } from "../../../../api/analytics/experiments";
import { Button, ErrorBox, Icon, useWrite } from "../../../../components";
import { type Path, textOf, valueAt } from "../../../../document";
import { trimChange } from "../../../../document/changes";
import { emailVersionLetter, emailVersionPaths } from "../../../../document/email-test";
import { toSentence } from "../../../../format/states";
import { useRoute } from "../../../../routing";
import type { Edit } from "../../edits";
import { editsFromResponse } from "../../email-edits";
import { DraftEmailsContext } from "../../use-email-edits";
import { useUnsavedEmails } from "../../use-unsaved-emails";
import { useForm } from "../context";
import formStyle from "../forms.module.css";
import style from "./email.module.css";

const MAX_VERSIONS = 4;

/** The server's name for an action. A stage's only deadline, repeat or reminder may be written without a list. */
function placeOf(stage: string, [, , part, ...rest]: Path): string {
  const needsIndex = typeof rest[0] === "string";
  return ["stage", stage, part === "transitions" ? "transition" : part, ...(needsIndex ? [0] : []), ...rest].join("/");
}

/** `action` is the path of an email in a stage's list of actions. */
export default function EmailTestControls({ action }: { action: Path }) {
  const { workspace } = useRoute();
  const { value, act } = useForm();
  const draft = use(DraftEmailsContext);
  const unsaved = useUnsavedEmails(workspace, value);
  const versions = emailVersionPaths(value, action);
  const letter = emailVersionLetter(value, action);

  const add = useWrite(async () => {
    const text = draft.currentText();
    const added = await callWrite(Experiments.method.addEmailVersion, {
      workspace,
      text,
      edited: { emails: Array.from(unsaved, ([template, own]) => ({ template, text: own })) },
      email: placeOf(textOf(valueAt(value, [...action.slice(0, 2), "stage"])), action),
    });
    // The answer would undo whatever was typed meanwhile.
    if (draft.currentText() !== text) return;

    const copies = editsFromResponse({ emails: added.edited?.emails.slice(unsaved.size) ?? [] });
    const summary = `Added version ${added.group.toUpperCase()}. Change its subject or design, then publish.`;
    const edit: Edit = () => ({
      changes: trimChange(text, { from: 0, to: text.length, insert: added.text }),
      show: [...action.slice(0, -1), Number(versions.at(-1)?.at(-1)) + 1],
      notice: [summary, ...added.warnings.map(toSentence)].join(" "),
    });
    draft.change(
      (edits) => ({ ...edits, ...copies }),
      () => act(edit),
    );
  });

  if (!hasEmailFollowUps()) return null;
  return (
    <>
      {letter && (
        <p className={formStyle.hint}>
          This is version {letter}. Readers are divided evenly, and each gets one version. Once it is published, compare
          the versions and keep one on the journey’s page.
        </p>
      )}
      {versions.length < MAX_VERSIONS && (
        <div className={style.buttons}>
          <Button needs="journeys.draft" disabled={add.busy} onClick={() => add.run()}>
            <Icon name="copy" /> Test another version
          </Button>
        </div>
      )}
      {add.error && <ErrorBox error={add.error} />}
    </>
  );
}
