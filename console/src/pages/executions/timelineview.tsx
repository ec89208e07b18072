// The timeline: newest first, grouped by day. Each entry expands to show its details.
import { useState } from "react";
import { type Identifier, type TimelineFilter, timelineFilters } from "../../routing";
import {
  CliEquivalent,
  Button,
  Checkbox,
  EmptyState,
  Icon,
  type IconName,
  Panel,
  Picker,
  ReadResult,
  Tag,
  Time,
} from "../../components";
import { useBroadcastTitles } from "../../api/audiences/broadcast-titles";
import { pluralise, formatNumber } from "../../format/numbers";
import { describeNoticeSignal } from "../../format/notices";
import { journeyTitle as titleOfJourney, humaniseId } from "../../format/states";
import { formatDay, formatExactTime } from "../../format/times";
import {
  call,
  collectPages,
  type ExecutionRef,
  Executions,
  formatJsonBytes,
  type ReadState,
  type TimelineEntry,
  TimelineKind,
  useApiQuery,
  formatProtoValue,
} from "../../api";
import { useAudienceTitles } from "../../api/audiences/audience-list";
import { useJourneys, type JourneyVersionRef } from "../../api/journeys/journey";
import { useSentMessages } from "../../api/messaging/messages";
import { useSignalTitles } from "../../api/signals/signal-titles";
import type { ArrivalTiming } from "../../api/executions/arrival";
import {
  describeEffect,
  describeExclusion,
  groupByDay,
  type JourneyEffect,
  type TimelineItem,
  timelineItems,
  type ItemGroup,
} from "../../api/executions/timeline";
import { isUneventfulTimer, plainTimelineItems } from "../../api/executions/timeline-plain";
import style from "./executions.module.css";

/** Successive entry limits. Asking for older entries advances to the next one. */
const entryLimits = [100, 500, 2_000, 10_000] as const;
const PAGE_SIZE = 1_000;

const kindsByFilter: Record<TimelineFilter, TimelineKind[]> = {
  all: [],
  moves: [TimelineKind.MOVES],
  signals: [TimelineKind.SIGNALS],
  actions: [TimelineKind.ACTIONS],
  "by-hand": [TimelineKind.BY_HAND],
};

export interface Timeline {
  /** The oldest first. */
  entries: TimelineEntry[];
  /** Whether older entries exist. */
  more: boolean;
}

export interface TimelineRead extends ReadState<Timeline> {
  /** Fetches older entries. Absent if there are none, or the highest limit has been reached. */
  older?: () => void;
}

export function useTimeline(
  execution: Pick<ExecutionRef, "workspace" | "id"> | { workspace: string; customer: Identifier },
  kind: TimelineFilter,
  when = true,
): TimelineRead {
  const key = `${JSON.stringify(execution)} ${kind}`;
  const [fetched, setFetched] = useState<{ key: string; step: number }>({ key, step: 0 });
  const step = fetched.key === key ? fetched.step : 0;
  const most = entryLimits[step] ?? entryLimits[0];
  const read = useApiQuery(
    ["timeline", key, most],
    async (signal): Promise<Timeline> => {
      const request = { execution, newestFirst: true, describeOrders: true, kinds: kindsByFilter[kind] };
      const { items, next } = await collectPages(most, async (pageToken, wanted) => {
        const answer = await call(
          Executions.method.timeline,
          { ...request, pageSize: Math.min(PAGE_SIZE, wanted), pageToken },
          signal,
        );
        return { items: answer.entries, next: answer.nextPageToken };
      });
      return { entries: items.toReversed(), more: next !== "" };
    },
    { when, keep: 2 },
  );
  const older =
    read.data?.more && step < entryLimits.length - 1 ? () => setFetched({ key, step: step + 1 }) : undefined;
  return { ...read, older };
}

const filterLabels: Record<TimelineFilter, string> = {
  all: "Everything",
  moves: "Moves",
  signals: "Signals",
  actions: "Actions",
  "by-hand": "Manual",
};

const sourceIcons: Record<TimelineItem["sourceKind"], IconName> = {
  application: "signal",
  clock: "clock",
  person: "hand",
  action: "action",
  email: "email",
  server: "record",
};

const arrivalLabels: Record<ArrivalTiming, string> = {
  early: "Arrived early",
  late: "Arrived late",
  stale: "Arrived too late",
};

/** An opened entry: its times and data and, as technical detail, the events that the server wrote. */
function ExpandedEntry({ entry, technical }: { entry: TimelineEntry; technical: boolean }) {
  const signal = entry.cause?.cause.case === "signal" ? entry.cause.cause.value : undefined;
  return (
    <div className={style.record}>
      <dl>
        <dt>Occurred</dt>
        <dd>{formatExactTime(entry.occurred)}</dd>
        {entry.at !== entry.occurred && (
          <>
            <dt>Processed</dt>
            <dd>{formatExactTime(entry.at)}</dd>
          </>
        )}
        {signal && (
          <>
            <dt>Signal</dt>
            <dd>
              <code>{signal.type}</code> with the ID <code>{signal.id}</code> from {signal.source}
            </dd>
            <dt>Customer</dt>
            <dd>{signal.identifiers.map(({ name, value }) => `${name}=${value}`).join(", ")}</dd>
          </>
        )}
        {signal?.traceparent && (
          <>
            <dt>Trace</dt>
            <dd>
              <code>{signal.traceparent}</code>
            </dd>
          </>
        )}
        {technical && (
          <>
            <dt>Log position</dt>
            <dd>
              shard {entry.position?.shard}, entry {String(entry.position?.index)}
            </dd>
          </>
        )}
      </dl>
      {signal && signal.data.length > 2 && <pre>{formatJsonBytes(signal.data)}</pre>}
      {signal && signal.attributes.length > 2 && <pre>{formatJsonBytes(signal.attributes)}</pre>}
      {technical &&
        entry.parts.map((part) => (
          <ul key={`${part.journey} ${part.execution}`} aria-label={part.journey}>
            {part.events.map((event) => (
              <li key={String(event.number)}>
                <span>{String(event.number)}</span>{" "}
                {humaniseId((event.what.case ?? "unknown").replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`))}
                <EntryDetails what={event.what.value} />
              </li>
            ))}
          </ul>
        ))}
    </div>
  );
}

function EntryDetails({ what }: { what: unknown }) {
  if (typeof what !== "object" || what === null) return null;
  const words = Object.entries(what).flatMap(([key, value]): string[] => {
    if (key.startsWith("$") || value === undefined || value === "") return [];
    if (key === "value" && typeof value === "object") return [`= ${formatProtoValue(value as never)}`];
    if (value instanceof Uint8Array) return value.length > 2 ? [formatJsonBytes(value)] : [];
    if (typeof value === "object") return [];
    return [`${key} ${String(value)}`];
  });
  return <code>{words.join(" · ")}</code>;
}

interface DisplayOptions {
  technical: boolean;
  /** Set if each effect names its journey. */
  journeyTitle?: (name: string) => string;
}

const EffectLine = ({
  effect: { journey, text, tone },
  journeyTitle,
}: { effect: JourneyEffect } & Pick<DisplayOptions, "journeyTitle">) => (
  <span data-tone={tone}>
    {journeyTitle && journey !== "" && <b>{journeyTitle(journey)}: </b>}
    {tone === "bad" && <Icon name="warning" size={14} />}
    {text}
  </span>
);

function TimelineRow({ item, technical, journeyTitle }: { item: TimelineItem } & DisplayOptions) {
  const { sourceKind, arrival, note, effects, entries } = item;
  return (
    <li>
      <details className={style.entry}>
        <summary>
          <span className={style.time}>
            <Time at={item.at} as="clock" />
          </span>
          <span className={style.kind} data-kind={sourceKind}>
            <Icon name={sourceIcons[sourceKind]} size={14} />
          </span>
          <span className={style.what}>
            {item.title}{" "}
            {arrival && (
              <Tag tone={arrival === "stale" ? "warn" : "quiet"} icon="clock">
                {arrivalLabels[arrival]}
              </Tag>
            )}
            {technical && entries.length > 1 && <small> {pluralise(entries.length, "event")}</small>}
          </span>{" "}
          <span className={style.source}>
            {(technical || sourceKind === "application" || sourceKind === "person") && item.source}
            <Icon name="down" size={14} />
          </span>{" "}
          <span className={style.effects}>
            {note && <span>{note}</span>}
            {effects
              .filter(({ tone }) => !note || tone !== "quiet")
              .map((effect, index) => (
                <EffectLine key={`${index} ${effect.execution}`} effect={effect} journeyTitle={journeyTitle} />
              ))}
            {technical && effects.length === 0 && !note && sourceKind !== "server" && (
              <span data-tone="quiet">matched no journey</span>
            )}
          </span>
        </summary>
        {entries.map((entry) => (
          <ExpandedEntry key={`${entry.position?.index} ${entry.decision}`} entry={entry} technical={technical} />
        ))}
      </details>
    </li>
  );
}

function FoldedEntries({ run, ...display }: { run: ItemGroup } & DisplayOptions) {
  const [open, setOpen] = useState(false);
  if (open) return run.items.map((item) => <TimelineRow key={item.key} item={item} {...display} />);
  return (
    <li className={style.folded}>
      <button type="button" onClick={() => setOpen(true)}>
        <Icon name="down" size={14} />
        {run.items[0]?.title}, {pluralise(run.items.length, "time")}
      </button>
    </li>
  );
}

interface Props {
  workspace: string;
  /** The customer whose message records complete the lines about emails. */
  customer?: Identifier;
  read: TimelineRead;
  /** The known journey versions that the entries refer to. */
  versions: readonly JourneyVersionRef[];
  kind: TimelineFilter;
  choose: (kind: TimelineFilter) => void;
  /** The timeline covers several journeys, so each effect names its journey. */
  several?: boolean;
  /** Shows only the items for which this returns true. */
  only?: (item: TimelineItem) => boolean;
  command: string;
}

export function TimelineView({ workspace, customer, read, versions, kind, choose, several, only, command }: Props) {
  const entries = read.data?.entries;
  const textOf = useJourneys(workspace, versions);
  const find = (name: string) => {
    const version = versions.find((one) => one.name === name);
    return version && textOf(version);
  };
  const [technical, setTechnical] = useState(false);
  const sent = useSentMessages(workspace, customer);
  const items = technical ? timelineItems(entries ?? [], find) : plainTimelineItems(entries ?? [], find, sent);
  const signalTitles = useSignalTitles(workspace);
  const audienceTitle = useAudienceTitles(workspace);
  const broadcastTitle = useBroadcastTitles(workspace);
  // A journey's own timeline keeps them, because they say how it got where it is.
  const hidesTimers = several && !technical && kind === "all";
  const wanted = items.filter((item) => (only?.(item) ?? true) && !(hidesTimers && isUneventfulTimer(item)));
  const shown = wanted.map((item) => ({
    ...item,
    title:
      describeExclusion(item, broadcastTitle) ??
      describeNoticeSignal(item.title, audienceTitle) ??
      signalTitles.of(item.title),
    effects: item.effects.map((effect) => ({ ...effect, text: describeEffect(effect, signalTitles.of) })),
  }));
  const titleOf = (name: string) => titleOfJourney({ name, title: find(name)?.title }, broadcastTitle);
  const journeyTitle = several ? titleOf : undefined;
  return (
    <Panel
      title="Timeline"
      flush
      beside={
        <div className={style.timelineControls}>
          <Checkbox
            label="Technical detail"
            checked={technical}
            onChange={({ target }) => setTechnical(target.checked)}
          />
          <Picker
            small
            label="Show"
            value={kind}
            options={timelineFilters.map((value) => ({ value, label: filterLabels[value] }))}
            choose={choose}
          />
        </div>
      }
    >
      <ReadResult read={read} lines={6}>
        {({ more }) => (
          <div className={style.timeline}>
            {shown.length === 0 && (
              <EmptyState title={kind === "all" ? "No activity yet" : "No matching activity"}>
                {kind === "all" ? "Signals, moves and actions appear here." : "Choose Everything to see the rest."}
              </EmptyState>
            )}
            {groupByDay(shown, kind === "all").map(({ key, at, runs }) => (
              <section key={key} aria-label={formatDay(at)}>
                <h3>{formatDay(at)}</h3>
                <ol>
                  {runs.map((run) => {
                    const [item] = run.items;
                    return run.folded ? (
                      <FoldedEntries key={run.key} run={run} technical={technical} journeyTitle={journeyTitle} />
                    ) : (
                      item && (
                        <TimelineRow key={run.key} item={item} technical={technical} journeyTitle={journeyTitle} />
                      )
                    );
                  })}
                </ol>
              </section>
            ))}
            {read.older ? (
              <p className={style.older}>
                <Button small onClick={read.older}>
                  Show older entries
                </Button>
              </p>
            ) : (
              more && (
                <p className={style.note}>
                  Showing the latest {formatNumber(entries?.length ?? 0)} entries. Use the command line to see all.
                </p>
              )
            )}
            {(technical || more) && <CliEquivalent needed={Boolean(more)}>{command}</CliEquivalent>}
          </div>
        )}
      </ReadResult>
    </Panel>
  );
}
