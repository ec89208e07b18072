// The relays' daily limits for broadcasts.
import { useState } from "react";
import { callWrite, refreshAll } from "../../api";
import { type BroadcastLimitStatus, EmailSetup, type EmailSetupStatus, Source } from "../../api/messaging/email-setup";
import { Button, Checkbox, type Column, ConfirmDialog, MutedText, Panel, Table, TextField } from "../../components";
import { bindInput } from "../../components/submit";
import { currentUserName } from "../../format/me";
import { formatNumber } from "../../format/numbers";
import style from "./settings.module.css";

interface RelayLimit {
  /** Empty for the default provider. */
  relay: string;
  status: BroadcastLimitStatus | undefined;
}

/** The most that the API's 32-bit fields are given; the server checks the exact range. */
const MAX_NUMBER = 1_000_000_000;

function parseCount(text: string): number | undefined {
  const count = Number(text);
  return Number.isInteger(count) && count >= 1 && count <= MAX_NUMBER ? count : undefined;
}

function describeLimit(status: BroadcastLimitStatus | undefined): string {
  if (!status?.limit) return "None";
  const { risePercent, upTo } = status.limit;
  const rise = status.today < upTo ? `, rising by ${risePercent}% to ${formatNumber(upTo)}` : "";
  return `${formatNumber(status.today)} a day${rise}`;
}

function LimitDialog({ relay, status, close }: RelayLimit & { close: () => void }) {
  const saved = status?.limit;
  const [perDay, setPerDay] = useState(String(saved?.perDay ?? ""));
  const [rises, setRises] = useState(!!saved?.risePercent);
  const [risePercent, setRisePercent] = useState(String(saved?.risePercent || 30));
  const [upTo, setUpTo] = useState(String(saved?.upTo || ""));

  const limit = {
    perDay: parseCount(perDay),
    risePercent: rises ? parseCount(risePercent) : 0,
    upTo: rises ? parseCount(upTo) : 0,
  };
  const isRemoval = saved !== undefined && perDay === "";
  const save = async () => {
    const request = { relay, limit: isRemoval ? undefined : limit, actor: currentUserName() };
    await callWrite(EmailSetup.method.putBroadcastLimit, request);
    await refreshAll();
  };
  return (
    <ConfirmDialog
      title={relay === "" ? "Daily limit for broadcasts" : `Daily limit for broadcasts through “${relay}”`}
      verb={isRemoval ? "Remove limit" : "Save limit"}
      done={isRemoval ? "Limit removed" : "Limit saved"}
      ready={isRemoval || !Object.values(limit).includes(undefined)}
      close={close}
      act={save}
    >
      <TextField
        data-first
        type="number"
        min={1}
        label={rises ? "Emails on the first day" : "Emails a day"}
        hint="Stay below your provider’s quota, to leave room for receipts and journeys. Leave empty for no limit."
        {...bindInput(perDay, setPerDay)}
      />
      <Checkbox
        label="Raise it gradually, to warm up a new domain"
        hint="The limit rises after each day on which it is reached."
        checked={rises}
        onChange={({ target }) => setRises(target.checked)}
      />
      {rises && (
        <div className={style.pair}>
          <TextField
            type="number"
            min={1}
            max={100}
            label="Daily rise (%)"
            {...bindInput(risePercent, setRisePercent)}
          />
          <TextField type="number" min={limit.perDay} label="Highest limit" {...bindInput(upTo, setUpTo)} />
        </div>
      )}
    </ConfirmDialog>
  );
}

export function BroadcastLimitsPanel({ status }: { status: EmailSetupStatus }) {
  const [editing, setEditing] = useState<RelayLimit>();
  if (status.source === Source.UNSPECIFIED) return null;

  const named = status.source === Source.SAVED ? status.namedRelays.flatMap(({ relay }) => relay ?? []) : [];
  const carriers = named.filter(({ classes }) => classes.includes("broadcast"));
  const isDefaultUsed = carriers.every(({ workspaces }) => workspaces.length > 0);
  const rows = [...(isDefaultUsed ? [""] : []), ...carriers.map(({ name }) => name)].map((relay) => ({
    relay,
    status: status.broadcastLimits.find((one) => one.relay === relay),
  }));

  const columns: Column<RelayLimit>[] = [
    { key: "relay", title: "Sent through", main: true, render: ({ relay }) => relay || "Default provider" },
    { key: "limit", title: "Limit", render: (row) => describeLimit(row.status) },
    {
      key: "used",
      title: "Last 24 hours",
      number: true,
      render: (row) => (row.status ? formatNumber(row.status.used) : "–"),
    },
    {
      key: "actions",
      title: "Actions",
      silent: true,
      render: (row) => (
        <Button small onClick={() => setEditing(row)}>
          {row.status ? "Change limit…" : "Set a limit…"}
        </Button>
      ),
    },
  ];
  return (
    <Panel title="Daily limit for broadcasts">
      <div className={style.section}>
        <MutedText>
          A larger broadcast continues on the following days. Receipts and journeys never wait for it.
        </MutedText>
        <Table caption="Daily limit for broadcasts" columns={columns} rows={rows} keyOf={({ relay }) => relay} />
      </div>
      {editing && <LimitDialog {...editing} close={() => setEditing(undefined)} />}
    </Panel>
  );
}
