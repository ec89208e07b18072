// Opens an email action's template, or a new one, on top of the builder.
import { useState } from "react";
import { Button, Icon, MutedText, announce } from "../../../components";
import { findField } from "../../../components/field-picker";
import { type Path, applyChanges, textOf, valueAt } from "../../../document";
import { allActionPaths } from "../../../document/actions";
import { firstUnusedId, slugify } from "../../../document/ids";
import { isToMembers } from "../../../document/members";
import { TemplateDialog } from "../../../email";
import { draftSending } from "../../../email/sending-journey";
import { useRoute } from "../../../routing";
import { lacksFields, passFieldsToEmails, templateAt } from "../signal-data/sync";
import { listSentTemplates, loadTemplateTexts } from "../signal-data/use-signal-data";
import { readOwnVariables } from "../variable-signals";
import { useForm } from "./context";
import { withoutFooter } from "./email-fields";
import { accountFields, useSignalFields } from "./use-fields";

/** Returns a function that gives the journey's emails their fields, from their templates as they are saved now. */
export function usePassFields() {
  const { workspace } = useRoute();
  const { value, signalData, act } = useForm();
  return (template: string) =>
    void loadTemplateTexts(workspace, [...new Set([template, ...listSentTemplates(value)])]).then(
      (texts) => act(passFieldsToEmails({ ...signalData, templates: new Map(texts) }), true),
      () => announce("The email’s fields could not be read. Choose its template again."),
    );
}

/** Shown if the template has gained fields elsewhere, such as on its own page. */
export function MissingFieldsButton({ path }: { path: Path }) {
  const { journey, value, signalData } = useForm();
  const passFields = usePassFields();
  if (!lacksFields(journey, value, path, signalData)) return null;
  return (
    <Button small onClick={() => passFields(templateAt(value, path))}>
      Give the email its fields
    </Button>
  );
}

interface EditEmailButtonProps {
  path: Path;
  choose: (template: string) => void;
  /** Offered as the alternative while the email is empty. */
  writePlainText?: () => void;
}

export function EditEmailButton({ path, choose, writePlainText }: EditEmailButtonProps) {
  const { workspace } = useRoute();
  const { journey, known, value, signalData, act } = useForm();
  const [openName, setOpenName] = useState<string>();
  const signalFields = useSignalFields(path);
  const textAtKey = (key: string) => textOf(valueAt(value, [...path, key]));
  const template = textAtKey("template");
  // A computed name stands for several templates.
  if (template.includes("{")) return null;

  const takenNames = known.templates.map(({ name }) => name);
  const freeName = firstUnusedId(slugify(`${journey.name} email`, "email"), takenNames);
  const senders = allActionPaths(value).filter((path) => valueAt(value, [...path, "email", "template"]) === template);
  const variables = readOwnVariables(value)
    .map(({ name }) => ({ expression: `vars.${name}` }))
    .filter(({ expression }) => !findField(signalFields, expression));
  const ofAccount = isToMembers(valueAt(value, path)) ? accountFields(known.fields) : [];
  const passFieldsOf = (name: string, text: string) => {
    const otherLanguages = signalData.templates.get(name)?.slice(1) ?? [];
    const templates = new Map(signalData.templates).set(name, [text, ...otherLanguages]);
    return passFieldsToEmails({ ...signalData, templates });
  };
  // An email gets its fields when it is saved, but its preview needs them before that.
  const draftWithTemplate = (name: string, text: string) => {
    const draft = JSON.stringify(draftSending(value, path, name));
    return applyChanges(draft, passFieldsOf(name, text)(draft).changes);
  };
  const onSaved = (name: string, text: string) => {
    if (name !== template) choose(name);
    act(passFieldsOf(name, text), name !== template);
  };
  return (
    <>
      <Button
        needs="journeys.publish"
        look={writePlainText && "primary"}
        data-leads={writePlainText && true}
        onClick={() => setOpenName(template || freeName)}
      >
        <Icon name="edit" />
        {template ? "Edit email…" : "Design an email…"}
      </Button>
      {writePlainText && (
        <Button small look="quiet" onClick={writePlainText}>
          Write plain text instead
        </Button>
      )}
      {senders.length > 1 && (
        <MutedText>{senders.length} steps send this email, so editing it changes them all.</MutedText>
      )}
      {openName && (
        <TemplateDialog
          workspace={workspace}
          name={openName}
          isUnnamed={template === ""}
          plainMessage={{ subject: textAtKey("subject"), text: withoutFooter(textAtKey("text")) }}
          journey={(text) => draftWithTemplate(openName, text)}
          fields={[
            ...signalFields,
            { name: "Account", fields: ofAccount.map((expression) => ({ expression })) },
            { name: "Variables of this journey", fields: variables },
          ]}
          onSaved={onSaved}
          close={() => setOpenName(undefined)}
        />
      )}
    </>
  );
}
