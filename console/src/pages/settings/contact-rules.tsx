// Editors for the contact policy's frequency caps, quiet hours and channels.
import { type ReactNode, useId, useState } from "react";
import { Button, Checkbox, IconButton, Notice, Panel, MutedText, SelectField, TextField } from "../../components";
import { zoneName } from "../../format/times";
import { type FrequencyCap, type QuietHours, type PeriodUnit, periodUnits } from "./policy";
import style from "./settings.module.css";

/** The choices for how long a cap may postpone a message. The empty one is the server's default. */
const postponeOptions = new Map([
  ["12h", "12 hours"],
  ["1d", "1 day"],
  ["", "3 days"],
  ["7d", "1 week"],
  ["14d", "2 weeks"],
]);

interface NameCheckboxesProps {
  legend: string;
  names: readonly string[];
  chosen: readonly string[];
  /** Always checked. */
  locked?: readonly string[];
  set: (chosen: string[]) => void;
}

const NameCheckboxes = ({ legend, names, chosen, locked = [], set }: NameCheckboxesProps) => (
  <fieldset className={style.names}>
    <legend>{legend}</legend>
    {names.map((name) => (
      <Checkbox
        key={name}
        label={name === "email" ? "Email" : name}
        checked={chosen.includes(name) || locked.includes(name)}
        disabled={locked.includes(name)}
        onChange={({ target }) => set(target.checked ? [...chosen, name] : chosen.filter((other) => other !== name))}
      />
    ))}
  </fieldset>
);

interface RuleListProps<T> {
  noun: string;
  rules: readonly T[];
  blank: T;
  names: readonly string[];
  set: (rules: T[]) => void;
  children: (rule: T, edit: (part: Partial<T>) => void) => ReactNode;
}

function RuleList<T extends { of: string[] }>({ noun, rules, blank, names, set, children }: RuleListProps<T>) {
  return (
    <>
      {rules.map((rule, at) => {
        const edit = (part: Partial<T>) => set(rules.with(at, { ...rule, ...part }));
        return (
          // Rules have no identity other than their position.
          // oxlint-disable-next-line react/no-array-index-key
          <fieldset key={at} className={style.rule} aria-label={`${noun} ${at + 1}`}>
            {children(rule, edit)}
            <NameCheckboxes
              legend="Applies to"
              names={names}
              chosen={rule.of}
              set={(of) => edit({ of } as Partial<T>)}
            />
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

type RulePanelProps<T> = Pick<RuleListProps<T>, "rules" | "names" | "set">;

export function FrequencyCaps({ rules, names, set }: RulePanelProps<FrequencyCap>) {
  return (
    <Panel title="Frequency caps">
      <div className={style.section}>
        <MutedText>
          Limit how many messages one customer gets across all journeys. A message over a cap is skipped or postponed;
          it always waits if the cap is about to clear. Required messages are always sent.
        </MutedText>
        <RuleList<FrequencyCap>
          noun="Cap"
          rules={rules}
          names={names}
          blank={{ of: ["email"], atMost: "3", amount: "7", unit: "d", postpone: false, maxDelay: "" }}
          set={set}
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
                onChange={({ target }) => change({ unit: target.value as PeriodUnit })}
              >
                {Object.entries(periodUnits).map(([unit, label]) => (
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
                  {[...postponeOptions].map(([delay, label]) => (
                    <option key={delay} value={delay}>
                      {label}
                    </option>
                  ))}
                  {!postponeOptions.has(cap.maxDelay) && <option>{cap.maxDelay}</option>}
                </SelectField>
              )}
            </>
          )}
        </RuleList>
      </div>
    </Panel>
  );
}

export function QuietPeriods({ rules, names, set }: RulePanelProps<QuietHours>) {
  const zones = useId();
  return (
    <Panel title="Quiet hours">
      <div className={style.section}>
        <MutedText>
          Messages wait until quiet hours end, unless they are required. A customer’s <code>time_zone</code> attribute
          overrides the default time zone.
        </MutedText>
        <RuleList<QuietHours>
          noun="Quiet period"
          rules={rules}
          names={names}
          blank={{ of: ["email"], from: "21:00", to: "08:00", zone: zoneName() }}
          set={set}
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
        </RuleList>
        <datalist id={zones}>
          {Intl.supportedValuesOf("timeZone").map((zone) => (
            <option key={zone} value={zone} />
          ))}
        </datalist>
      </div>
    </Panel>
  );
}

export function Channels({ names, chosen, locked, set }: Omit<NameCheckboxesProps, "legend">) {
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
        <NameCheckboxes legend="These contact customers" names={names} chosen={chosen} locked={locked} set={set} />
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
