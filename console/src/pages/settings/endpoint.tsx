// The dialogs that create, edit and delete an endpoint.
import { type ComponentProps, useState } from "react";
import { ConfirmDialog, TextArea, TextField, useActorFields } from "../../components";
import { callWrite, type Endpoint, Journeys, refreshAll } from "../../api";
import { useSecretFields } from "../../api/integrations/secrets";
import { secretDraftOf, hasSecret, SecretField } from "../../components/secret-field";
import { CredentialFields, draftFor, toCredentialDrafts, locateCredentials } from "./credentials";
import { parseCredentialSpecs } from "./endpoint-credentials";
import style from "./settings.module.css";

const limitFields = [
  ["timeoutMs", "Timeout (ms)", "15,000"],
  ["attempts", "Attempts", "3 days"],
  ["backoffFirstMs", "First retry delay (ms)", "1,000"],
  ["backoffMaxMs", "Maximum retry delay (ms)", "3,600,000"],
  ["concurrency", "Concurrent requests", "16"],
  ["rate", "Requests per second", "no limit"],
  ["breakerFailures", "Failures before pausing", "10"],
  ["breakerPauseMs", "Pause duration (ms)", "30,000"],
] as const;

const bindTextInput = (value: string, set: (value: string) => void): ComponentProps<"input"> => ({
  value,
  onChange: (event) => set(event.target.value),
});

interface PutEndpointDialogProps {
  workspace: string;
  endpoint?: Endpoint;
  /** The names of the existing endpoints. Saving a new one under such a name would replace it. */
  taken: readonly string[];
  /** The endpoint's circuit breaker has tripped, so webhooks to it are being held back. */
  rests: boolean;
  close: () => void;
  warn: (warnings: string[]) => void;
}

export function PutEndpointDialog({
  workspace,
  endpoint,
  taken: takenNow,
  rests,
  close,
  warn,
}: PutEndpointDialogProps) {
  const who = useActorFields({ why: false });
  const [name, setName] = useState(endpoint?.name ?? "");
  // Saving adds the new name to the list while the dialog is still open.
  const [taken] = useState(takenNow);
  const isTaken = !endpoint && taken.includes(name.trim());
  const [url, setUrl] = useState(endpoint?.url ?? "");
  const secrets = useSecretFields(workspace);
  const [signing, setSigning] = useState(secretDraftOf(endpoint?.secretEnv, endpoint?.secretFile));
  const [values, setValues] = useState<Record<string, string>>(
    Object.fromEntries(limitFields.map(([key]) => [key, endpoint && endpoint[key] !== 0 ? String(endpoint[key]) : ""])),
  );
  const [definition, setDefinition] = useState(endpoint?.definition ?? "");
  const [drafts, setDrafts] = useState(toCredentialDrafts(endpoint?.credentials));
  const needed = parseCredentialSpecs(definition);
  const submit = async () => {
    const had = endpoint?.credentials.map((credential) => credential.name) ?? [];
    const chosen = Object.fromEntries(limitFields.map(([key]) => [key, Number(values[key] || 0)]));
    const given = needed.filter((one) => hasSecret(draftFor(drafts, one.name)) || had.includes(one.name));
    const saving = secrets.begin(name.trim(), who.actor());
    const secret = await saving.locate(signing, "signing_secret");
    const next = {
      name: name.trim(),
      url: url.trim(),
      secretEnv: secret.env,
      secretFile: secret.file,
      // The server treats an empty definition as "unchanged", so send `{}` to clear it.
      definition: definition.trim() === "" && endpoint?.definition ? "{}" : definition,
      credentials: await locateCredentials(saving, given, drafts),
      ...chosen,
    };
    const request = { workspace, endpoint: next, actor: who.actor() };
    warn((await callWrite(Journeys.method.putEndpoint, request).finally(refreshAll)).warnings);
    await saving.finish();
  };
  return (
    <ConfirmDialog
      title={endpoint ? `Edit ${endpoint.name}` : "New endpoint"}
      verb={endpoint ? "Save endpoint" : "Create endpoint"}
      ready={name.trim() !== "" && !isTaken && /^https?:\/\/./.test(url.trim())}
      needs={who.needs}
      close={close}
      act={submit}
      done={`Endpoint ${name.trim()} saved`}
    >
      {rests && <p>Saving, even without changes, immediately sends any waiting webhooks.</p>}
      {who.fields}
      {!endpoint && (
        <TextField
          label="Name"
          hint="Journeys refer to the endpoint by this name."
          error={isTaken ? "An endpoint with this name already exists." : undefined}
          data-first
          {...bindTextInput(name, setName)}
        />
      )}
      <TextField label="URL" placeholder="https://" inputMode="url" {...bindTextInput(url, setUrl)} />
      <SecretField
        label="Signing secret"
        hint="Optional. To rotate it, put the new and old secrets on separate lines."
        optional
        secrets={secrets}
        draft={signing}
        set={setSigning}
      />
      <details open={Boolean(endpoint?.definition) || undefined}>
        <summary>Authentication and operations</summary>
        <div className={style.section}>
          <TextArea
            code
            label="Definition"
            hint="YAML with auth and operations. Saving an integration replaces its endpoint’s definition."
            rows={8}
            value={definition}
            onChange={({ target }) => setDefinition(target.value)}
          />
          <CredentialFields needed={needed} secrets={secrets} drafts={drafts} set={setDrafts} />
        </div>
      </details>
      <details>
        <summary>Retries and limits</summary>
        <div className={style.pair}>
          {limitFields.map(([key, label, usual]) => (
            <TextField
              key={key}
              label={label}
              type="number"
              min={0}
              step={key === "rate" ? "any" : 1}
              placeholder={usual}
              {...bindTextInput(values[key] ?? "", (value) => setValues({ ...values, [key]: value }))}
            />
          ))}
        </div>
      </details>
    </ConfirmDialog>
  );
}

export function DeleteEndpointDialog({
  workspace,
  name,
  close,
}: {
  workspace: string;
  name: string;
  close: () => void;
}) {
  const who = useActorFields({ why: false });
  const submit = () =>
    callWrite(Journeys.method.deleteEndpoint, { workspace, name, actor: who.actor() }).finally(refreshAll);
  return (
    <ConfirmDialog
      title={`Delete ${name}`}
      verb="Delete endpoint"
      danger
      needs={who.needs}
      close={close}
      act={submit}
      done={`Endpoint ${name} deleted`}
    >
      <p>Webhooks to this endpoint will fail. You can’t delete an endpoint that a journey uses.</p>
      {who.fields}
    </ConfirmDialog>
  );
}
