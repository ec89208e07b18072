// Creates or edits a hook that a document defines, and previews its signals.
import { useState } from "react";
import { navigate } from "../../routing";
import { ConfirmDialog, Notice, MutedText, Tag, TextArea, TextField, useActorFields } from "../../components";
import { useSecretFields } from "../../api/integrations/secrets";
import { secretDraftOf, SecretField } from "../../components/secret-field";
import { bindInput } from "../../components/submit";
import { callWrite, formatJsonBytes, refreshAll, useRead, useDebounced } from "../../api";
import { type Hook, Hooks, type PreviewedEvent } from "../../api/integrations/hooks";
import style from "./hooks.module.css";
import { describeOutcome, verifiesSignature } from "./outcomes";
import { NameField, unmetNameRequirements } from "./fields";

const starterDocument = `each: body
type: '"shop." + item.type'
id: item.id
customer:
  email: item.email
`;

/** The most events to preview from a sample. */
const MAX_PREVIEW_EVENTS = 10;

/** Reads lines such as `X-Topic: orders/paid`. */
const parseHeaders = (text: string) =>
  Object.fromEntries(
    text.split("\n").flatMap((line) => {
      const cut = line.indexOf(":");
      return cut > 0 ? [[line.slice(0, cut).trim(), line.slice(cut + 1).trim()] as const] : [];
    }),
  );

function EventPreview({ event: { signal, outcome, message, optOuts, deliveryFailure } }: { event: PreviewedEvent }) {
  const { words, tone } = describeOutcome(outcome);
  const effects = (
    <>
      {optOuts.length > 0 && <MutedText>; suppresses {optOuts.join(", ")}</MutedText>}
      {deliveryFailure && <MutedText>; records a failed delivery to {deliveryFailure}</MutedText>}
    </>
  );
  if (!signal)
    return (
      <li>
        <Tag tone={tone}>{words}:</Tag> {message}
        {effects}
      </li>
    );
  return (
    <li>
      <details className={style.body}>
        <summary>
          {signal.type}
          {signal.identifiers.length > 0 && " for "}
          {signal.identifiers.map(({ name, value }) => `${name} ${value}`).join(", ")}
          {effects}
          {message !== "" && <MutedText>; {message}</MutedText>}
        </summary>
        <pre>{`ID: ${signal.id}\n${formatJsonBytes(signal.data)}`}</pre>
      </details>
    </li>
  );
}

function DocumentPreview(props: { workspace: string; document: string; body: string; headers: string }) {
  const [document, body, headers] = [
    useDebounced(props.document, 400),
    useDebounced(props.body, 400),
    useDebounced(props.headers, 400),
  ];
  const { data, error } = useRead(
    Hooks.method.preview,
    { workspace: props.workspace, hook: { name: "preview", document }, body, headers: parseHeaders(headers) },
    { every: false, when: document.trim() !== "", keep: 2 },
  );
  if (error) return <Notice tone="bad">{error.fields[0]?.description ?? error.detail ?? error.title}</Notice>;
  if (!data || body.trim() === "") return null;
  const more = data.events.length - MAX_PREVIEW_EVENTS;
  return (
    <section aria-label="Preview">
      <h3 className={style.legend}>Signals from this sample</h3>
      <ul className={style.events}>
        {data.events.slice(0, MAX_PREVIEW_EVENTS).map((event, at) => (
          // Events have only their position.
          // oxlint-disable-next-line react/no-array-index-key
          <EventPreview key={at} event={event} />
        ))}
      </ul>
      {more > 0 && <MutedText>and {more} more</MutedText>}
      {data.events.length === 0 && <MutedText>The sample has no events.</MutedText>}
    </section>
  );
}

interface Props {
  workspace: string;
  hook?: Hook;
  /** The names of the other hooks. */
  taken?: readonly string[];
  /** The latest payload, as a sample. */
  last: string;
  close: () => void;
}

export function PutDocumentDialog({ workspace, hook, taken = [], last, close }: Props) {
  const who = useActorFields({ why: false });
  const [name, setName] = useState(hook?.name ?? "");
  const [document, setDocument] = useState(hook?.document ?? starterDocument);
  const secrets = useSecretFields(workspace);
  const [secret, setSecret] = useState(secretDraftOf(hook?.check?.secretEnv, hook?.check?.secretFile));
  const [rate, setRate] = useState(hook?.rate ? String(hook.rate) : "");
  const [body, setBody] = useState(last);
  const [headers, setHeaders] = useState("");
  const dropsCheck = hook !== undefined && verifiesSignature(hook.document) && !verifiesSignature(document);
  const submit = async () => {
    const saving = secrets.begin(name.trim(), who.actor());
    // The server refuses a secret that the document does not use.
    const { env, file } = dropsCheck ? { env: "", file: "" } : await saving.locate(secret, "webhook_secret");
    const check = env + file === "" ? undefined : { secretEnv: env, secretFile: file };
    const next = { name: name.trim(), document, check, rate: Number(rate || 0) };
    await callWrite(Hooks.method.put, { workspace, hook: next, actor: who.actor(), unsigned: dropsCheck });
    await saving.finish();
    void refreshAll();
    navigate({ page: "hooks", at: next.name });
  };
  return (
    <ConfirmDialog
      title={hook ? `Edit ${hook.name}` : "New webhook from a document"}
      verb={dropsCheck ? "Save without verification" : hook ? "Save" : "Create"}
      wide
      needs={[...who.needs, ...unmetNameRequirements(name, taken), ...(document.trim() === "" ? ["a document"] : [])]}
      close={close}
      act={submit}
      done={`Webhook ${name.trim()} saved`}
    >
      {who.fields}
      {!hook && <NameField name={name} set={setName} taken={taken} />}
      <TextArea
        label="Document"
        code
        rows={12}
        spellCheck={false}
        hint="YAML. Its values are expressions over body, item, headers and query."
        value={document}
        onChange={({ target }) => setDocument(target.value)}
      />
      {dropsCheck ? (
        <Notice tone="warn">Without its verify section, anyone who knows the URL can send signals.</Notice>
      ) : (
        <SecretField
          label="Secret"
          hint="The sender’s secret or public key, if the document has a verify section."
          optional
          secrets={secrets}
          draft={secret}
          set={setSecret}
        />
      )}
      <div className={style.pair}>
        <TextField
          label="Signals per second, per node"
          type="number"
          min={0}
          step="any"
          placeholder="100, or 10,000 if signed"
          {...bindInput(rate, setRate)}
        />
      </div>
      <div className={style.pair}>
        <TextArea
          label="Sample payload (optional)"
          code
          rows={4}
          hint="JSON or a form. It isn’t saved or sent."
          value={body}
          onChange={({ target }) => setBody(target.value)}
        />
        <TextArea
          label="Sample headers (optional)"
          code
          rows={4}
          placeholder="X-Topic: orders/paid"
          value={headers}
          onChange={({ target }) => setHeaders(target.value)}
        />
      </div>
      <DocumentPreview workspace={workspace} document={document} body={body} headers={headers} />
    </ConfirmDialog>
  );
}
