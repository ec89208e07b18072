// Creates or edits a public form.
import { useState } from "react";
import { navigate } from "../../routing";
import { ConfirmDialog, TextField, useActorFields } from "../../components";
import { bindInput } from "../../components/submit";
import { callWrite, refreshAll } from "../../api";
import { type Hook, Hooks } from "../../api/integrations/hooks";
import { splitCommaList, NameField, unmetNameRequirements } from "./fields";
import style from "./hooks.module.css";

/** The HTML for a website. The server allows no markup in the names of fields. */
export const formHtml = (url: string, fields: readonly string[]) =>
  [
    `<form method="post" action="${url}" accept-charset="utf-8">`,
    '  <label>Email <input type="email" name="email" required></label>',
    ...fields
      .filter((name) => name !== "email")
      .map(
        (name) =>
          `  <label>${name.charAt(0).toUpperCase()}${name.slice(1).replaceAll("_", " ")} <input name="${name}"></label>`,
      ),
    "  <button>Sign up</button>",
    "</form>",
  ].join("\n");

interface Props {
  workspace: string;
  hook?: Hook;
  /** The names of the other hooks. */
  taken?: readonly string[];
  close: () => void;
}

export function PutFormDialog({ workspace, hook, taken = [], close }: Props) {
  const who = useActorFields({ why: false });
  const [name, setName] = useState(hook?.name ?? "");
  const [type, setType] = useState(hook?.type ?? "newsletter.requested");
  const [fields, setFields] = useState(hook?.form?.fields.join(", ") ?? "");
  const [redirect, setRedirect] = useState(hook?.form?.redirect ?? "");
  const [perAddress, setPerAddress] = useState(String(hook?.form?.perAddress || ""));
  const [perSource, setPerSource] = useState(String(hook?.form?.perSource || ""));
  const act = async () => {
    const form = {
      fields: splitCommaList(fields),
      redirect: redirect.trim(),
      perAddress: Number(perAddress),
      perSource: Number(perSource),
    };
    const next = { name: name.trim(), type: type.trim(), form, rate: hook?.rate ?? 0 };
    await callWrite(Hooks.method.put, { workspace, hook: next, actor: who.actor() });
    void refreshAll();
    navigate({ page: "hooks", at: next.name });
  };
  return (
    <ConfirmDialog
      title={hook ? `Edit ${hook.name}` : "New sign-up form"}
      verb={hook ? "Save" : "Create"}
      wide
      needs={[
        ...who.needs,
        ...unmetNameRequirements(name, taken),
        ...(redirect.trim() === "" ? ["a thank-you page"] : []),
      ]}
      close={close}
      act={act}
      done={`Form ${name.trim()} saved`}
    >
      <p>A form on your website can start a journey. It cannot change anyone’s details or consent.</p>
      {who.fields}
      {!hook && <NameField name={name} set={setName} taken={taken} />}
      <TextField
        label="Thank-you page"
        placeholder="https://example.org/thanks"
        hint="Visitors go here after they submit the form."
        {...bindInput(redirect, setRedirect)}
      />
      <div className={style.pair}>
        <TextField label="Signal type" hint="Start your journey with this signal." {...bindInput(type, setType)} />
        <TextField
          label="Fields besides email"
          placeholder="first_name, company"
          hint="Separate them with commas."
          {...bindInput(fields, setFields)}
        />
      </div>
      <div className={style.pair}>
        <TextField
          label="Daily limit per email address"
          type="number"
          min={1}
          placeholder="3"
          {...bindInput(perAddress, setPerAddress)}
        />
        <TextField
          label="Hourly limit per IP address"
          type="number"
          min={1}
          placeholder="20"
          {...bindInput(perSource, setPerSource)}
        />
      </div>
    </ConfirmDialog>
  );
}
