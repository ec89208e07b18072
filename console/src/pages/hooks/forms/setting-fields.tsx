// The groups of settings in a form's dialog.
import { useState } from "react";
import { create } from "@bufbuild/protobuf";
import { useRead } from "../../../api";
import { type FormConfirmation, FormConfirmationSchema, type PublicForm } from "../../../api/integrations/hooks";
import { Templates } from "../../../api/messaging/templates";
import { Checkbox, SelectField, TextArea, TextField } from "../../../components";
import { bindInput } from "../../../components/submit";
import { humaniseId } from "../../../format/states";
import style from "./forms.module.css";
import { FORM_LANGUAGES, languageName } from "./languages";
import { type SettingsProps, subscribes } from "./settings";

/** The props of an input for a limit, which is blank for zero. */
export const bindLimit = (value: number, set: (value: number) => void) => ({
  type: "number",
  min: 1,
  max: 1_000_000_000,
  ...bindInput(String(value || ""), (text) => set(Number(text))),
});

export const LanguageField = ({ form, update }: SettingsProps) => (
  <SelectField
    label="Language"
    hint="For the standard labels, messages and confirmation email. Your own texts are shown as you write them."
    {...bindInput(form.language, (language) => update({ language }))}
  >
    {[...new Set(["", ...FORM_LANGUAGES, form.language])].map((tag) => (
      <option key={tag} value={tag}>
        {tag === "" ? "Each visitor’s language" : languageName(tag)}
      </option>
    ))}
  </SelectField>
);

function confirmationHint({ confirmation, singleOptIn }: PublicForm): string {
  if (singleOptIn) {
    return confirmation
      ? "Only people who once unsubscribed get it, so that they can return."
      : "Without it, people who once unsubscribed cannot return.";
  }
  return confirmation
    ? "People subscribe when they confirm."
    : "Without it, people stay unconfirmed, and broadcasts skip them.";
}

export function SignUpFields({ form, update }: SettingsProps) {
  // Ticking a box again restores the settings that went with it.
  const [email, setEmail] = useState(() => form.confirmation ?? create(FormConfirmationSchema));
  const [putAside, setPutAside] = useState<Partial<PublicForm>>({});

  // A form that subscribes nobody has no topics, and removal would delete everyone who signs up.
  const setOptIn = (changes: Partial<PublicForm>) => {
    const { confirmation, topics, optionalTopics, removeAfterDays } = form;
    if (confirmation) setEmail(confirmation);
    if (subscribes({ ...form, ...changes })) {
      update({ ...(!subscribes(form) && putAside), ...changes });
    } else {
      setPutAside({ topics, optionalTopics, removeAfterDays });
      update({ ...changes, topics: [], optionalTopics: [], removeAfterDays: 0 });
    }
  };
  return (
    <div className={style.columns}>
      <Checkbox
        label="Send a confirmation email"
        hint={confirmationHint(form)}
        checked={form.confirmation !== undefined}
        onChange={({ target }) => setOptIn({ confirmation: target.checked ? email : undefined })}
      />
      <Checkbox
        label="Subscribe at once (single opt-in)"
        hint="Anyone can then sign up someone else, and choose the name that your emails greet them with."
        checked={form.singleOptIn}
        onChange={({ target }) => setOptIn({ singleOptIn: target.checked })}
      />
      <Checkbox
        label="Host a sign-up page"
        hint="You get a link to share, so you need no website."
        checked={form.hosted}
        onChange={({ target }) => update({ hosted: target.checked })}
      />
      <Checkbox
        label="Trap bots"
        hint="Discards sign-ups that fill in a hidden field."
        checked={form.trap}
        onChange={({ target }) => update({ trap: target.checked })}
      />
      <Checkbox
        label="Keep IP addresses"
        hint="Adds them to the evidence of consent."
        checked={form.recordIp}
        onChange={({ target }) => update({ recordIp: target.checked })}
      />
      <TextField
        label="Maximum sign-ups per day"
        placeholder="No limit"
        hint="Each server counts separately."
        {...bindLimit(form.perDay, (perDay) => update({ perDay }))}
      />
      <TextField
        label="Days until unconfirmed people are removed"
        placeholder="Never"
        hint="Applies to earlier sign-ups too. People whom you know from elsewhere are kept."
        {...bindLimit(form.removeAfterDays, (removeAfterDays) => update({ removeAfterDays }))}
        max={365}
      />
    </div>
  );
}

export const PageTextFields = ({ form, update }: SettingsProps) => (
  <>
    <TextArea
      label="Introduction"
      hint="Shown below the title on the sign-up page."
      rows={2}
      spellCheck
      maxLength={1_000}
      {...bindInput(form.description, (description) => update({ description }))}
    />
    <div className={style.columns}>
      <TextField
        label="Label of the email field"
        placeholder="Email"
        {...bindInput(form.labels["email"] ?? "", (email) => update({ labels: { ...form.labels, email } }))}
      />
      <TextField
        label="Sign-up button"
        placeholder="Sign up"
        {...bindInput(form.button, (button) => update({ button }))}
      />
    </div>
  </>
);

interface ConfirmationFieldsProps {
  workspace: string;
  confirmation: FormConfirmation;
  set: (confirmation: FormConfirmation) => void;
}

export function ConfirmationFields({ workspace, confirmation, set }: ConfirmationFieldsProps) {
  const templates = useRead(Templates.method.list, { workspace }, { every: false }).data?.templates ?? [];
  const names = templates.filter(({ isLayout, language }) => !isLayout && !language).map(({ name }) => name);
  const bind = (key: "subject" | "text" | "button") =>
    bindInput(confirmation[key], (text) => set({ ...confirmation, [key]: text }));
  return (
    <>
      <div className={style.columns}>
        <SelectField
          label="Confirmation email"
          hint={confirmation.template && "The template needs a button or link whose address is “subscribe:”."}
          {...bindInput(confirmation.template, (template) =>
            set({ ...confirmation, template, subject: "", text: "", button: "" }),
          )}
        >
          {[...new Set(["", ...names, confirmation.template])].map((name) => (
            <option key={name} value={name}>
              {name === "" ? "Built-in email" : humaniseId(name)}
            </option>
          ))}
        </SelectField>
        <TextField
          label="Page after confirming"
          placeholder="Built-in page"
          hint="The address of a page on your website."
          {...bindInput(confirmation.redirect, (url) => set({ ...confirmation, redirect: url.trim() }))}
        />
      </div>
      {confirmation.template === "" && (
        <>
          <div className={style.columns}>
            <TextField label="Email subject" placeholder="Standard wording" maxLength={200} {...bind("subject")} />
            <TextField label="Email button" placeholder="Standard wording" maxLength={200} {...bind("button")} />
          </div>
          <TextArea
            label="Email text"
            placeholder="Standard wording"
            rows={2}
            spellCheck
            maxLength={1_000}
            {...bind("text")}
          />
        </>
      )}
    </>
  );
}
