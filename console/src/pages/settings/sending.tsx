// The cluster's email provider, sender, public URL and tracking.
import { useState } from "react";
import { Link } from "../../routing";
import { callWrite, refreshAll, useRead } from "../../api";
import { EmailSetup, type EmailSetupStatus, Secrets, Source } from "../../api/messaging/email-setup";
import {
  Button,
  Checkbox,
  ConfirmDialog,
  ErrorBox,
  Notice,
  Panel,
  MutedText,
  SelectField,
  ReadResult,
  TextField,
  useWrite,
} from "../../components";
import { ExposureWarning } from "../../components/exposure-warning";
import { bindInput } from "../../components/submit";
import { fieldErrors } from "../../format/api-error";
import { currentUserName } from "../../format/me";
import { toSentence } from "../../format/states";
import { ENCRYPTIONS, formatRelayUrl, type RelayAddress, parseRelayUrl } from "./relay-url";
import style from "./settings.module.css";

/** Long enough for a slow SMTP server. */
const SEND_TIMEOUT_MS = 60_000;
const PRIVATE_URL_PATTERN = /^https?:\/\/(?:localhost\b|127\.|10\.|192\.168\.|172\.(?:1[6-9]|2\d|3[01])\.|\[::1\])/i;

const toFormValues = ({ settings }: EmailSetupStatus) => ({
  ...parseRelayUrl(settings?.relay ?? ""),
  user: settings?.user ?? "",
  password: "",
  from: settings?.from ?? "",
  publicUrl: settings?.publicUrl ?? "",
  tracking: settings?.tracking ?? false,
});
type FormValues = ReturnType<typeof toFormValues>;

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

function RemoveDialog({ close }: { close: () => void }) {
  const remove = async () => {
    await callWrite(EmailSetup.method.delete, { actor: currentUserName() });
    await refreshAll();
  };
  return (
    <ConfirmDialog
      title="Remove the email provider?"
      verb="Remove provider"
      done="Provider removed"
      danger
      close={close}
      act={remove}
    >
      <p>
        Every workspace will skip its emails, including those that are waiting. To send them later, pause sending
        instead.
      </p>
    </ConfirmDialog>
  );
}

function EmailSetupForm({ status }: { status: EmailSetupStatus }) {
  const [edits, setEdits] = useState<Partial<FormValues>>({});
  const [asking, setAsking] = useState<"key" | "removal">();
  const [keyFile, setKeyFile] = useState<string>();
  const [to, setTo] = useState("");
  const isFixed = status.source === Source.CONFIGURATION;
  const saved = toFormValues(status);
  const values = { ...saved, ...edits };
  const { user, password, from, publicUrl, tracking } = values;
  const isSameRelay = formatRelayUrl(values) === formatRelayUrl(saved);
  const relay = isSameRelay ? status.settings?.relay : formatRelayUrl(values);
  const request = { settings: { relay, user, from, publicUrl, tracking }, password };
  const keepsPassword = status.hasPassword && isSameRelay && user.trim() === saved.user;
  const needsKey = !isFixed && user.trim() !== "" && status.keyProblem !== "";
  const isChanged = Object.keys(edits).length > 0;

  const save = useWrite(async () => {
    await callWrite(EmailSetup.method.put, { ...request, actor: currentUserName() });
    await refreshAll();
    setEdits({});
  });
  const test = useWrite((to: string) =>
    callWrite(EmailSetup.method.sendTest, { to, ...(isChanged && request) }, SEND_TIMEOUT_MS),
  );
  const mayTest = !test.busy && to.trim() !== "" && values.host.trim() !== "";
  const edit = (part: Partial<FormValues>) => {
    save.reset();
    test.reset();
    setEdits({ ...edits, ...part });
  };
  const { errors, rest } = fieldErrors(save.error ?? test.error, {
    host: "settings.relay",
    user: "settings.user",
    password: "password",
    from: "settings.from",
    publicUrl: "settings.public_url",
    to: "to",
  });
  const field = (key: Exclude<keyof FormValues, "tracking" | "encryption">) => ({
    ...bindInput(values[key], (value) => edit({ [key]: value })),
    error: key === "port" ? undefined : errors[key],
    disabled: isFixed || (key === "publicUrl" && status.publicUrlIsConfigured),
  });
  return (
    <>
      {isFixed && (
        <Notice tone="warn">These settings come from the server’s configuration, and can only be changed there.</Notice>
      )}
      <form className={style.content} onSubmit={save.submit}>
        <Panel title="Email provider">
          <div className={style.form}>
            <MutedText>Copy the SMTP details from your provider. All workspaces send through it.</MutedText>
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
                disabled={isFixed}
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
            {!isFixed && (
              <TextField
                label="Password"
                type="password"
                autoComplete="new-password"
                required={user.trim() !== "" && !keepsPassword}
                hint={
                  keepsPassword
                    ? "Leave it empty to keep the saved password."
                    : status.hasPassword &&
                      user.trim() !== "" &&
                      "Enter the password again, because the connection has changed."
                }
                {...field("password")}
              />
            )}
            {needsKey && (
              <Notice tone="warn">
                {status.canCreateKey
                  ? "This server needs an encryption key before it can store a password."
                  : toSentence(status.keyProblem)}
              </Notice>
            )}
            {needsKey && status.canCreateKey && <Button onClick={() => setAsking("key")}>Create a key…</Button>}
            {keyFile && (
              <Notice tone="good">
                Key created. Keep a copy of <code>{keyFile}</code>.
              </Notice>
            )}
          </div>
        </Panel>
        <Panel title="Sender and links">
          <div className={style.form}>
            <TextField
              label="Sender"
              required
              placeholder="Acme <hello@example.com>"
              hint="Use an address that your provider has verified."
              {...field("from")}
            />
            <TextField
              label="Public URL"
              placeholder="https://journeys.example.com"
              hint={
                status.publicUrlIsConfigured
                  ? "Set in the server’s configuration."
                  : "This server’s address on the internet. Unsubscribe links, pictures and tracking need it."
              }
              {...field("publicUrl")}
            />
            {PRIVATE_URL_PATTERN.test(publicUrl) && (
              <Notice tone="warn">Readers outside your network cannot reach this address.</Notice>
            )}
            <Checkbox
              label="Track opens and clicks"
              hint="You may need your readers’ consent."
              disabled={isFixed}
              checked={tracking}
              onChange={({ target }) => edit({ tracking: target.checked })}
            />
          </div>
        </Panel>
        <Panel title="Test">
          <div className={style.form}>
            <TextField
              label="Send a test to"
              inputMode="email"
              placeholder="you@example.com"
              hint={!isFixed && "The test uses the settings above, even before you save them."}
              error={errors.to}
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
          </div>
        </Panel>
        {rest && <ErrorBox error={rest} />}
        {!rest && (save.error ?? test.error) && <Notice tone="bad">Correct the marked field above.</Notice>}
        {save.done && status.source === Source.SAVED && (
          <Notice tone="good">Settings saved. They apply from the next email.</Notice>
        )}
        {save.done && status.exposureWarning && (
          <Notice tone="warn">
            <ExposureWarning warning={status.exposureWarning} />
          </Notice>
        )}
        {!isFixed && (
          <div className={style.buttons}>
            <Button type="submit" look="primary" disabled={save.busy || !isChanged || needsKey}>
              Save settings
            </Button>
            {status.source === Source.SAVED && <Button onClick={() => setAsking("removal")}>Remove provider…</Button>}
            {needsKey && <MutedText>Saving a password needs an encryption key.</MutedText>}
          </div>
        )}
      </form>
      {asking === "key" && <CreateKeyDialog created={setKeyFile} close={() => setAsking(undefined)} />}
      {asking === "removal" && <RemoveDialog close={() => setAsking(undefined)} />}
    </>
  );
}

export default function SendingSection() {
  return (
    <ReadResult read={useRead(EmailSetup.method.get, {})}>
      {(status) =>
        status.source === Source.INBOX ? (
          <Panel title="Email provider">
            <p>
              This is a trial server, so it collects email in the <Link to={{ page: "inbox" }}>inbox</Link>. To send
              real email, start a server with <code>sojourn serve</code> and set up your provider on this page.
            </p>
          </Panel>
        ) : (
          <EmailSetupForm status={status} />
        )
      }
    </ReadResult>
  );
}
