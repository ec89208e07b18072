// The form of an email step: its subject, a preview, and the buttons that edit and test it.
import { Suspense, lazy, useState } from "react";
import { type Path, textOf, valueAt } from "../../../../document";
import { isToMembers } from "../../../../document/members";
import { useRoute } from "../../../../routing";
import { useUnsavedEmails } from "../../use-unsaved-emails";
import { EmailFields } from "../actions";
import { Advanced } from "../advanced";
import { useForm, useValue } from "../context";
import { EditEmailButton } from "../edit-email";
import { AttachmentAndInvitationFields } from "../email-options";
import { PersonalisedText, ProblemMessages, useProblemsAt } from "../fields";
import style from "../forms.module.css";
import { TemplateSubjectField } from "./subject";

const EmailPreview = lazy(() => import("./email-preview"));
const EmailTestControls = lazy(() => import("./email-test"));
const PlainEmailPreview = lazy(() => import("./plain-preview"));

const rareKeys = [
  "template",
  "to",
  "with",
  "topic",
  "reply_to",
  "cc",
  "bcc",
  "track",
  "required",
  "internal",
  "only_in_stage",
  "await",
];

/** `path` is that of the action's map. */
export function EmailStepForm({ path }: { path: Path }) {
  const { value } = useForm();
  const [written, setTemplate] = useValue([...path, "template"]);
  const template = textOf(written);
  const unsavedText = useUnsavedEmails(useRoute().workspace, value).get(template);
  const problems = useProblemsAt(path, false);

  // The form in which an email is chosen stays open afterwards, so that it doesn't vanish while it has the focus.
  const hasTemplate = template !== "" && !template.includes("{");
  const [isChoosing, setChoosing] = useState(!hasTemplate);
  if (!hasTemplate && !isChoosing) setChoosing(true);

  const hasKey = (key: string) => valueAt(value, [...path, key]) !== undefined;
  const isPlainText = template === "" && hasKey("text") && !hasKey("html");
  const hasOwnSubject = hasKey("subject");
  return (
    <>
      <div className={style.fields} data-path={path.join(".")}>
        <ProblemMessages problems={problems} />
        {isChoosing && <EmailFields path={path} />}
        {!isChoosing && hasOwnSubject && (
          <PersonalisedText keep path={[...path, "subject"]} label="Subject" spellCheck />
        )}
        {!isChoosing && !hasOwnSubject && (
          <TemplateSubjectField key={template} path={path} name={template} unsavedText={unsavedText} />
        )}
        {isPlainText && (
          <Suspense>
            <PlainEmailPreview path={path} />
          </Suspense>
        )}
        {hasTemplate && (
          <Suspense>
            <EmailPreview path={path} name={template} unsavedText={unsavedText}>
              {!isChoosing && <EditEmailButton path={path} choose={setTemplate} />}
            </EmailPreview>
          </Suspense>
        )}
        {(hasTemplate || hasKey("text") || hasKey("html")) && !isToMembers(valueAt(value, path)) && (
          <Suspense>
            <EmailTestControls action={path.slice(0, -1)} />
          </Suspense>
        )}
        {!isChoosing && <AttachmentAndInvitationFields path={path} />}
      </div>
      {!isChoosing && (
        <Advanced paths={rareKeys.map((key) => [...path, key])}>
          <div className={style.fields}>
            <EmailFields isBelowPreview path={path} />
          </div>
        </Advanced>
      )}
    </>
  );
}
