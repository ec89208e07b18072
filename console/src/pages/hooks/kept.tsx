// The events that a hook has dropped, and those that wait for their record's customer.
import { useId, useState } from "react";
import {
  Button,
  type Column,
  ConfirmDialog,
  Notice,
  Panel,
  MutedText,
  ReadResult,
  Table,
  Time,
  useActorFields,
} from "../../components";
import { callWrite, refreshAll, useApiQuery, useRead } from "../../api";
import { HookEvents, type KeptHookEvent, type ReplayTotals, replayHook } from "../../api/integrations/hook-events";
import { useTitleLookup } from "../../api/journeys/titles";
import { useRoute } from "../../routing";
import { pluralise, formatNumber } from "../../format/numbers";
import style from "./hooks.module.css";

interface HookRef {
  workspace: string;
  name: string;
}

const columns: Column<KeptHookEvent>[] = [
  {
    key: "at",
    title: "Received",
    render: ({ at }) => (
      <span className={style.line}>
        <Time at={at} />
      </span>
    ),
  },
  {
    key: "reason",
    title: "Reason",
    render: ({ reason, events }) => (
      <div className={style.outcome}>
        {reason}
        {events > 1 && <MutedText>{pluralise(events, "event")} in this request</MutedText>}
      </div>
    ),
  },
  {
    key: "excerpt",
    title: "Payload",
    silent: true,
    render: ({ excerpt }) => (
      <details className={style.body}>
        <summary className={style.line}>Payload</summary>
        <pre>{excerpt}</pre>
      </details>
    ),
  },
];

function KeptEventTable({ caption, rows }: { caption: string; rows: KeptHookEvent[] }) {
  // The events of one request share their time, so only the position tells them apart.
  return <Table caption={caption} columns={columns} rows={rows} keyOf={(row) => String(rows.indexOf(row))} />;
}

function ReplayForecast({ delivered, skipped, failed, reasons, oldestAt, starts }: ReplayTotals) {
  const titles = useTitleLookup(useRoute().workspace);
  return (
    <>
      <p>
        With the current mapping, {pluralise(delivered, "event")} will be sent. Each keeps its original time, and can
        start journeys and send messages.
        {skipped > 0n && ` ${pluralise(skipped, "event")} will be removed, because the mapping now ignores them.`}
      </p>
      {oldestAt !== undefined && (
        <p>
          Oldest event: <Time at={oldestAt} />
        </p>
      )}
      {Object.entries(starts).map(([journey, count]) => (
        <Notice key={journey} tone="warn">
          {pluralise(count, "customer")} would start the journey {titles.journey(journey)}.
        </Notice>
      ))}
      {failed > 0n && (
        <Notice tone="warn">
          {pluralise(failed, "event")} would fail again and will be kept: {reasons.join("; ")}
        </Notice>
      )}
    </>
  );
}

function ReplayDialog({ workspace, name, close }: HookRef & { close: () => void }) {
  const who = useActorFields({ why: false });
  const forecast = useApiQuery(["hook replay", useId()], () => replayHook({ workspace, name, dryRun: true }), {
    every: false,
  });
  return (
    <ConfirmDialog
      title={`Replay the dropped events of ${name}`}
      verb="Replay events"
      ready={forecast.data !== undefined && forecast.data.delivered + forecast.data.skipped > 0n}
      needs={who.needs}
      close={close}
      act={() => replayHook({ workspace, name, actor: who.actor() }).finally(() => void refreshAll())}
      done={`Replayed the dropped events of ${name}`}
    >
      <ReadResult read={forecast}>{(replayed) => <ReplayForecast {...replayed} />}</ReadResult>
      {who.fields}
    </ConfirmDialog>
  );
}

function DiscardDialog({ workspace, name, close }: HookRef & { close: () => void }) {
  const who = useActorFields({ why: false });
  return (
    <ConfirmDialog
      title={`Discard the dropped events of ${name}`}
      verb="Discard events"
      danger
      needs={who.needs}
      close={close}
      act={() => callWrite(HookEvents.method.discard, { workspace, name, actor: who.actor() }).finally(refreshAll)}
      done={`Discarded the dropped events of ${name}`}
    >
      <p>They will be deleted, and can no longer be replayed.</p>
      {who.fields}
    </ConfirmDialog>
  );
}

export function KeptEvents(hook: HookRef) {
  const { data } = useRead(HookEvents.method.get, hook);
  const [open, setOpen] = useState<"replay" | "discard">();
  const close = () => setOpen(undefined);
  return (
    <>
      {data && data.dropped > 0n && (
        <Panel
          title={`Dropped events (${formatNumber(data.dropped)})`}
          flush
          beside={
            <span className={style.buttons}>
              <Button small onClick={() => setOpen("replay")}>
                Replay…
              </Button>
              <Button small onClick={() => setOpen("discard")}>
                Discard…
              </Button>
            </span>
          }
        >
          <KeptEventTable caption="Latest dropped events" rows={data.latestDropped} />
        </Panel>
      )}
      {data && data.waiting > 0n && (
        <Panel title={`Waiting for a customer (${formatNumber(data.waiting)})`} flush>
          <KeptEventTable caption="Latest waiting events" rows={data.latestWaiting} />
        </Panel>
      )}
      {open === "replay" && <ReplayDialog {...hook} close={close} />}
      {open === "discard" && <DiscardDialog {...hook} close={close} />}
    </>
  );
}
