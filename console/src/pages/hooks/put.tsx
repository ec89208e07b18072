// Creates or edits a hook that maps the fields of a payload to a signal.
import { useId, useState } from "react";
import { navigate, type Identifier } from "../../routing";
import {
  Button,
  Checkbox,
  ChoiceGroup,
  ConfirmDialog,
  IconButton,
  Notice,
  TextArea,
  TextField,
  useActorFields,
} from "../../components";
import { useSecretFields } from "../../api/integrations/secrets";
import { secretDraftOf, hasSecret, SecretField } from "../../components/secret-field";
import { bindInput } from "../../components/submit";
import { callWrite, refreshAll, formatPlainValue } from "../../api";
import { type Hook, Hooks } from "../../api/integrations/hooks";
import { splitCommaList, NameField, unmetNameRequirements } from "./fields";
import style from "./hooks.module.css";
import { jsonPointersOf, valueAtPointer } from "./places";

/** A sample payload, and the ID of the `<datalist>` that suggests its JSON pointers. */
interface SamplePayload {
  body: unknown;
  list: string;
}

const sampleValueHint = ({ body }: SamplePayload, place: string): string | undefined => {
  if (body === undefined || place === "") return undefined;
  const value = valueAtPointer(body, place);
  const text = formatPlainValue(value);
  return value === undefined ? "Not in the sample payload" : text.length > 80 ? `${text.slice(0, 80)}…` : text;
};

interface PointerFieldProps {
  label: string;
  example: SamplePayload;
  value: string;
  set: (value: string) => void;
  usual?: string;
}

const PointerField = ({ label, example, value, set, usual }: PointerFieldProps) => (
  <TextField
    label={label}
    code
    list={example.list}
    placeholder={usual}
    hint={sampleValueHint(example, value.trim())}
    {...bindInput(value, set)}
  />
);

interface PointerRowsProps {
  title: string;
  name: string;
  place: string;
  example: SamplePayload;
  pairs: readonly Identifier[];
  set: (pairs: Identifier[]) => void;
}

/** Editable rows that each map a name to a JSON pointer into the payload. */
function PointerRows({ title, name, place, example, pairs, set }: PointerRowsProps) {
  const put = (at: number, next: Partial<Identifier>) =>
    set(pairs.map((pair, number) => (number === at ? { ...pair, ...next } : pair)));
  return (
    <fieldset className={style.pairs}>
      <legend>{title}</legend>
      {pairs.map((pair, at) => (
        // Rows have no identity other than their position.
        // oxlint-disable-next-line react/no-array-index-key
        <div key={at}>
          <TextField label="Name" placeholder={name} {...bindInput(pair.name, (next) => put(at, { name: next }))} />
          <PointerField
            label="Field"
            usual={place}
            example={example}
            value={pair.value}
            set={(value) => put(at, { value })}
          />
          <IconButton
            icon="close"
            label={`Remove ${pair.name || "this row"}`}
            small
            onClick={() => set(pairs.filter((_, number) => number !== at))}
          />
        </div>
      ))}
      <Button small onClick={() => set([...pairs, { name: "", value: "" }])}>
        Add
      </Button>
    </fieldset>
  );
}

const signatureChecks = [
  ["none", "None (secret URL)"],
  ["signed", "Standard Webhooks"],
  ["hmac", "HMAC in a header"],
] as const;
type SignatureCheckKind = (typeof signatureChecks)[number][0];

const signatureCheckKindOf = ({ check }: Hook): SignatureCheckKind =>
  check === undefined ? "none" : check.header === "" ? "signed" : "hmac";

function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}

const cleanPairs = (pairs: readonly Identifier[]) =>
  pairs
    .map(({ name, value }) => ({ name: name.trim(), value: value.trim() }))
    .filter(({ name, value }) => name !== "" || value !== "");

interface PutHookDialogProps {
  workspace: string;
  hook?: Hook;
  /** Names that other hooks have. */
  taken?: readonly string[];
  /** The latest payload, as a sample. */
  last: string;
  close: () => void;
}

export function PutHookDialog({ workspace, hook, taken = [], last, close }: PutHookDialogProps) {
  const who = useActorFields({ why: false });
  const list = useId();
  const [text, setText] = useState(last);
  const [name, setName] = useState(hook?.name ?? "");
  const [places, setPlaces] = useState({
    type: hook?.type ?? "",
    typeAt: hook?.typeAt ?? "",
    idAt: hook?.idAt ?? "",
    timeAt: hook?.timeAt ?? "",
    dataAt: hook?.dataAt ?? "",
    timeZone: hook?.timeZone ?? "",
  });
  const [each, setEach] = useState(hook?.each);
  const [idParts, setIdParts] = useState(hook?.idParts.join(", ") ?? "");
  const [noId, setNoId] = useState(hook?.noId ?? false);
  const [customer, setCustomer] = useState<Identifier[]>(hook?.customer ?? [{ name: "email", value: "" }]);
  const [attributes, setAttributes] = useState<Identifier[]>(hook?.attributes ?? []);
  const [kind, setKind] = useState<SignatureCheckKind>(hook ? signatureCheckKindOf(hook) : "none");
  const [header, setHeader] = useState(hook?.check?.header ?? "");
  const secrets = useSecretFields(workspace);
  const [secret, setSecret] = useState(secretDraftOf(hook?.check?.secretEnv, hook?.check?.secretFile));
  const [rate, setRate] = useState(hook?.rate ? String(hook.rate) : "");
  // Computed once, so that the extra options don't collapse when the user clears a field.
  const [hasMore] = useState(attributes.length > 0 || places.dataAt + places.idAt + places.timeAt + idParts !== "");
  const payload = tryParseJson(text);
  const events = each === undefined ? payload : valueAtPointer(payload, each.trim());
  const example = { body: each !== undefined && Array.isArray(events) ? (events[0] as unknown) : events, list };
  const set = (key: keyof typeof places) => (value: string) => setPlaces({ ...places, [key]: value });
  const renderPointerField = (key: keyof typeof places, label: string, usual: string) => (
    <PointerField label={label} usual={usual} example={example} value={places[key]} set={set(key)} />
  );
  const trimmed = <T extends Record<string, string>>(values: T) =>
    Object.fromEntries(Object.entries(values).map(([key, value]) => [key, value.trim()])) as T;
  const submit = async () => {
    const saving = secrets.begin(name.trim(), who.actor());
    const location = kind === "none" ? undefined : await saving.locate(secret, "webhook_secret");
    const check = location && {
      header: kind === "signed" ? "" : header.trim(),
      secretEnv: location.env,
      secretFile: location.file,
    };
    const next = {
      ...trimmed(places),
      name: name.trim(),
      noId,
      each: each?.trim(),
      idParts: noId ? [] : splitCommaList(idParts),
      customer: cleanPairs(customer),
      attributes: cleanPairs(attributes),
      check,
      rate: Number(rate || 0),
    };
    await callWrite(Hooks.method.put, { workspace, hook: next, actor: who.actor(), unsigned: kind === "none" });
    await saving.finish();
    void refreshAll();
    navigate({ page: "hooks", at: next.name });
  };
  const needs = [
    ...who.needs,
    ...unmetNameRequirements(name, taken),
    ...(places.type.trim() === "" && places.typeAt.trim() === "" ? ["a signal type"] : []),
    ...(cleanPairs(customer).some((one) => one.name !== "" && one.value !== "") ? [] : ["an identifier"]),
    ...(kind === "hmac" && header.trim() === "" ? ["a header"] : []),
    ...(kind === "hmac" && !hasSecret(secret) ? ["a secret"] : []),
  ];
  return (
    <ConfirmDialog
      title={hook ? `Edit ${hook.name}` : "New incoming webhook"}
      verb={hook ? "Save" : "Create"}
      wide
      needs={needs}
      close={close}
      act={submit}
      done={`Webhook ${name.trim()} saved`}
    >
      {who.fields}
      {!hook && <NameField name={name} set={setName} taken={taken} />}
      <TextArea
        label="Sample payload (optional)"
        code
        rows={4}
        value={text}
        error={text.trim() !== "" && payload === undefined ? "This is not valid JSON." : undefined}
        hint="Used to suggest fields below. It isn’t saved."
        onChange={({ target }) => setText(target.value)}
      />
      <datalist id={list}>
        {jsonPointersOf(example.body).map((one) => (
          <option key={one} value={one} />
        ))}
      </datalist>
      <Checkbox
        label="A payload has several events"
        hint="Each event becomes a signal."
        checked={each !== undefined}
        onChange={({ target }) => setEach(target.checked ? "" : undefined)}
      />
      {each !== undefined && (
        <TextField
          label="List of events"
          code
          placeholder="the whole payload"
          hint="For example /events. The fields below are read from each event."
          {...bindInput(each, setEach)}
        />
      )}
      <div className={style.pair}>
        <TextField
          label={places.typeAt.trim() === "" ? "Signal type" : "Signal type prefix"}
          placeholder={places.typeAt.trim() === "" ? "web.form.submitted" : "mail."}
          {...bindInput(places.type, set("type"))}
        />
        {renderPointerField("typeAt", "Or read the type from", "/type")}
      </div>
      <PointerRows
        title="Identifier"
        name="email"
        place="/data/customer/email"
        example={example}
        pairs={customer}
        set={setCustomer}
      />
      <details open={hasMore}>
        <summary>Data, ID, time and attributes</summary>
        <div className={style.more}>
          <div className={style.pair}>
            {renderPointerField("dataAt", "Data", "the whole payload")}
            {renderPointerField("timeAt", "Time", "time of receipt")}
            <TextField
              label="Zone of times without an offset"
              placeholder="Europe/Amsterdam"
              {...bindInput(places.timeZone, set("timeZone"))}
            />
            {!noId && renderPointerField("idAt", "ID", "webhook-id header or a hash")}
            {!noId && (
              <TextField
                label="Further parts of the ID"
                code
                placeholder="/updated_at, header:X-Event-Id"
                {...bindInput(idParts, setIdParts)}
              />
            )}
            <TextField
              label="Signals per second, per node"
              type="number"
              min={0}
              step="any"
              placeholder="100, or 10,000 if signed"
              {...bindInput(rate, setRate)}
            />
          </div>
          <Checkbox
            label="Treat identical payloads as separate signals"
            hint="By default, repeated deliveries are ignored."
            checked={noId}
            onChange={({ target }) => {
              setNoId(target.checked);
              if (target.checked) set("idAt")("");
            }}
          />
          <PointerRows
            title="Customer attributes"
            name="name"
            place="/data/customer/name"
            example={example}
            pairs={attributes}
            set={setAttributes}
          />
        </div>
      </details>
      <div className={style.more}>
        <div>
          <h3 className={style.legend}>Authentication</h3>
          <ChoiceGroup label="Authentication" value={kind} options={signatureChecks} choose={setKind} />
        </div>
        {hook?.check && kind === "none" && (
          <Notice tone="warn">Without authentication, anyone who knows the URL can send signals.</Notice>
        )}
        {kind === "hmac" && (
          <TextField
            label="Header with the HMAC-SHA256 of the body"
            placeholder="X-Signature"
            {...bindInput(header, setHeader)}
          />
        )}
        {kind !== "none" && (
          <SecretField
            label="Secret"
            hint={kind === "signed" ? "Leave it empty to generate a secret." : undefined}
            optional={kind === "signed"}
            secrets={secrets}
            draft={secret}
            set={setSecret}
          />
        )}
      </div>
    </ConfirmDialog>
  );
}
