// Unmatched signals, grouped by type because one mistake usually repeats many times.
import { useMemo } from "react";
import { navigate, Link, type WorkspaceRoute } from "../../routing";
import {
  CliEquivalent,
  Button,
  buttonClass,
  type Column,
  EmptyState,
  Page,
  Panel,
  MutedText,
  ReadResult,
  Table,
  Tag,
  Time,
} from "../../components";
import { formatNumber } from "../../format/numbers";

import {
  countByType,
  call,
  collectPages,
  isAttributeEdit,
  Journeys,
  suggestSignalType,
  Signals,
  type TypeRow,
  type UnmatchedSignal,
  useApiQuery,
  useRead,
} from "../../api";
import { useJourneys } from "../../api/journeys/journey";
import { useSignalTitles } from "../../api/signals/signal-titles";
import { useTitleLookup } from "../../api/journeys/titles";
import { SendSignal } from "./send";
import style from "./signals.module.css";
import { SignalTabs } from "./tabs";

/** The most unmatched signals to load. The server returns the newest of each shard. */
const MAX_UNMATCHED_SIGNALS = 2_000;

type SignalsRoute = Extract<WorkspaceRoute, { page: "signals" }>;

export default function SignalsPage({ place }: { place: SignalsRoute }) {
  const { workspace, journey, stage, type } = place;
  const filtered = journey !== undefined || stage !== undefined || type !== undefined;
  // The overview leaves out signals that one of the customer's other journeys used, as the command does.
  const filter = { workspace, journey, stage, type, nothingAtAll: !filtered };
  const read = useApiQuery(
    ["unmatched", JSON.stringify(filter)],
    async (signal) => {
      const first = await call(Signals.method.listUnmatched, { ...filter, pageSize: 1_000 }, signal);
      const { items: signals, next } = await collectPages(MAX_UNMATCHED_SIGNALS, async (pageToken) => {
        const page =
          pageToken === ""
            ? first
            : await call(Signals.method.listUnmatched, { ...filter, pageSize: 1_000, pageToken }, signal);
        return { items: page.signals, next: page.nextPageToken };
      });
      const nobody = first.noMatch.filter(
        (sample) => !isAttributeEdit(sample) && (type === undefined || sample.signal?.type === type),
      );
      return { signals: signals.toSorted((a, b) => (a.at < b.at ? 1 : -1)), nobody, more: next !== "" };
    },
    { every: 15_000 },
  );
  const journeys = useRead(Journeys.method.list, { workspace }, { every: false }).data?.journeys;
  const versions = useMemo(
    () => (journeys ?? []).map(({ name, liveVersion }) => ({ name, version: liveVersion })),
    [journeys],
  );
  const textOf = useJourneys(workspace, versions);
  const titles = useTitleLookup(
    workspace,
    versions.map(({ name }) => name),
  );
  const signalTitle = useSignalTitles(workspace).of;
  const named = [
    ...new Set(
      versions.flatMap((version) => {
        const text = textOf(version);
        if (!text) return [];
        return [...text.entry, ...text.exit, ...text.stages.flatMap((one) => one.ways)].flatMap((one) => one.signals);
      }),
    ),
  ].toSorted();

  const types: Column<TypeRow>[] = [
    {
      key: "type",
      title: "Signal",
      main: true,
      render: (row) => (
        <Link to={{ page: "signals", type: row.type }} title={row.type}>
          {signalTitle(row.type)}
        </Link>
      ),
    },
    { key: "source", title: "Source", render: ({ source }) => source },
    { key: "count", title: "Count", number: true, render: ({ count }) => formatNumber(count) },
    { key: "last", title: "Last received", render: ({ last }) => <Time at={last} /> },
    {
      key: "where",
      title: "Outcome",
      render: (row) => {
        const other = suggestSignalType(row.type, named);
        if (row.nobody) {
          return (
            <span>
              {/* Most signals concern no journey. Only a likely misspelling needs attention. */}
              {other === undefined ? (
                "matched no journey"
              ) : (
                <Tag tone="warn" icon="warning">
                  matched no journey
                </Tag>
              )}{" "}
              {other !== undefined && (
                <>
                  Did you mean <b>{other}</b>?
                </>
              )}
            </span>
          );
        }
        return (
          <span className={style.places}>
            {row.places.slice(0, 3).map((one) => (
              <span key={`${one.journey} ${one.stage}`}>
                no transition in{" "}
                <Link to={{ page: "journey", name: one.journey, at: one.stage }}>
                  {titles.stage(one.journey, one.stage)}
                </Link>{" "}
                {one.count !== row.count && <MutedText>({formatNumber(one.count)})</MutedText>}
              </span>
            ))}
            {row.places.length > 3 && <MutedText>and {row.places.length - 3} more stages</MutedText>}
          </span>
        );
      },
    },
  ];

  const single: Column<UnmatchedSignal>[] = [
    {
      key: "customer",
      title: "Customer",
      main: true,
      render: ({ customer, execution }) => <Link to={{ page: "execution", id: execution }}>{customer?.value}</Link>,
    },
    { key: "type", title: "Signal", render: (row) => signalTitle(row.type) },
    { key: "source", title: "Source", render: ({ source }) => source },
    {
      key: "stage",
      title: "Stage",
      render: (row) => `${titles.journey(row.journey)}, ${titles.stage(row.journey, row.stage)}`,
    },
    { key: "at", title: "When", render: ({ at }) => <Time at={at} /> },
  ];

  return (
    <Page
      title="Unmatched signals"
      named="Signals"
      beside={
        filtered &&
        [type && signalTitle(type), journey && titles.journey(journey), stage && titles.stage(journey ?? "", stage)]
          .filter((one) => one !== undefined)
          .join(" · ")
      }
      actions={
        <>
          {filtered && <Button onClick={() => navigate({ page: "signals" })}>Show all</Button>}
          <Link to={{ page: "hooks" }} className={buttonClass()}>
            Incoming webhooks{" "}
          </Link>
        </>
      }
    >
      <SignalTabs current="signals" />
      <div className={style.two}>
        <div className={style.main}>
          <ReadResult read={read} lines={8}>
            {({ signals, nobody, more }) => {
              const rows = countByType(signals, nobody);
              return rows.length === 0 ? (
                <Panel>
                  <EmptyState title={filtered ? "No unmatched signals for this filter" : "No unmatched signals"}>
                    {filtered
                      ? "Unmatched signals are kept for 30 days."
                      : "Signals that changed nothing are listed here for 30 days, to help you spot a misspelled type or a missing transition."}
                  </EmptyState>
                </Panel>
              ) : (
                <>
                  <Panel
                    title="By type"
                    beside={more && <MutedText>latest {formatNumber(signals.length)}</MutedText>}
                    flush
                  >
                    <Table
                      caption="Unmatched signal types"
                      columns={types}
                      rows={rows}
                      keyOf={(row) => `${row.type} ${row.source} ${row.nobody}`}
                    />
                  </Panel>
                  {signals.length > 0 && (
                    <Panel title="Individual signals" flush>
                      <Table
                        caption="Unmatched signals"
                        columns={single}
                        rows={signals}
                        keyOf={(row) => `${row.execution} ${row.signalId} ${row.position?.index}`}
                      />
                    </Panel>
                  )}
                </>
              );
            }}
          </ReadResult>
          <CliEquivalent>{`sojourn signal unmatched${type ? ` --type ${type}` : ""}${journey ? ` --journey ${journey}` : ""}${stage ? ` --stage ${stage}` : ""}`}</CliEquivalent>
        </div>
        <SendSignal key={type} workspace={workspace} type={type ?? ""} types={named} />
      </div>
    </Page>
  );
}
