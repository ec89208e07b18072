// Opens an email action's template, or a new one, on top of the builder.
import { use, useState } from "react";
import { useRead } from "../../../api";
import { hasVersionedEdits } from "../../../api/access/session";
import { type Template, Templates } from "../../../api/messaging/templates";
import { Button, Icon, MutedText, announce } from "../../../components";
import { findField } from "../../../components/field-picker";
import { type Path, applyChanges, textOf, valueAt } from "../../../document";
import { allActionPaths } from "../../../document/actions";
import { firstUnusedId, slugify } from "../../../document/ids";
import { isToMembers } from "../../../document/members";
import { TemplateDialog } from "../../../email";
import { draftSending } from "../../../email/sending-journey";
import { useOtherSenders } from "../../../email/use-senders";
import { useRoute } from "../../../routing";
import { editedText, withEmailText } from "../email-edits";
import { type SignalDataContext, lacksFields, passFieldsToEmails, templateAt } from "../signal-data/sync";
import { listSentTemplates, loadTemplateTexts, withEditedTexts } from "../signal-data/use-signal-data";
import { DraftEmailsContext } from "../use-email-edits";
import { readOwnVariables } from "../variable-signals";
import { useForm } from "./context";
import { withoutFooter } from "./email-fields";
import { accountFields, useSignalFields } from "./use-fields";

/** Returns a function that gives the journey's emails their fields, from their templates as the draft has them now. */
export function usePassFields() {
  const { workspace } = useRoute();
  const { value, signalData, act } = useForm();
  const { edits } = use(DraftEmailsContext);
  return (template: string) =>
    void loadTemplateTexts(workspace, [...new Set([template, ...listSentTemplates(value)])]).then(
      (texts) => act(passFieldsToEmails({ ...signalData, templates: withEditedTexts(texts, edits) }), true),
      () => announce("The email’s fields could not be read. Choose its template again."),
    );
}

/** The edit that gives the journey's emails their fields, once a template has this text. */
function passFieldsOf(signalData: SignalDataContext, name: string, text: string) {
  const templates = withEditedTexts(signalData.templates, { [name]: { text } });
  return passFieldsToEmails({ ...signalData, templates });
}

/** Returns a function that changes a template's text in the draft. `join` continues the previous undo step. */
export function useEditEmailInDraft() {
  const { signalData, act } = useForm();
  const { change } = use(DraftEmailsContext);
  return (name: string, text: string, saved: Template | undefined, join = false) =>
    change(
      (edits) => withEmailText(edits, name, text, saved),
      () => act(passFieldsOf(signalData, name, text)),
      join,
    );
}

/** Says what else sends a template, because publishing an edit changes it there too. */
function SharedTemplateNote({ name }: { name: string }) {
  const { workspace } = useRoute();
  const saved = useRead(Templates.method.list, { workspace, name, usage: true }, { every: 30_000 }).data?.templates[0];
  const others = useOtherSenders(workspace, saved, useForm().journey.name);
  return others && <MutedText>This email is shared with {others}. Publishing an edit changes it there too.</MutedText>;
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
  const { edits } = use(DraftEmailsContext);
  const editInDraft = useEditEmailInDraft();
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
  // An email gets its fields when it is saved, but its preview needs them before that.
  const draftWithTemplate = (name: string, text: string) => {
    const draft = JSON.stringify(draftSending(value, path, name));
    return applyChanges(draft, passFieldsOf(signalData, name, text)(draft).changes);
  };
  const onSaved = (name: string, text: string) => {
    if (name !== template) choose(name);
    act(passFieldsOf(signalData, name, text), name !== template);
  };
  // A new email becomes a template at once, which gives it its name and changes nothing that is live.
  const inDraft =
    template !== "" && hasVersionedEdits()
      ? {
          journey: journey.name,
          text: editedText(edits, template),
          keep: (text: string, saved: Template | undefined) => editInDraft(template, text, saved),
        }
      : undefined;
  return (
    <>
      <Button
        needs={inDraft ? "journeys.draft" : "journeys.publish"}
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
      {template !== "" && <SharedTemplateNote name={template} />}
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
          inDraft={inDraft}
          onSaved={onSaved}
          close={() => setOpenName(undefined)}
        />
      )}
    </>
  );
}
