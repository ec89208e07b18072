// Event streams, with their lag and their problems.
import { useState } from "react";
import { useRead } from "../../api";
import { type EventStreamInfo, EventStreams, EventStreamState } from "../../api/integrations/event-streams";
import { useTitleLookup } from "../../api/journeys/titles";
import {
  CliEquivalent,
  Button,
  type Column,
  EmptyState,
  Notice,
  Panel,
  MutedText,
  ReadResult,
  Table,
  Tag,
} from "../../components";
import { formatList, pluralise, formatNumber } from "../../format/numbers";
import { formatDateTime, formatDuration } from "../../format/times";
import type { SectionProps } from "./sections";
import style from "./settings.module.css";
import { ChangeStreamDialog, PutStreamDialog, RewindStreamDialog, type StreamChange } from "./stream-dialogs";

const streamName = (info: EventStreamInfo) => info.stream?.name ?? "";

const STATE_TAGS = {
  [EventStreamState.UNSPECIFIED]: ["quiet", "unknown"],
  [EventStreamState.ACTIVE]: ["good", "active"],
  [EventStreamState.FAILING]: ["bad", "failing"],
  [EventStreamState.PAUSED]: ["warn", "paused"],
  [EventStreamState.WAITING]: ["warn", "sending is paused"],
} as const;

function StateTag({ state }: { state: EventStreamState }) {
  const [tone, label] = STATE_TAGS[state];
  return <Tag tone={tone}>{label}</Tag>;
}

function StreamProblems({ info }: { info: EventStreamInfo }) {
  const { state, lastError, lastGap, erased } = info;
  const name = streamName(info);
  return (
    <>
      {lastError && state === EventStreamState.FAILING && (
        <Notice tone="bad">
          Stream {name} is being retried: {lastError.message.replaceAll("`", "")}.
        </Notice>
      )}
      {lastGap && (
        <Notice tone="warn">
          Events from {formatDateTime(lastGap.since)} to {formatDateTime(lastGap.until)} may have expired before stream{" "}
          {name} could deliver them.
        </Notice>
      )}
      {erased > 0n && (
        <p>
          <MutedText>
            Stream {name} left out {pluralise(erased, "change")} of erased customers.
          </MutedText>
        </p>
      )}
    </>
  );
}

type OpenDialog = { kind: "put"; info?: EventStreamInfo } | { kind: "rewind" | StreamChange; info: EventStreamInfo };

export default function StreamsSection({ workspace }: SectionProps) {
  const read = useRead(EventStreams.method.list, { workspace }, { every: 2_000 });
  const titles = useTitleLookup(workspace);
  const [dialog, setDialog] = useState<OpenDialog>();
  const close = () => setDialog(undefined);
  const button = (label: string, opens: OpenDialog) => (
    <Button small needs="endpoints.write" onClick={() => setDialog(opens)}>
      {label}
    </Button>
  );
  const columns: Column<EventStreamInfo>[] = [
    { key: "name", title: "Name", main: true, render: streamName },
    {
      key: "endpoint",
      title: "Endpoint",
      render: ({ stream }) => (
        <span>
          {stream?.endpoint}{" "}
          <MutedText>
            {stream?.journeys.length ? formatList(stream.journeys.map((name) => titles.journey(name))) : "all journeys"}
          </MutedText>
        </span>
      ),
    },
    { key: "state", title: "Status", render: ({ state }) => <StateTag state={state} /> },
    {
      key: "lag",
      title: "Lag",
      number: true,
      render: ({ lagMs }) =>
        lagMs > 0n ? formatDuration(Math.max(1, Number(lagMs) / 1000)) : <MutedText>none</MutedText>,
    },
    { key: "delivered", title: "Delivered", number: true, render: ({ delivered }) => formatNumber(delivered) },
    {
      key: "actions",
      title: "Actions",
      silent: true,
      render: (info) => (
        <span className={style.buttons}>
          {info.state === EventStreamState.PAUSED
            ? button("Resume…", { kind: "resume", info })
            : button("Pause…", { kind: "pause", info })}
          {button("Rewind…", { kind: "rewind", info })}
          {button("Edit…", { kind: "put", info })}
          {button("Delete…", { kind: "delete", info })}
        </span>
      ),
    },
  ];
  return (
    <>
      {read.data?.streams.map((info) => (
        <StreamProblems key={streamName(info)} info={info} />
      ))}
      <Panel title="Event streams" flush beside={button("New stream…", { kind: "put" })}>
        <ReadResult read={read}>
          {({ streams }) =>
            streams.length === 0 ? (
              <EmptyState title="No event streams yet">
                An event stream posts every move and outcome to one of your endpoints, and catches up after an outage.
              </EmptyState>
            ) : (
              <Table caption="Event streams" columns={columns} rows={streams} keyOf={streamName} />
            )
          }
        </ReadResult>
      </Panel>
      <CliEquivalent>sojourn stream list</CliEquivalent>
      {dialog?.kind === "put" && <PutStreamDialog workspace={workspace} stream={dialog.info?.stream} close={close} />}
      {dialog?.kind === "rewind" && (
        <RewindStreamDialog workspace={workspace} name={streamName(dialog.info)} close={close} />
      )}
      {dialog && dialog.kind !== "put" && dialog.kind !== "rewind" && (
        <ChangeStreamDialog kind={dialog.kind} workspace={workspace} name={streamName(dialog.info)} close={close} />
      )}
    </>
  );
}
