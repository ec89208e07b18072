// The retention periods for inactive customers and for history, and the restriction of downloads.
import { type ComponentType, type ReactNode, useState } from "react";
import { change, refreshAll, useRead } from "../../api";
import { useCan } from "../../api/access/can";
import { Downloads } from "../../api/customers/downloads";
import {
  type InactiveCustomer,
  previewRetention,
  Retention,
  type RetentionPolicy,
  type RetentionPreview,
} from "../../api/customers/retention";
import {
  AsCommand,
  Button,
  type Column,
  Decision,
  ErrorBox,
  Notice,
  Panel,
  Shown,
  Table,
  TextField,
  Time,
  useWho,
  useWrite,
} from "../../components";
import { many, number } from "../../format/numbers";
import { exact } from "../../format/times";
import style from "./access.module.css";
import type { SectionProps } from "./sections";

const mostDays = 36_500;

const nameOf = ({ key }: InactiveCustomer) => `${key?.name}=${key?.value}`;

const exampleColumns: Column<InactiveCustomer>[] = [
  {
    key: "customer",
    title: "Customer",
    main: true,
    render: (row) => <span className={style.cell}>{nameOf(row)}</span>,
  },
  { key: "at", title: "Last activity", render: ({ activeAt }) => <Time at={activeAt} /> },
];

interface DialogProps {
  workspace: string;
  preview: RetentionPreview;
  close: () => void;
}

function ApplyPeriod({ workspace, preview, close }: DialogProps) {
  const who = useWho({ why: false });
  const { days, confirmation, counts, examples, inactiveBefore } = preview;
  const apply = async () => {
    await change(Retention.method.set, { workspace, days, confirmation, actor: who.actor() });
    void refreshAll();
  };
  return (
    <Decision
      title={`Erase customers after ${many(days, "day")} without activity`}
      verb="Apply retention period"
      danger
      wide
      needs={who.needs}
      close={close}
      act={apply}
      done="Retention period applied"
    >
      <Notice tone="warn">
        <b>{many(Number(counts?.inactive ?? 0n), "customer")} would be erased now,</b> having had no activity since{" "}
        {exact(inactiveBefore)}. Others follow as they become inactive. Imports and messages from journeys count as
        activity. This cannot be undone, even from a backup.
      </Notice>
      <dl className={style.facts}>
        <dt>Kept: active</dt>
        <dd>{number(counts?.active ?? 0n)}</dd>
        <dt>Kept: in a journey</dt>
        <dd>{number(counts?.inJourney ?? 0n)}</dd>
        <dt>Kept: upcoming date entry</dt>
        <dd>{number(counts?.awaiting ?? 0n)}</dd>
      </dl>
      {examples.length > 0 && (
        <Table
          caption="Examples of customers who would be erased"
          columns={exampleColumns}
          rows={examples}
          keyOf={nameOf}
        />
      )}
      {who.fields}
    </Decision>
  );
}

function ApplyHistoryPeriod({ workspace, preview, close }: DialogProps) {
  const who = useWho({ why: false });
  const { days, confirmation, counts, recordedBefore, warnings } = preview;
  const apply = async () => {
    await change(Retention.method.setHistory, { workspace, days, confirmation, actor: who.actor() });
    void refreshAll();
  };
  return (
    <Decision
      title={`Delete history after ${many(days, "day")}`}
      verb="Delete old history"
      danger
      wide
      needs={who.needs}
      close={close}
      act={apply}
      done="Retention period applied"
    >
      <Notice tone="warn">
        <b>
          {many(Number(counts?.history?.signals ?? 0n), "signal")} and{" "}
          {many(Number(counts?.history?.executions ?? 0n), "ended record")} would be deleted now,
        </b>{" "}
        having been recorded before {exact(recordedBefore)}. Reports and new audiences will not count them, even those
        that stay in the timeline of a running journey. This cannot be undone.
      </Notice>
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          Warning: {warning}.
        </Notice>
      ))}
      {who.fields}
    </Decision>
  );
}

interface SwitchProps {
  title: string;
  verb: string;
  done: string;
  text: string;
  act: (actor: string) => Promise<unknown>;
}

/** A button that asks before it changes a setting. */
function Switch({ title, verb, done, text, act }: SwitchProps) {
  const who = useWho({ why: false });
  const [open, setOpen] = useState(false);
  return (
    <>
      <Button onClick={() => setOpen(true)}>{verb}…</Button>
      {open && (
        <Decision
          title={title}
          verb={verb}
          needs={who.needs}
          close={() => setOpen(false)}
          act={() => act(who.actor()).then(() => void refreshAll())}
          done={done}
        >
          <p>{text}</p>
          {who.fields}
        </Decision>
      )}
    </>
  );
}

/** What a retention period applies to. */
interface Subject {
  title: string;
  field: string;
  describe: (days: number) => ReactNode;
  whenOff: string;
  methods: Pick<typeof Retention.method, "get" | "preview" | "set">;
  Apply: ComponentType<DialogProps>;
}

const customers: Subject = {
  title: "Inactive customers",
  field: "Days without activity",
  describe: (days) => (
    <>
      {days === 0
        ? "Inactive customers are kept indefinitely."
        : `Customers are erased after ${many(days, "day")} without activity.`}{" "}
      A retention period doesn’t apply to anyone who is in a journey or has an upcoming date entry, and opt-outs stay in
      force.
    </>
  ),
  whenOff: "Inactive customers will be kept. Those who have already been erased do not come back.",
  methods: Retention.method,
  Apply: ApplyPeriod,
};

const oldHistory: Subject = {
  title: "Old history",
  field: "Days of history to keep",
  describe: (days) => (
    <>
      {days === 0
        ? "Signals and ended records are kept indefinitely."
        : `Signals and ended records are deleted after ${many(days, "day")}.`}{" "}
      A retention period also applies to active customers, who keep their attributes, opt-outs and running journeys.
    </>
  ),
  whenOff: "History will be kept. Any that has already been deleted does not come back.",
  methods: {
    get: Retention.method.getHistory,
    preview: Retention.method.previewHistory,
    set: Retention.method.setHistory,
  },
  Apply: ApplyHistoryPeriod,
};

function Period({ workspace, subject, policy }: { workspace: string; subject: Subject; policy: RetentionPolicy }) {
  const [text, setText] = useState(policy.days > 0 ? String(policy.days) : "");
  const preview = useWrite(() => previewRetention(workspace, Number(text), subject.methods.preview));
  const isValid = /^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= mostDays;
  const { days, lastRun } = policy;
  return (
    <div className={style.body}>
      <p>{subject.describe(days)}</p>
      {policy.paused && (
        <Notice tone="warn">
          The period has been paused since the cluster was restored. Once senders have caught up, do a dry run and apply
          it again.
        </Notice>
      )}
      {lastRun && (
        <p>
          The last run, on {exact(lastRun.startedAt)}, erased {many(Number(lastRun.erased), "customer")}
          {lastRun.postponed > 0n && ` and left ${number(lastRun.postponed)} for the next run`}.
        </p>
      )}
      <div className={style.filters}>
        <TextField
          label={subject.field}
          inputMode="numeric"
          placeholder="e.g. 730"
          value={text}
          error={text === "" || isValid ? undefined : `Enter a whole number from 1 to ${number(mostDays)}.`}
          onChange={({ target }) => setText(target.value.trim())}
        />
      </div>
      <div className={style.buttons}>
        <Button look="primary" disabled={!isValid || preview.busy} onClick={preview.submit}>
          {preview.busy ? "Counting…" : "Dry run…"}
        </Button>
        {days > 0 && (
          <Switch
            title="Turn off the retention period"
            verb="Turn off"
            done="Retention period turned off"
            text={subject.whenOff}
            act={(actor) => change(subject.methods.set, { workspace, days: 0, actor })}
          />
        )}
      </div>
      {preview.error && <ErrorBox error={preview.error} />}
      {preview.data && <subject.Apply workspace={workspace} preview={preview.data} close={preview.reset} />}
    </div>
  );
}

function RetentionPanel({ workspace, subject }: { workspace: string; subject: Subject }) {
  const read = useRead(subject.methods.get, { workspace });
  return (
    <Panel title={subject.title} flush>
      <Shown read={read} lines={3}>
        {(policy) => <Period workspace={workspace} subject={subject} policy={policy} />}
      </Shown>
    </Panel>
  );
}

function DownloadsPanel({ workspace }: { workspace: string }) {
  const read = useRead(Downloads.method.getSettings, { workspace });
  const set = (restricted: boolean) => (actor: string) =>
    change(Downloads.method.setSettings, { workspace, restricted, actor });
  return (
    <Panel title="Downloads" flush>
      <Shown read={read} lines={2}>
        {({ restricted }) => (
          <div className={style.body}>
            <p>
              {restricted
                ? "Only administrators and profiles with the permission customers.download can download lists of customers."
                : "Everyone can download the lists of customers that they can view."}{" "}
              Each download appears in the audit trail.
            </p>
            <div className={style.buttons}>
              {restricted ? (
                <Switch
                  title="Allow downloads for everyone"
                  verb="Allow downloads"
                  done="Downloads allowed"
                  text="Everyone will be able to download the lists that they can view."
                  act={set(false)}
                />
              ) : (
                <Switch
                  title="Restrict downloads"
                  verb="Restrict downloads"
                  done="Downloads restricted"
                  text="People and programs without the permission customers.download will no longer be able to export history or download lists, and each server will list at most 2,000 customers an hour for them. Give it to your export jobs first."
                  act={set(true)}
                />
              )}
            </div>
          </div>
        )}
      </Shown>
    </Panel>
  );
}

export default function DataProtection({ workspace }: SectionProps) {
  const mayErase = useCan("customers.erase");
  return (
    <>
      {mayErase && <RetentionPanel workspace={workspace} subject={customers} />}
      {mayErase && <RetentionPanel workspace={workspace} subject={oldHistory} />}
      <DownloadsPanel workspace={workspace} />
      <AsCommand>{`sojourn customer retention show --workspace ${workspace}`}</AsCommand>
    </>
  );
}
