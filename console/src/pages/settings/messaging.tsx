// Topics, frequency caps, quiet hours, which endpoints and calls contact customers, and the country of phone numbers.
import { type ReactNode, useId, useState } from "react";
import {
  announce,
  Button,
  Check,
  ErrorBox,
  IconButton,
  Notice,
  Panel,
  Quiet,
  SelectField,
  Shown,
  TextField,
  Time,
  useWho,
  useWrite,
} from "../../components";
import { sentence } from "../../format/states";
import { zoneName } from "../../format/times";
import { Failed, refusal } from "../../format/api-error";
import { call, change, Journeys, keyOf, queries, toApiError, useRead } from "../../api";
import { type ContactPolicy, Templates } from "../../api/messaging/templates";
import { useCan } from "../../api/access/can";
import { countries } from "./countries";
import { type Cap, type Policy, type QuietHours, readPolicy, type Unit, units, writePolicy } from "./policy";
import { Topics } from "./topics";
import shared from "./access.module.css";
import style from "./settings.module.css";

/** The choices for how long a cap may postpone a message. The empty one is the server's default. */
const delays = new Map([
  ["12h", "12 hours"],
  ["1d", "1 day"],
  ["", "3 days"],
  ["7d", "1 week"],
  ["14d", "2 weeks"],
]);

interface NamesProps {
  legend: string;
  names: readonly string[];
  chosen: readonly string[];
  /** Always checked. */
  locked?: readonly string[];
  set: (chosen: string[]) => void;
}

const Names = ({ legend, names, chosen, locked = [], set }: NamesProps) => (
  <fieldset className={style.names}>
    <legend>{legend}</legend>
    {names.map((name) => (
      <Check
        key={name}
        label={name === "email" ? "Email" : name}
        checked={chosen.includes(name) || locked.includes(name)}
        disabled={locked.includes(name)}
        onChange={({ target }) => set(target.checked ? [...chosen, name] : chosen.filter((other) => other !== name))}
      />
    ))}
  </fieldset>
);

interface RulesProps<T> {
  noun: string;
  rules: readonly T[];
  blank: T;
  names: readonly string[];
  set: (rules: T[]) => void;
  children: (rule: T, edit: (part: Partial<T>) => void) => ReactNode;
}

function Rules<T extends { of: string[] }>({ noun, rules, blank, names, set, children }: RulesProps<T>) {
  return (
    <>
      {rules.map((rule, at) => {
        const edit = (part: Partial<T>) => set(rules.with(at, { ...rule, ...part }));
        return (
          // Rules have no identity other than their position.
          // oxlint-disable-next-line react/no-array-index-key
          <fieldset key={at} className={style.rule} aria-label={`${noun} ${at + 1}`}>
            {children(rule, edit)}
            <Names legend="Applies to" names={names} chosen={rule.of} set={(of) => edit({ of } as Partial<T>)} />
            <IconButton
              icon="trash"
              needs="workspace.write"
              small
              label={`Remove ${noun.toLowerCase()} ${at + 1}`}
              onClick={() => set(rules.toSpliced(at, 1))}
            />
            {rule.of.length === 0 && <Notice tone="bad">Select at least one channel.</Notice>}
          </fieldset>
        );
      })}
      <Button needs="workspace.write" small onClick={() => set([...rules, blank])}>
        Add {noun.toLowerCase()}
      </Button>
    </>
  );
}

function Channels({ names, chosen, locked, set }: Omit<NamesProps, "legend">) {
  const [typed, setTyped] = useState("");
  const name = typed.trim();
  const addable = name !== "" && name !== "email" && !chosen.includes(name);
  const add = () => {
    if (addable) set([...chosen, name]);
    setTyped("");
  };
  return (
    <>
      {names.length > 0 && (
        <Names legend="These contact customers" names={names} chosen={chosen} locked={locked} set={set} />
      )}
      <div className={style.inline}>
        <TextField
          label="Name of a call"
          placeholder="send_sms"
          value={typed}
          onChange={({ target }) => setTyped(target.value)}
          onKeyDown={(event) => {
            if (event.key !== "Enter") return;
            event.preventDefault();
            add();
          }}
        />
        <Button needs="workspace.write" disabled={!addable} onClick={add}>
          Add channel
        </Button>
      </div>
    </>
  );
}

interface Draft {
  policy: Policy;
  /** The saved policy that the edits started from. */
  base: ContactPolicy | undefined;
}

function PolicyForm({ workspace, saved }: { workspace: string; saved: ContactPolicy | undefined }) {
  const who = useWho({ why: false });
  const zones = useId();
  const endpoints = useRead(Journeys.method.listEndpoints, { workspace }).data?.endpoints ?? [];
  const [draft, setDraft] = useState<Draft>();
  const stored = readPolicy(saved?.text ?? "");
  const { policy, base } = draft ?? { policy: stored, base: saved };
  const edit = (part: Partial<Policy>) => setDraft({ policy: { ...policy, ...part }, base });
  const rules = [...policy.caps, ...policy.quiet];
  const named = [stored, policy].flatMap(({ channels, caps, quiet }) => [
    ...channels,
    ...[...caps, ...quiet].flatMap(({ of }) => of),
  ]);
  const others = [...new Set([...endpoints.map(({ name }) => name), ...named])]
    .filter((name) => name !== "email")
    .toSorted();
  const names = ["email", ...others];

  const save = useWrite(async () => {
    const key = keyOf(Templates.method.getContactPolicy, { workspace });
    const latest = await call(Templates.method.getContactPolicy, { workspace });
    const text = writePolicy(base?.text ?? "", policy);
    if (![base?.text ?? "", text].includes(latest.policy?.text ?? "")) {
      queries.setQueryData(key, latest);
      throw new Failed(
        refusal(
          `${latest.policy?.actor || "Someone else"} changed these settings while you were editing`,
          "Nothing was saved. Discard your changes to see theirs.",
        ),
      );
    }
    const response = await change(Templates.method.putContactPolicy, { workspace, text, actor: who.actor() });
    queries.setQueryData(key, { policy: response.policy });
    setDraft(undefined);
    announce("Messaging settings saved");
    return response.warnings;
  }, toApiError);

  const mayEdit = useCan("workspace.write");
  return (
    <form className={style.sections} onSubmit={save.submit}>
      <Topics topics={policy.topics} set={(topics) => edit({ topics })} />
      <Panel title="Frequency caps">
        <div className={style.section}>
          <Quiet>
            Limit how many messages one customer gets across all journeys. A message over a cap is skipped or postponed;
            it always waits if the cap is about to clear. Required messages are always sent.
          </Quiet>
          <Rules<Cap>
            noun="Cap"
            rules={policy.caps}
            names={names}
            blank={{ of: ["email"], atMost: "3", amount: "7", unit: "d", postpone: false, maxDelay: "" }}
            set={(caps) => edit({ caps })}
          >
            {(cap, change) => (
              <>
                <TextField
                  label="Maximum messages"
                  type="number"
                  min={0}
                  required
                  value={cap.atMost}
                  onChange={({ target }) => change({ atMost: target.value })}
                />
                <TextField
                  label="Within"
                  type="number"
                  min={1}
                  required
                  value={cap.amount}
                  onChange={({ target }) => change({ amount: target.value })}
                />
                <SelectField
                  label="Unit"
                  value={cap.unit}
                  onChange={({ target }) => change({ unit: target.value as Unit })}
                >
                  {Object.entries(units).map(([unit, label]) => (
                    <option key={unit} value={unit}>
                      {label}
                    </option>
                  ))}
                </SelectField>
                <SelectField
                  label="Over the cap"
                  value={String(cap.postpone)}
                  onChange={({ target }) => change({ postpone: target.value === "true" })}
                >
                  <option value="false">Skip</option>
                  <option value="true">Postpone</option>
                </SelectField>
                {cap.postpone && (
                  <SelectField
                    label="Maximum delay"
                    value={cap.maxDelay}
                    onChange={({ target }) => change({ maxDelay: target.value })}
                  >
                    {[...delays].map(([delay, label]) => (
                      <option key={delay} value={delay}>
                        {label}
                      </option>
                    ))}
                    {!delays.has(cap.maxDelay) && <option>{cap.maxDelay}</option>}
                  </SelectField>
                )}
              </>
            )}
          </Rules>
        </div>
      </Panel>
      <Panel title="Quiet hours">
        <div className={style.section}>
          <Quiet>
            Messages wait until quiet hours end, unless they are required. A customer’s <code>time_zone</code> attribute
            overrides the default time zone.
          </Quiet>
          <Rules<QuietHours>
            noun="Quiet period"
            rules={policy.quiet}
            names={names}
            blank={{ of: ["email"], from: "21:00", to: "08:00", zone: zoneName() }}
            set={(quiet) => edit({ quiet })}
          >
            {(hours, change) => (
              <>
                <TextField
                  label="From"
                  type="time"
                  required
                  value={hours.from}
                  onChange={({ target }) => change({ from: target.value })}
                />
                <TextField
                  label="Until"
                  type="time"
                  required
                  value={hours.to}
                  error={hours.from === hours.to ? "Must differ from the start." : undefined}
                  onChange={({ target }) => change({ to: target.value })}
                />
                <TextField
                  label="Default time zone"
                  list={zones}
                  required
                  value={hours.zone}
                  onChange={({ target }) => change({ zone: target.value })}
                />
              </>
            )}
          </Rules>
          <datalist id={zones}>
            {Intl.supportedValuesOf("timeZone").map((zone) => (
              <option key={zone} value={zone} />
            ))}
          </datalist>
        </div>
      </Panel>
      <Panel title="Other channels">
        <div className={style.section}>
          <Quiet>
            Select the endpoints and calls that contact customers, such as an SMS gateway. Like email, they then respect
            consent and the suppression list, and are withdrawn when the customer exits. Channels with a cap or quiet
            period are included automatically.
          </Quiet>
          <Channels
            names={others}
            chosen={policy.channels}
            locked={rules.flatMap(({ of }) => of)}
            set={(channels) => edit({ channels })}
          />
        </div>
      </Panel>
      <Panel title="Phone numbers">
        <div className={style.section}>
          <Quiet>
            Numbers without a calling code are read as numbers of this country. If you choose none, such a number is
            blocked when a suppressed number of any country ends in the same digits.
          </Quiet>
          <div className={style.inline}>
            <SelectField
              label="Country"
              value={policy.country}
              onChange={({ target }) => edit({ country: target.value })}
            >
              <option value="">None</option>
              {countries.map(({ code, name }) => (
                <option key={code} value={code}>
                  {name}
                </option>
              ))}
            </SelectField>
          </div>
        </div>
      </Panel>
      {mayEdit ? who.fields : <Quiet>Only administrators can change these settings.</Quiet>}
      {save.error && <ErrorBox error={save.error} />}
      {save.data?.map((warning) => (
        <Notice key={warning} tone="warn">
          {sentence(warning)}
        </Notice>
      ))}
      <div className={style.buttons}>
        <Button
          needs="workspace.write"
          type="submit"
          look="primary"
          disabled={
            !draft ||
            save.busy ||
            who.needs.length > 0 ||
            rules.some(({ of }) => of.length === 0) ||
            policy.quiet.some(({ from, to }) => from === to)
          }
        >
          Save changes
        </Button>
        {draft ? (
          <Button
            onClick={() => {
              setDraft(undefined);
              save.reset();
            }}
          >
            Discard changes
          </Button>
        ) : (
          saved && (
            <Quiet>
              Saved <Time at={saved.savedAt} />
              {saved.actor && ` by ${saved.actor}`}
            </Quiet>
          )
        )}
      </div>
    </form>
  );
}

export default function Messaging({ workspace }: { workspace: string }) {
  const read = useRead(Templates.method.getContactPolicy, { workspace });
  const readOnly = !useCan("workspace.write");
  return (
    <Shown read={read} lines={8}>
      {({ policy }) => (
        <fieldset className={shared.plain} disabled={readOnly} aria-label="Contact policy">
          <PolicyForm key={workspace} workspace={workspace} saved={policy} />
        </fieldset>
      )}
    </Shown>
  );
}
