// The signal types and customer fields that the workspace has received.
import { useState } from "react";
import { Link, type WorkspaceRoute } from "../../routing";
import {
  CliEquivalent,
  buttonClass,
  type Column,
  EmptyState,
  Notice,
  Page,
  Panel,
  MutedText,
  SearchField,
  ReadResult,
  Table,
  Tag,
  Time,
} from "../../components";
import { formatList, formatNumber } from "../../format/numbers";
import { shellQuote } from "../../format/shell";
import { humaniseId } from "../../format/states";
import { formatJsonBytes, suggestSignalType, useRead } from "../../api";
import {
  fieldExpression,
  type ListSignalTypesResponse,
  SignalCatalogue,
  type SignalField,
  type SignalType,
  useCatalogue,
} from "../../api/signals/catalogue";
import { useMeanings } from "../../api/signals/meanings";
import { useSignalTitles } from "../../api/signals/signal-titles";
import { useTitleLookup } from "../../api/journeys/titles";
import { MeaningPanel, meaningTitles } from "./meanings/panel";
import { RevenuePanel } from "./meanings/revenue";
import { SendSignal } from "./send";
import style from "./signals.module.css";
import { SignalTabs } from "./tabs";

interface FieldRow {
  expression: string;
  kind: string;
  field: SignalField;
}

const fieldColumns: Column<FieldRow>[] = [
  { key: "field", title: "Field", main: true, render: (row) => <code className={style.wrap}>{row.expression}</code> },
  { key: "kind", title: "Kind", render: ({ kind }) => kind },
  { key: "example", title: "Example", render: ({ field }) => <span className={style.wrap}>{field.example}</span> },
  { key: "last", title: "Last received", render: ({ field }) => <Time at={field.lastSeen} /> },
];

const toFieldRows = (root: "customer" | "signal.data", fields: readonly SignalField[], kind?: string): FieldRow[] =>
  fields.map((field) => ({
    expression: fieldExpression(root, field.path),
    kind: kind ?? (field.kind === "null" ? "Not set" : humaniseId(field.kind)),
    field,
  }));

const customerRows = ({ identifiers, attributes }: Pick<SignalType, "identifiers" | "attributes">) => [
  ...toFieldRows("customer", identifiers, "Identifier"),
  ...toFieldRows("customer", attributes),
];

const FieldTable = ({ title, rows }: { title: string; rows: readonly FieldRow[] }) =>
  rows.length > 0 && (
    <Panel title={title} flush>
      <Table caption={title} columns={fieldColumns} rows={rows} keyOf={(row) => `${row.kind} ${row.expression}`} />
    </Panel>
  );

function JourneysUsingSignal({ workspace, journeys }: { workspace: string; journeys: readonly string[] }) {
  const titles = useTitleLookup(workspace);
  if (journeys.length === 0) return <MutedText>No journey</MutedText>;
  return (
    <span className={style.places}>
      {journeys.map((name) => (
        <Link key={name} to={{ page: "journey", name }}>
          {titles.journey(name)}
        </Link>
      ))}
    </span>
  );
}

const IncompleteNotice = ({ catalogue: { incomplete, missingNodes } }: { catalogue: ListSignalTypesResponse }) => (
  <>
    {incomplete && (
      <Notice tone="warn">
        The catalogue is full, so the least recently received types were dropped. Check whether a sender puts IDs in its
        signal types.
      </Notice>
    )}
    {missingNodes.length > 0 && (
      <Notice tone="warn">
        The latest signals may be missing: {formatList(missingNodes.map((node) => `node ${node}`))} did not respond.
      </Notice>
    )}
  </>
);

function SignalTypeList({ workspace, catalogue }: { workspace: string; catalogue: ListSignalTypesResponse }) {
  const [search, setSearch] = useState("");
  const titles = useSignalTitles(workspace);
  const meanings = useMeanings(workspace).data;
  const matchesSearch = (text: string) => text.toLowerCase().includes(search.trim().toLowerCase());
  const types = catalogue.types.filter(
    ({ type, data, itemFields }) =>
      matchesSearch(type) ||
      matchesSearch(titles.of(type)) ||
      [...data, ...itemFields].some(({ path }) => matchesSearch(path)),
  );
  const unused = catalogue.types.filter(({ journeys }) => journeys.length === 0).map(({ type }) => type);
  const columns: Column<SignalType>[] = [
    {
      key: "type",
      title: "Signal",
      main: true,
      render: ({ type }) => (
        <span className={style.named}>
          <Link to={{ page: "catalogue", type }} className={style.wrap}>
            {titles.of(type)}
          </Link>
          {titles.of(type) !== type && <code className={style.wrap}>{type}</code>}
        </span>
      ),
    },
    { key: "meaning", title: "Meaning", render: ({ type }) => meaningTitles(meanings, type).join(", ") },
    { key: "source", title: "Source", render: ({ source }) => source },
    {
      key: "fields",
      title: "Data fields",
      number: true,
      render: ({ data, lastSeen }) => lastSeen !== undefined && formatNumber(data.length),
    },
    {
      key: "last",
      title: "Last received",
      render: ({ type, lastSeen }) => {
        if (lastSeen !== undefined) return <Time at={lastSeen} />;
        const similar = suggestSignalType(type, unused);
        if (similar === undefined) return <MutedText>Not received yet</MutedText>;
        return (
          <Tag tone="warn" icon="warning">
            Not received, but {similar} was
          </Tag>
        );
      },
    },
    {
      key: "journeys",
      title: "Used by",
      render: (row) => <JourneysUsingSignal workspace={workspace} journeys={row.journeys} />,
    },
  ];
  if (catalogue.types.length === 0) {
    return (
      <Panel>
        <EmptyState
          title="No signals received yet"
          action={
            <Link to={{ page: "feed" }} className={buttonClass()}>
              Send a test signal
            </Link>
          }
        >
          Each type appears here with its fields as soon as your applications send it.
        </EmptyState>
      </Panel>
    );
  }
  return (
    <>
      <IncompleteNotice catalogue={catalogue} />
      <div className={style.filters}>
        <SearchField label="Search types and fields" value={search} set={setSearch} />
      </div>
      <Panel title="Signal types" flush>
        {types.length === 0 ? (
          <EmptyState title="No matching types" />
        ) : (
          <Table caption="Signal types" columns={columns} rows={types} keyOf={({ type }) => type} />
        )}
      </Panel>
      <FieldTable
        title="Customer fields"
        rows={customerRows(catalogue).filter(({ field }) => matchesSearch(field.path))}
      />
    </>
  );
}

function SignalTypeDetails({ workspace, type }: { workspace: string; type: string }) {
  const read = useRead(SignalCatalogue.method.listTypes, { workspace, type });
  const title = useSignalTitles(workspace).of(type);
  return (
    <Page
      title={title}
      named={title}
      beside={title === type ? "Signal type" : `Signal type ${type}`}
      actions={
        <>
          <Link to={{ page: "catalogue" }} className={buttonClass()}>
            All types
          </Link>
          <Link to={{ page: "feed", type }} className={buttonClass()}>
            Watch live
          </Link>
        </>
      }
    >
      <ReadResult read={read} lines={8}>
        {({ types: [seen] }) => {
          const example = seen?.example ? formatJsonBytes(new TextEncoder().encode(seen.example)) : undefined;
          return (
            <div className={style.two}>
              <div className={style.main}>
                <Panel>
                  <dl className={style.facts}>
                    <dt>Last received</dt>
                    <dd>{seen?.lastSeen === undefined ? "Not received yet" : <Time at={seen.lastSeen} />}</dd>
                    <dt>Source</dt>
                    <dd>{seen?.source || "Unknown"}</dd>
                    <dt>Used by</dt>
                    <dd>
                      <JourneysUsingSignal workspace={workspace} journeys={seen?.journeys ?? []} />
                    </dd>
                  </dl>
                </Panel>
                {seen && <MeaningPanel workspace={workspace} type={seen} title={title} />}
                {seen?.incomplete && <Notice tone="warn">This type has more fields than the catalogue keeps.</Notice>}
                <FieldTable title="Data fields" rows={toFieldRows("signal.data", seen?.data ?? [])} />
                <FieldTable title="Fields inside lists" rows={toFieldRows("signal.data", seen?.itemFields ?? [])} />
                <FieldTable title="Customer fields" rows={seen ? customerRows(seen) : []} />
                {example !== undefined && example !== "{}" && (
                  <Panel title={seen?.exampleShortened ? "Example (shortened)" : "Example"}>
                    <pre className={style.json}>{example}</pre>
                  </Panel>
                )}
                <CliEquivalent>{`sojourn signal types ${shellQuote(type)}`}</CliEquivalent>
              </div>
              <SendSignal workspace={workspace} type={type} types={[type]} data={example} />
            </div>
          );
        }}
      </ReadResult>
    </Page>
  );
}

function AllTypes({ workspace }: { workspace: string }) {
  const read = useCatalogue(workspace, 5_000);
  return (
    <Page
      title="Signal catalogue"
      named="Signals"
      actions={
        <Link to={{ page: "hooks" }} className={buttonClass()}>
          Incoming webhooks
        </Link>
      }
    >
      <SignalTabs current="catalogue" />
      <ReadResult read={read} lines={8}>
        {(catalogue) => <SignalTypeList workspace={workspace} catalogue={catalogue} />}
      </ReadResult>
      <RevenuePanel workspace={workspace} />
      <CliEquivalent>sojourn signal types</CliEquivalent>
    </Page>
  );
}

export default function CataloguePage({ place }: { place: Extract<WorkspaceRoute, { page: "catalogue" }> }) {
  const { workspace, type } = place;
  return type === undefined ? (
    <AllTypes workspace={workspace} />
  ) : (
    <SignalTypeDetails key={type} workspace={workspace} type={type} />
  );
}
