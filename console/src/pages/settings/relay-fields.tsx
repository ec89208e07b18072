// The fields that the default relay and named relays share.
import { useState } from "react";
import { type EmailSetupStatus, Source } from "../../api/messaging/email-setup";
import { Button, Notice, SelectField, TextField, type WriteState } from "../../components";
import { bindInput } from "../../components/submit";
import { useEncryptionKey } from "./encryption-key";
import { keepsPassword, type RelayConnection, type SavedConnection } from "./relay-connection";
import { ENCRYPTIONS, type RelayAddress } from "./relay-url";
import style from "./settings.module.css";

/** Offers to create the key that a login's password needs. */
export const usePasswordKey = (status: EmailSetupStatus, user: string) =>
  useEncryptionKey(status, status.source !== Source.CONFIGURATION && user.trim() !== "", "a password");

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
