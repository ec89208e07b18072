// The fields that the default relay and named relays share.
import { useState } from "react";
import { callWrite, refreshAll } from "../../api";
import { type EmailSetupStatus, Secrets, Source } from "../../api/messaging/email-setup";
import { Button, ConfirmDialog, Notice, SelectField, TextField, type WriteState } from "../../components";
import { bindInput } from "../../components/submit";
import { currentUserName } from "../../format/me";
import { toSentence } from "../../format/states";
import { keepsPassword, type RelayConnection, type SavedConnection } from "./relay-connection";
import { ENCRYPTIONS, type RelayAddress } from "./relay-url";
import style from "./settings.module.css";

function CreateKeyDialog({ created, close }: { created: (file: string) => void; close: () => void }) {
  const create = async () => {
    created((await callWrite(Secrets.method.createKey, { actor: currentUserName() })).file);
    await refreshAll();
  };
  return (
    <ConfirmDialog title="Create an encryption key?" verb="Create key" done="Key created" close={close} act={create}>
      <p>The key encrypts this password and your other secrets. It is saved in the server’s data directory.</p>
      <Notice tone="warn">
        Backups do not include the key, so keep a copy elsewhere. You need it to restore your secrets, and on every node
        that joins this one.
      </Notice>
    </ConfirmDialog>
  );
}

/** Offers to create the key that a login's password needs. Put `notice` inside the form, and `dialog` outside it. */
export function usePasswordKey(status: EmailSetupStatus, user: string) {
  const [isAsking, setAsking] = useState(false);
  const [file, setFile] = useState<string>();
  const isMissing = status.source !== Source.CONFIGURATION && user.trim() !== "" && status.keyProblem !== "";

  const notice = (
    <>
      {isMissing && (
        <Notice tone="warn">
          {status.canCreateKey
            ? "This server needs an encryption key before it can store a password."
            : toSentence(status.keyProblem)}
        </Notice>
      )}
      {isMissing && status.canCreateKey && <Button onClick={() => setAsking(true)}>Create a key…</Button>}
      {file && (
        <Notice tone="good">
          Key created. Keep a copy of <code>{file}</code>.
        </Notice>
      )}
    </>
  );
  const dialog = isAsking && <CreateKeyDialog created={setFile} close={() => setAsking(false)} />;
  return { isMissing, notice, dialog };
}

interface ConnectionFieldsProps {
  values: RelayConnection;
  saved: SavedConnection;
  errors: Partial<Record<keyof RelayConnection, string>>;
  edit: (part: Partial<RelayConnection>) => void;
  disabled?: boolean;
}

export function ConnectionFields({ values, saved, errors, edit, disabled }: ConnectionFieldsProps) {
  const isPasswordKept = keepsPassword(values, saved);
  const needsPassword = values.user.trim() !== "" && !isPasswordKept;
  const field = (key: Exclude<keyof RelayConnection, "encryption">) => ({
    ...bindInput(values[key], (value) => edit({ [key]: value })),
    error: errors[key],
    disabled,
  });
  return (
    <>
      <TextField
        label="SMTP host"
        required
        placeholder="smtp.example.com"
        {...field("host")}
        error={errors.host && "Enter only a host name, such as smtp.example.com, and check the port."}
      />
      <div className={style.pair}>
        <SelectField
          label="Encryption"
          disabled={disabled}
          value={values.encryption}
          onChange={({ target }) => edit({ encryption: target.value as RelayAddress["encryption"] })}
        >
          {Object.entries(ENCRYPTIONS).map(([value, { label }]) => (
            <option key={value} value={value}>
              {label}
            </option>
          ))}
        </SelectField>
        <TextField
          label="Port"
          inputMode="numeric"
          placeholder={ENCRYPTIONS[values.encryption].port}
          {...field("port")}
        />
      </div>
      <TextField label="User name" hint="Leave it empty if your provider needs no login." {...field("user")} />
      {!disabled && (
        <TextField
          label="Password"
          type="password"
          autoComplete="new-password"
          required={needsPassword}
          hint={
            isPasswordKept
              ? "Leave it empty to keep the saved password."
              : saved.hasPassword && needsPassword && "Enter the password again, because the connection has changed."
          }
          {...field("password")}
        />
      )}
    </>
  );
}

interface TestEmailFieldsProps {
  /** Sends the test to an address. */
  test: WriteState<string, unknown>;
  ready: boolean;
  hint: string | undefined;
  error: string | undefined;
}

export function TestEmailFields({ test, ready, hint, error }: TestEmailFieldsProps) {
  const [to, setTo] = useState("");
  const mayTest = ready && !test.busy && to.trim() !== "";
  return (
    <>
      <TextField
        label="Send a test to"
        inputMode="email"
        placeholder="you@example.com"
        hint={hint}
        error={error}
        {...bindInput(to, setTo)}
        onKeyDown={(event) => {
          if (event.key !== "Enter") return;
          // Enter should send the test email, not submit the form with untested settings.
          event.preventDefault();
          if (mayTest) test.run(to.trim());
        }}
      />
      <Button disabled={!mayTest} onClick={() => test.run(to.trim())}>
        {test.busy ? "Sending…" : "Send test email"}
      </Button>
      {test.done && <Notice tone="good">Your provider accepted the email to {test.input}.</Notice>}
    </>
  );
}
