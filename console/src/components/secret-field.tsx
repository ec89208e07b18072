// A form's field for a secret: a value to store, or a secret that is already stored, in a file or in a variable.
import type { ComponentProps } from "react";
import type { SecretDraft, SecretSource } from "../format/secret-draft";
import { SelectField, TextArea, TextField } from "./field";
import style from "./secret-field.module.css";

export { secretDraftOf, hasSecret, type SecretDraft } from "../format/secret-draft";

/** The part of `useSecretFields` that a field needs. */
interface SecretFieldStore {
  all: readonly { name: string; savedAt?: bigint }[];
  read: { data?: unknown };
  canStore: boolean;
  sourceOf: (draft: SecretDraft) => SecretSource;
}

/** Unlike a password input, this keeps the line breaks of a pasted key, and browsers don't fill it with a login. */
export function SecretInput(props: ComponentProps<typeof TextArea>) {
  return (
    <div className={style.masked}>
      <TextArea rows={1} autoComplete="off" autoCapitalize="off" autoCorrect="off" {...props} />
    </div>
  );
}

interface Props {
  label: string;
  hint?: string;
  /** Whether the form can be saved without this secret. */
  optional?: boolean;
  secrets: SecretFieldStore;
  draft: SecretDraft;
  set: (draft: SecretDraft) => void;
}

export function SecretField({ label, hint, optional, secrets, draft, set }: Props) {
  const source = secrets.sourceOf(draft);
  const saved = secrets.all.filter(({ savedAt }) => savedAt !== undefined);
  const isUnset = secrets.read.data !== undefined && !saved.some(({ name }) => name === draft.kept);
  const sources: [SecretSource, string, boolean][] = [
    ["value", "Entered here", secrets.canStore || draft.kept !== undefined],
    ["stored", "Stored secret", saved.length > 0],
    ["file", "File on the server", true],
    ["env", "Environment variable", true],
    ["none", "None", Boolean(optional) && draft.kept !== undefined],
  ];
  const input = {
    label,
    hint,
    value: draft.text,
    onChange: ({ target }: { target: { value: string } }) => set({ ...draft, source, text: target.value }),
  };
  const keptNote = isUnset ? "Not entered yet" : `Saved as ${draft.kept}. Type to replace it.`;
  return (
    <div className={style.secret}>
      {source === "value" && (
        <SecretInput {...input} disabled={!secrets.canStore} placeholder={draft.kept && keptNote} />
      )}
      {source === "stored" && (
        <SelectField {...input}>
          <option value="">Choose a secret</option>
          {saved.map(({ name }) => (
            <option key={name}>{name}</option>
          ))}
        </SelectField>
      )}
      {source === "file" && <TextField {...input} code placeholder="The file’s name, not the secret" />}
      {source === "env" && <TextField {...input} code placeholder="The variable’s name, not the secret" />}
      {source === "none" && <TextField {...input} disabled />}
      <SelectField
        label="Source"
        aria-label={`Source of ${label}`}
        value={source}
        // A value must not end up as the name of a file, which everyone can see.
        onChange={({ target }) => set({ ...draft, source: target.value as SecretSource, text: "" })}
      >
        {sources
          .filter(([option, , isOffered]) => isOffered || option === source)
          .map(([option, words]) => (
            <option key={option} value={option}>
              {words}
            </option>
          ))}
      </SelectField>
    </div>
  );
}
