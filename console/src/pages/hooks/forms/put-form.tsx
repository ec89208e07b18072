// Creates or edits a sign-up form.
import { useState } from "react";
import { navigate, useCan } from "../../../routing";
import { ConfirmDialog, MoreOptions, Notice, TextArea, TextField, useActorFields } from "../../../components";
import { bindInput } from "../../../components/submit";
import { callWrite, refreshAll } from "../../../api";
import { type Hook, Hooks, type PublicForm } from "../../../api/integrations/hooks";
import { useWorkspace } from "../../../api/workspaces/workspaces";
import { firstUnusedId, slugify } from "../../../document/ids";
import { FieldRows } from "./field-rows";
import style from "./forms.module.css";
import { defaultWording } from "./languages";
import { bindLimit, ConfirmationFields, LanguageField, PageTextFields, SignUpFields } from "./setting-fields";
import { fieldsOf, formTitle, newFormSettings, subscribes, withFields } from "./settings";
import { TopicFields } from "./topic-fields";

interface PutFormDialogProps {
  workspace: string;
  hook?: Hook;
  /** The names of the other hooks. */
  taken?: readonly string[];
  close: () => void;
}

export function PutFormDialog({ workspace, hook, taken = [], close }: PutFormDialogProps) {
  const who = useActorFields({ why: false });
  const locale = useWorkspace(workspace).data?.workspace?.locale ?? "";
  const mayPublish = useCan("journeys.publish");
  const [form, setForm] = useState(() => hook?.form ?? newFormSettings());
  const [rows, setRows] = useState(() => fieldsOf(form));
  const [type, setType] = useState(hook?.type ?? "");
  /** A new form's wording follows its language until it is edited. */
  const [ownWording, setOwnWording] = useState(hook?.form?.wording);
  /** Saving again after an unknown outcome must not create a second form. */
  const [attemptedName, setAttemptedName] = useState<string>();
  const update = (changes: Partial<PublicForm>) => setForm({ ...form, ...changes });

  const wording = ownWording ?? defaultWording(form.language || locale);
  const otherNames = taken.filter((other) => other !== attemptedName);
  const name = hook?.name ?? firstUnusedId(slugify(form.title, "signup"), otherNames);
  const defaultType = `${name}.submitted`;
  const needsRedirect = !form.hosted && !subscribes(form);
  const lacksRedirect = needsRedirect && form.redirect === "";
  const lacksTitle = !hook && form.title.trim() === "";

  const save = async () => {
    setAttemptedName(name);
    const settings = { ...withFields(form, rows), wording };
    const saved = { name, type: type.trim() || defaultType, form: settings, rate: hook?.rate ?? 0 };
    await callWrite(Hooks.method.put, { workspace, hook: saved, actor: who.actor() });
    void refreshAll();
    navigate({ page: "forms", name });
  };

  return (
    <ConfirmDialog
      title={hook ? `Edit ${formTitle(hook)}` : "New sign-up form"}
      verb={hook ? "Save form" : "Create form"}
      wide
      needs={[...who.needs, ...(lacksTitle ? ["a title"] : []), ...(lacksRedirect ? ["a thank-you page"] : [])]}
      close={close}
      act={save}
      done="Form saved"
    >
      {who.fields}
      {!mayPublish && (
        <Notice tone="warn">
          To set up a confirmation email or the removal of unconfirmed people, you need the permission to publish
          journeys.
        </Notice>
      )}
      <TextField
        data-first
        label="Title"
        placeholder="Our newsletter"
        hint="Visitors see it on the page and in the confirmation email."
        maxLength={200}
        {...bindInput(form.title, (title) => update({ title }))}
      />
      <FieldRows rows={rows} set={setRows} fixedNames={form.fields} />
      <TextArea
        label="What people agree to"
        hint="Shown in the form, and kept as evidence of their consent."
        rows={2}
        spellCheck
        maxLength={1_000}
        {...bindInput(wording, setOwnWording)}
      />
      <LanguageField form={form} update={update} />
      {subscribes(form) && <TopicFields workspace={workspace} form={form} update={update} />}
      <MoreOptions label="Confirmation and protection" needed={false}>
        <SignUpFields form={form} update={update} />
      </MoreOptions>
      <MoreOptions needed={lacksRedirect}>
        <div className={style.stack}>
          <PageTextFields form={form} update={update} />
          {form.confirmation && (
            <ConfirmationFields
              workspace={workspace}
              confirmation={form.confirmation}
              set={(confirmation) => update({ confirmation })}
            />
          )}
          <div className={style.columns}>
            <TextField
              label="Thank-you page"
              placeholder={needsRedirect ? "https://example.org/thanks" : "Built-in page"}
              hint="Visitors go here after they submit the form."
              {...bindInput(form.redirect, (redirect) => update({ redirect: redirect.trim() }))}
            />
            <TextField
              label="Signal type"
              placeholder={defaultType}
              hint="Sent for each submission, before it is confirmed."
              {...bindInput(type, setType)}
            />
            <TextField
              label="Daily limit per email address"
              placeholder="3"
              {...bindLimit(form.perAddress, (perAddress) => update({ perAddress }))}
            />
            <TextField
              label="Hourly limit per IP address"
              placeholder="20"
              {...bindLimit(form.perSource, (perSource) => update({ perSource }))}
            />
          </div>
        </div>
      </MoreOptions>
    </ConfirmDialog>
  );
}
