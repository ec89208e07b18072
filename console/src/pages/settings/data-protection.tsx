// The retention periods for inactive customers and for history, and the restriction of downloads.
import { type ComponentType, type ReactNode, useState } from "react";
import { callWrite, refreshAll, useRead } from "../../api";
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
  CliEquivalent,
  Button,
  type Column,
  ConfirmDialog,
  ErrorBox,
  Notice,
  Panel,
  ReadResult,
  Table,
  TextField,
  Time,
  useActorFields,
  useWrite,
} from "../../components";
import { pluralise, formatNumber } from "../../format/numbers";
import { formatExactTime } from "../../format/times";
import style from "./access.module.css";
import type { SectionProps } from "./sections";

const MAX_RETENTION_DAYS = 36_500;

const formatCustomerKey = ({ key }: InactiveCustomer) => `${key?.name}=${key?.value}`;

const exampleColumns: Column<InactiveCustomer>[] = [
  {
    key: "customer",
    title: "Customer",
    main: true,
    render: (row) => <span className={style.cell}>{formatCustomerKey(row)}</span>,
  },
  { key: "at", title: "Last activity", render: ({ activeAt }) => <Time at={activeAt} /> },
];

interface DialogProps {
  workspace: string;
  preview: RetentionPreview;
  close: () => void;
}

function ApplyPeriodDialog({ workspace, preview, close }: DialogProps) {
  const who = useActorFields({ why: false });
  const { days, confirmation, counts, examples, inactiveBefore } = preview;
  const apply = async () => {
    await callWrite(Retention.method.set, { workspace, days, confirmation, actor: who.actor() });
    void refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Erase customers after ${pluralise(days, "day")} without activity`}
      verb="Apply retention period"
      danger
      wide
      needs={who.needs}
      close={close}
      act={apply}
      done="Retention period applied"
    >
      <Notice tone="warn">
        <b>{pluralise(Number(counts?.inactive ?? 0n), "customer")} would be erased now,</b> having had no activity since{" "}
        {formatExactTime(inactiveBefore)}. Others follow as they become inactive. Imports and messages from journeys
        count as activity. This cannot be undone, even from a backup.
      </Notice>
      <dl className={style.facts}>
        <dt>Kept: active</dt>
        <dd>{formatNumber(counts?.active ?? 0n)}</dd>
        <dt>Kept: in a journey</dt>
        <dd>{formatNumber(counts?.inJourney ?? 0n)}</dd>
        <dt>Kept: upcoming date entry</dt>
        <dd>{formatNumber(counts?.awaiting ?? 0n)}</dd>
      </dl>
      {examples.length > 0 && (
        <Table
          caption="Examples of customers who would be erased"
          columns={exampleColumns}
          rows={examples}
          keyOf={formatCustomerKey}
        />
      )}
      {who.fields}
    </ConfirmDialog>
  );
}

function ApplyHistoryPeriodDialog({ workspace, preview, close }: DialogProps) {
  const who = useActorFields({ why: false });
  const { days, confirmation, counts, recordedBefore, warnings } = preview;
  const apply = async () => {
    await callWrite(Retention.method.setHistory, { workspace, days, confirmation, actor: who.actor() });
    void refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Delete history after ${pluralise(days, "day")}`}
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
          {pluralise(Number(counts?.history?.signals ?? 0n), "signal")} and{" "}
          {pluralise(Number(counts?.history?.executions ?? 0n), "ended record")} would be deleted now,
        </b>{" "}
        having been recorded before {formatExactTime(recordedBefore)}. Reports and new audiences will not count them,
        even those that stay in the timeline of a running journey. This cannot be undone.
      </Notice>
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          Warning: {warning}.
        </Notice>
      ))}
      {who.fields}
    </ConfirmDialog>
  );
}

interface ConfirmedToggleProps {
  title: string;
  verb: string;
  done: string;
  text: string;
  act: (actor: string) => Promise<unknown>;
}

/** A button that asks before it changes a setting. */
function ConfirmedToggle({ title, verb, done, text, act }: ConfirmedToggleProps) {
  const who = useActorFields({ why: false });
  const [open, setOpen] = useState(false);
  return (
    <>
      <Button onClick={() => setOpen(true)}>{verb}…</Button>
      {open && (
        <ConfirmDialog
          title={title}
          verb={verb}
          needs={who.needs}
          close={() => setOpen(false)}
          act={() => act(who.actor()).then(() => void refreshAll())}
          done={done}
        >
          <p>{text}</p>
          {who.fields}
        </ConfirmDialog>
      )}
    </>
  );
}

/** What a retention period applies to. */
interface RetentionSubject {
  title: string;
  field: string;
  describe: (days: number) => ReactNode;
  whenOff: string;
  methods: Pick<typeof Retention.method, "get" | "preview" | "set">;
  Apply: ComponentType<DialogProps>;
}

const customerRetention: RetentionSubject = {
  title: "Inactive customers",
  field: "Days without activity",
  describe: (days) => (
    <>
      {days === 0
        ? "Inactive customers are kept indefinitely."
        : `Customers are erased after ${pluralise(days, "day")} without activity.`}{" "}
      A retention period doesn’t apply to anyone who is in a journey or has an upcoming date entry, and opt-outs stay in
      force.
    </>
  ),
  whenOff: "Inactive customers will be kept. Those who have already been erased do not come back.",
  methods: Retention.method,
  Apply: ApplyPeriodDialog,
};

const historyRetention: RetentionSubject = {
  title: "Old history",
  field: "Days of history to keep",
  describe: (days) => (
    <>
      {days === 0
        ? "Signals and ended records are kept indefinitely."
        : `Signals and ended records are deleted after ${pluralise(days, "day")}.`}{" "}
      A retention period also applies to active customers, who keep their attributes, opt-outs and running journeys.
    </>
  ),
  whenOff: "History will be kept. Any that has already been deleted does not come back.",
  methods: {
    get: Retention.method.getHistory,
    preview: Retention.method.previewHistory,
    set: Retention.method.setHistory,
  },
  Apply: ApplyHistoryPeriodDialog,
};

function RetentionPeriodForm({
  workspace,
  subject,
  policy,
}: {
  workspace: string;
  subject: RetentionSubject;
  policy: RetentionPolicy;
}) {
  const [text, setText] = useState(policy.days > 0 ? String(policy.days) : "");
  const preview = useWrite(() => previewRetention(workspace, Number(text), subject.methods.preview));
  const isValid = /^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= MAX_RETENTION_DAYS;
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
          The last run, on {formatExactTime(lastRun.startedAt)}, erased {pluralise(Number(lastRun.erased), "customer")}
          {lastRun.postponed > 0n && ` and left ${formatNumber(lastRun.postponed)} for the next run`}.
        </p>
      )}
      <div className={style.filters}>
        <TextField
          label={subject.field}
          inputMode="numeric"
          placeholder="e.g. 730"
          value={text}
          error={
            text === "" || isValid ? undefined : `Enter a whole number from 1 to ${formatNumber(MAX_RETENTION_DAYS)}.`
          }
          onChange={({ target }) => setText(target.value.trim())}
        />
      </div>
      <div className={style.buttons}>
        <Button look="primary" disabled={!isValid || preview.busy} onClick={preview.submit}>
          {preview.busy ? "Counting…" : "Dry run…"}
        </Button>
        {days > 0 && (
          <ConfirmedToggle
            title="Turn off the retention period"
            verb="Turn off"
            done="Retention period turned off"
            text={subject.whenOff}
            act={(actor) => callWrite(subject.methods.set, { workspace, days: 0, actor })}
          />
        )}
      </div>
      {preview.error && <ErrorBox error={preview.error} />}
      {preview.data && <subject.Apply workspace={workspace} preview={preview.data} close={preview.reset} />}
    </div>
  );
}

function RetentionPanel({ workspace, subject }: { workspace: string; subject: RetentionSubject }) {
  const read = useRead(subject.methods.get, { workspace });
  return (
    <Panel title={subject.title} flush>
      <ReadResult read={read} lines={3}>
        {(policy) => <RetentionPeriodForm workspace={workspace} subject={subject} policy={policy} />}
      </ReadResult>
    </Panel>
  );
}

function DownloadsPanel({ workspace }: { workspace: string }) {
  const read = useRead(Downloads.method.getSettings, { workspace });
  const set = (restricted: boolean) => (actor: string) =>
    callWrite(Downloads.method.setSettings, { workspace, restricted, actor });
  return (
    <Panel title="Downloads" flush>
      <ReadResult read={read} lines={2}>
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
                <ConfirmedToggle
                  title="Allow downloads for everyone"
                  verb="Allow downloads"
                  done="Downloads allowed"
                  text="Everyone will be able to download the lists that they can view."
                  act={set(false)}
                />
              ) : (
                <ConfirmedToggle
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
      </ReadResult>
    </Panel>
  );
}

export default function DataProtectionSection({ workspace }: SectionProps) {
  const mayErase = useCan("customers.erase");
  return (
    <>
      {mayErase && <RetentionPanel workspace={workspace} subject={customerRetention} />}
      {mayErase && <RetentionPanel workspace={workspace} subject={historyRetention} />}
      <DownloadsPanel workspace={workspace} />
      <CliEquivalent>{`sojourn customer retention show --workspace ${workspace}`}</CliEquivalent>
    </>
  );
}
