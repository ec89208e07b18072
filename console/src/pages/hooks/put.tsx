// Creates or edits a hook that maps the fields of a payload to a signal.
import { useId, useState } from "react";
import { go, type Identifier } from "../../routing";
import { Button, Check, Choice, Decision, IconButton, Notice, TextArea, TextField, useWho } from "../../components";
import { useSecretFields } from "../../api/integrations/secrets";
import { draftOf, hasSecret, SecretField } from "../../components/secret-field";
import { bind } from "../../components/submit";
import { change, refreshAll, showPlain } from "../../api";
import { type Hook, Hooks } from "../../api/integrations/hooks";
import { listOf, NameField, nameNeeds } from "./fields";
import style from "./hooks.module.css";
import { placesOf, valueAt } from "./places";

/** A sample payload, and the ID of the `<datalist>` that suggests its JSON pointers. */
interface Example {
  body: unknown;
  list: string;
}

const found = ({ body }: Example, place: string): string | undefined => {
  if (body === undefined || place === "") return undefined;
  const value = valueAt(body, place);
  const text = showPlain(value);
  return value === undefined ? "Not in the sample payload" : text.length > 80 ? `${text.slice(0, 80)}…` : text;
};

interface PlaceProps {
  label: string;
  example: Example;
  value: string;
  set: (value: string) => void;
  usual?: string;
}

const Place = ({ label, example, value, set, usual }: PlaceProps) => (
  <TextField
    label={label}
    code
    list={example.list}
    placeholder={usual}
    hint={found(example, value.trim())}
    {...bind(value, set)}
  />
);

interface PairsProps {
  title: string;
  name: string;
  place: string;
  example: Example;
  pairs: readonly Identifier[];
  set: (pairs: Identifier[]) => void;
}

/** Editable rows that each map a name to a JSON pointer into the payload. */
function Pairs({ title, name, place, example, pairs, set }: PairsProps) {
  const put = (at: number, next: Partial<Identifier>) =>
    set(pairs.map((pair, number) => (number === at ? { ...pair, ...next } : pair)));
  return (
    <fieldset className={style.pairs}>
      <legend>{title}</legend>
      {pairs.map((pair, at) => (
        // Rows have no identity other than their position.
        // oxlint-disable-next-line react/no-array-index-key
        <div key={at}>
          <TextField label="Name" placeholder={name} {...bind(pair.name, (next) => put(at, { name: next }))} />
          <Place label="Field" usual={place} example={example} value={pair.value} set={(value) => put(at, { value })} />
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

const checks = [
  ["none", "None (secret URL)"],
  ["signed", "Standard Webhooks"],
  ["hmac", "HMAC in a header"],
] as const;
type CheckKind = (typeof checks)[number][0];

const kindOf = ({ check }: Hook): CheckKind => (check === undefined ? "none" : check.header === "" ? "signed" : "hmac");

function read(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}

const clean = (pairs: readonly Identifier[]) =>
  pairs
    .map(({ name, value }) => ({ name: name.trim(), value: value.trim() }))
    .filter(({ name, value }) => name !== "" || value !== "");

interface PutProps {
  workspace: string;
  hook?: Hook;
  /** Names that other hooks have. */
  taken?: readonly string[];
  /** The latest payload, as a sample. */
  last: string;
  close: () => void;
}

export function PutHook({ workspace, hook, taken = [], last, close }: PutProps) {
  const who = useWho({ why: false });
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
  const [kind, setKind] = useState<CheckKind>(hook ? kindOf(hook) : "none");
  const [header, setHeader] = useState(hook?.check?.header ?? "");
  const secrets = useSecretFields(workspace);
  const [secret, setSecret] = useState(draftOf(hook?.check?.secretEnv, hook?.check?.secretFile));
  const [rate, setRate] = useState(hook?.rate ? String(hook.rate) : "");
  // Computed once, so that the extra options don't collapse when the user clears a field.
  const [hasMore] = useState(attributes.length > 0 || places.dataAt + places.idAt + places.timeAt + idParts !== "");
  const payload = read(text);
  const events = each === undefined ? payload : valueAt(payload, each.trim());
  const example = { body: each !== undefined && Array.isArray(events) ? (events[0] as unknown) : events, list };
  const set = (key: keyof typeof places) => (value: string) => setPlaces({ ...places, [key]: value });
  const place = (key: keyof typeof places, label: string, usual: string) => (
    <Place label={label} usual={usual} example={example} value={places[key]} set={set(key)} />
  );
  const trimmed = <T extends Record<string, string>>(values: T) =>
    Object.fromEntries(Object.entries(values).map(([key, value]) => [key, value.trim()])) as T;
  const act = async () => {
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
      idParts: noId ? [] : listOf(idParts),
      customer: clean(customer),
      attributes: clean(attributes),
      check,
      rate: Number(rate || 0),
    };
    await change(Hooks.method.put, { workspace, hook: next, actor: who.actor() });
    await saving.finish();
    void refreshAll();
    go({ page: "hooks", at: next.name });
  };
  const needs = [
    ...who.needs,
    ...nameNeeds(name, taken),
    ...(places.type.trim() === "" && places.typeAt.trim() === "" ? ["a signal type"] : []),
    ...(clean(customer).some((one) => one.name !== "" && one.value !== "") ? [] : ["an identifier"]),
    ...(kind === "hmac" && header.trim() === "" ? ["a header"] : []),
    ...(kind === "hmac" && !hasSecret(secret) ? ["a secret"] : []),
  ];
  return (
    <Decision
      title={hook ? `Edit ${hook.name}` : "New incoming webhook"}
      verb={hook ? "Save" : "Create"}
      wide
      needs={needs}
      close={close}
      act={act}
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
        {placesOf(example.body).map((one) => (
          <option key={one} value={one} />
        ))}
      </datalist>
      <Check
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
          {...bind(each, setEach)}
        />
      )}
      <div className={style.pair}>
        <TextField
          label={places.typeAt.trim() === "" ? "Signal type" : "Signal type prefix"}
          placeholder={places.typeAt.trim() === "" ? "web.form.submitted" : "mail."}
          {...bind(places.type, set("type"))}
        />
        {place("typeAt", "Or read the type from", "/type")}
      </div>
      <Pairs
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
            {place("dataAt", "Data", "the whole payload")}
            {place("timeAt", "Time", "time of receipt")}
            <TextField
              label="Zone of times without an offset"
              placeholder="Europe/Amsterdam"
              {...bind(places.timeZone, set("timeZone"))}
            />
            {!noId && place("idAt", "ID", "webhook-id header or a hash")}
            {!noId && (
              <TextField
                label="Further parts of the ID"
                code
                placeholder="/updated_at, header:X-Event-Id"
                {...bind(idParts, setIdParts)}
              />
            )}
            <TextField
              label="Signals per second, per node"
              type="number"
              min={0}
              step="any"
              placeholder="100, or 10,000 if signed"
              {...bind(rate, setRate)}
            />
          </div>
          <Check
            label="Treat identical payloads as separate signals"
            hint="By default, repeated deliveries are ignored."
            checked={noId}
            onChange={({ target }) => {
              setNoId(target.checked);
              if (target.checked) set("idAt")("");
            }}
          />
          <Pairs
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
          <Choice label="Authentication" value={kind} options={checks} choose={setKind} />
        </div>
        {hook?.check && kind === "none" && (
          <Notice tone="warn">Without authentication, anyone who knows the URL can send signals.</Notice>
        )}
        {kind === "hmac" && (
          <TextField
            label="Header with the HMAC-SHA256 of the body"
            placeholder="X-Signature"
            {...bind(header, setHeader)}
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
    </Decision>
  );
}
