// The dialogs that create and change an event stream.
import { useState } from "react";
import { callWrite, Journeys, refreshAll, useRead } from "../../api";
import { type EventStream, EventStreams } from "../../api/integrations/event-streams";
import { Checkbox, ConfirmDialog, Notice, SelectField, TextField, useActorFields } from "../../components";
import { bindInput } from "../../components/submit";
import { journeyTitle } from "../../format/states";
import { formatLocalTime, toMicros, parseLocalTime, zoneName } from "../../format/times";
import style from "./access.module.css";

const EVENT_TYPE_OPTIONS = [
  ["execution.started", "A customer enters a journey"],
  ["execution.moved", "A customer moves to another stage"],
  ["execution.migrated", "A record is migrated to another version"],
  ["execution.goal_reached", "A customer reaches the goal"],
  ["execution.ended", "A record ends"],
  ["message.sent", "A message is sent"],
  ["message.skipped", "A message is skipped"],
  ["message.failed", "A message fails"],
  ["message.bounced", "An email bounces"],
  ["message.opened", "An email is opened"],
  ["message.clicked", "A link in an email is clicked"],
  ["message.replied", "An email gets a reply"],
  ["message.complained", "An email is reported as spam"],
  ["message.unsubscribed", "An email’s unsubscribe link is used"],
  ["consent.unsubscribed", "A customer opts out"],
  ["consent.subscribed", "A customer gives consent"],
  ["consent.topics_changed", "A customer’s topics change"],
  ["suppression.added", "An address is suppressed"],
  ["suppression.removed", "An address is no longer suppressed"],
] as const;

interface Props {
  workspace: string;
  close: () => void;
}

interface CheckboxGroupProps {
  legend: string;
  options: readonly (readonly [value: string, label: string])[];
  chosen: string[];
  choose: (values: string[]) => void;
}

function CheckboxGroup({ legend, options, chosen, choose }: CheckboxGroupProps) {
  return (
    <fieldset className={style.checks}>
      <legend>{legend}</legend>
      {options.map(([value, label]) => (
        <Checkbox
          key={value}
          label={label}
          checked={chosen.includes(value)}
          onChange={({ target }) => choose(target.checked ? [...chosen, value] : chosen.filter((one) => one !== value))}
        />
      ))}
    </fieldset>
  );
}

export function PutStreamDialog({ workspace, stream, close }: Props & { stream: EventStream | undefined }) {
  const who = useActorFields({ why: false });
  const saved = useRead(Journeys.method.listEndpoints, { workspace }).data;
  const published = useRead(Journeys.method.list, { workspace }, { every: false }).data?.journeys ?? [];
  const [name, setName] = useState(stream?.name ?? "");
  const [endpoint, setEndpoint] = useState(stream?.endpoint ?? "");
  const [journeys, setJourneys] = useState(stream?.journeys ?? []);
  const [types, setTypes] = useState(stream?.types ?? []);
  const [includeImported, setIncludeImported] = useState(stream?.includeImported ?? false);
  const [size, setSize] = useState(stream?.batchSize ? String(stream.batchSize) : "");
  const endpoints = saved?.endpoints.filter((one) => !saved.operations.some((op) => op.endpoint === one.name));
  const journeyNames = [...new Set([...published.map((one) => one.name), ...(stream?.journeys ?? [])])];
  const nameError = /^([a-z][a-z0-9_-]{0,63})?$/.test(name)
    ? undefined
    : "Use lowercase letters, digits, underscores and hyphens, starting with a letter.";
  const sizeError = /^([1-9]\d{0,2}|1000)?$/.test(size) ? undefined : "Enter a number from 1 to 1,000.";
  const submit = () =>
    callWrite(EventStreams.method.put, {
      workspace,
      actor: who.actor(),
      onlyCreate: !stream,
      stream: { name, endpoint, journeys, types, includeImported, batchSize: Number(size) },
    }).finally(refreshAll);
  return (
    <ConfirmDialog
      title={stream ? `Edit ${stream.name}` : "New event stream"}
      verb="Save stream"
      ready={!nameError && !sizeError}
      needs={[...who.needs, ...(name === "" ? ["a name"] : []), ...(endpoint === "" ? ["an endpoint"] : [])]}
      close={close}
      act={submit}
      done={`Stream ${name} saved`}
    >
      <p>{stream ? "Changes apply to the events that have not been delivered." : "It starts with the next event."}</p>
      {endpoints?.length === 0 && <Notice tone="warn">First create an endpoint without operations.</Notice>}
      {who.fields}
      {!stream && <TextField label="Name" error={nameError} data-first {...bindInput(name, setName)} />}
      <SelectField label="Endpoint" {...bindInput(endpoint, setEndpoint)}>
        <option value="">Choose an endpoint</option>
        {endpoints?.map((one) => (
          <option key={one.name}>{one.name}</option>
        ))}
      </SelectField>
      <CheckboxGroup
        legend="Journeys. Select none to send all."
        options={journeyNames.map(
          (journey) =>
            [journey, journeyTitle(published.find((one) => one.name === journey) ?? { name: journey })] as const,
        )}
        chosen={journeys}
        choose={setJourneys}
      />
      <CheckboxGroup
        legend="Events. Select none to send all journey events."
        options={EVENT_TYPE_OPTIONS}
        chosen={types}
        choose={setTypes}
      />
      <Checkbox
        label="Include imported history"
        checked={includeImported}
        onChange={({ target }) => setIncludeImported(target.checked)}
      />
      <TextField
        label="Events per request"
        placeholder="100"
        inputMode="numeric"
        error={sizeError}
        {...bindInput(size, setSize)}
      />
    </ConfirmDialog>
  );
}

export function RewindStreamDialog({ workspace, name, close }: Props & { name: string }) {
  const who = useActorFields({ why: false });
  const [time, setTime] = useState(() => formatLocalTime(Date.now() - 3_600_000));
  const [isAll, setAll] = useState(false);
  const parsed = isAll ? undefined : parseLocalTime(time);
  const to = parsed && toMicros(parsed);
  return (
    <ConfirmDialog
      title={`Rewind ${name}`}
      verb="Rewind stream"
      needs={[...who.needs, ...(isAll || parsed ? [] : ["a time"])]}
      close={close}
      act={() => callWrite(EventStreams.method.rewind, { workspace, name, to, actor: who.actor() }).finally(refreshAll)}
      done={`Stream ${name} rewound`}
    >
      <p>The endpoint receives these events again, with the same IDs. Events are kept for up to 30 days.</p>
      {who.fields}
      <TextField
        label="Send again from"
        hint={zoneName()}
        type="datetime-local"
        disabled={isAll}
        {...bindInput(time, setTime)}
      />
      <Checkbox
        label="Send everything that is kept"
        checked={isAll}
        onChange={({ target }) => setAll(target.checked)}
      />
    </ConfirmDialog>
  );
}

const STREAM_CHANGE_TEXTS = {
  pause: ["Pause", "paused", "Events wait for up to 30 days, and are delivered when you resume the stream."],
  resume: ["Resume", "resumed", "The waiting events are delivered first."],
  delete: ["Delete", "deleted", "Events that have not been delivered are never sent. You can’t undo this."],
} as const;

export type StreamChange = keyof typeof STREAM_CHANGE_TEXTS;

export function ChangeStreamDialog({ kind, workspace, name, close }: Props & { kind: StreamChange; name: string }) {
  const who = useActorFields({ why: false });
  const [verb, done, effect] = STREAM_CHANGE_TEXTS[kind];
  const submit = () => {
    const request = { workspace, name, actor: who.actor() };
    return kind === "delete"
      ? callWrite(EventStreams.method.delete, request)
      : callWrite(EventStreams.method[kind], request);
  };
  return (
    <ConfirmDialog
      title={`${verb} ${name}`}
      verb={`${verb} stream`}
      danger={kind === "delete"}
      needs={who.needs}
      close={close}
      act={() => submit().finally(refreshAll)}
      done={`Stream ${name} ${done}`}
    >
      <p>{effect}</p>
      {who.fields}
    </ConfirmDialog>
  );
}
