// The mapping of a file's columns, and a preview of its first rows.
import { type Column, MutedText, Table, Tag } from "../../../components";
import { formatNumber } from "../../../format/numbers";
import { toSentence } from "../../../format/states";
import { ImportedAnswer, type ImportedOptOut, readJson, formatPlainValue } from "../../../api";
import { type AudienceColumn, type AudienceRow, ColumnFormat, ColumnRole } from "../../../api/audiences/audiences";
import { SuppressionReason } from "../../../api/messaging/suppressions";
import { TRACKING_ATTRIBUTE } from "../../../api/messaging/tracking";
import style from "../imports.module.css";

/** Offered like a role, but stands for one particular attribute. */
const TRACKING_ROLE = "tracking";
const trackingColumn = { role: ColumnRole.ATTRIBUTE, name: TRACKING_ATTRIBUTE, format: ColumnFormat.BOOLEAN };

export const isTrackingColumn = ({ role, name }: AudienceColumn) =>
  role === trackingColumn.role && name === trackingColumn.name;

const columnRoles = [
  [ColumnRole.KEY, "Primary identifier"],
  [ColumnRole.IDENTIFIER, "Other identifier"],
  [ColumnRole.ATTRIBUTE, "Attribute"],
  [ColumnRole.TOPIC, "Topic"],
  [ColumnRole.ACCOUNT, "Account ID"],
  [ColumnRole.ACCOUNT_ROLE, "Role in the account"],
  [ColumnRole.DATA, "Signal data"],
  [ColumnRole.UNSPECIFIED, "Don’t import"],
] as const;

const columnFormats = [
  [ColumnFormat.UNSPECIFIED, "Text"],
  [ColumnFormat.NUMBER, "Number"],
  [ColumnFormat.BOOLEAN, "True or false"],
  [ColumnFormat.DATE, "Date"],
  [ColumnFormat.TIME_DAY_FIRST, "Date, day first"],
  [ColumnFormat.TIME_MONTH_FIRST, "Date, month first"],
] as const;

const listFormats = [
  [ColumnFormat.LIST, "List, add items"],
  [ColumnFormat.LIST_REPLACE, "List, replace items"],
] as const;

const accountFormats = [
  [ColumnFormat.UNSPECIFIED, "One account"],
  [ColumnFormat.LIST, "List of accounts"],
] as const;

const isMembershipRole = (role: ColumnRole) => role === ColumnRole.ACCOUNT || role === ColumnRole.ACCOUNT_ROLE;

const topicAnswerLabels = {
  [ImportedAnswer.UNSPECIFIED]: "not asked",
  [ImportedAnswer.BLANK]: "no consent given",
  [ImportedAnswer.YES]: "subscribed",
  [ImportedAnswer.PENDING]: "pending",
  [ImportedAnswer.NO]: "unsubscribed",
};

interface SelectProps<T> {
  label: string;
  options: readonly (readonly [T, string])[];
  value: T;
  set: (value: T) => void;
}

function Select<T extends number | string>({ label, options, value, set }: SelectProps<T>) {
  return (
    <select
      aria-label={label}
      className={style.control}
      value={value}
      onChange={({ target }) => set(options[target.selectedIndex]?.[0] ?? value)}
    >
      {options.map(([option, words]) => (
        <option key={option} value={option}>
          {words}
        </option>
      ))}
    </select>
  );
}

interface ColumnMappingProps {
  columns: AudienceColumn[];
  set: (columns: AudienceColumn[]) => void;
  /** Whether a column can become signal data. */
  hasData: boolean;
  /** The headings of the columns that are read as consent, even if they are not imported. */
  consent: readonly string[];
  /** The titles of the workspace's topics, by name. */
  topics: Record<string, string>;
}

interface ColumnNameProps extends Pick<ColumnMappingProps, "topics"> {
  column: AudienceColumn;
  set: (name: string) => void;
}

function ColumnName({ column: { heading, role, name }, topics, set }: ColumnNameProps) {
  if (role === ColumnRole.UNSPECIFIED || isMembershipRole(role)) return null;
  if (role === ColumnRole.TOPIC) {
    const options = Object.entries(topics).toSorted((a, b) => a[1].localeCompare(b[1]));
    if (!Object.hasOwn(topics, name)) options.unshift([name, "Choose a topic"]);
    return <Select label={`Topic for ${heading}`} options={options} value={name} set={set} />;
  }
  return (
    <input
      aria-label={`Name for ${heading}`}
      className={style.control}
      autoComplete="off"
      spellCheck={false}
      value={name}
      onChange={({ target }) => set(target.value)}
    />
  );
}

export function ColumnMapping({ columns, set, hasData, consent, topics }: ColumnMappingProps) {
  const formats: SelectProps<ColumnFormat>["options"] = [...columnFormats, ...listFormats];
  const hasTopics = Object.keys(topics).length > 0 || columns.some(({ role }) => role === ColumnRole.TOPIC);
  // Only an import records memberships, and only an enrolment has signal data.
  const hasAccounts = !hasData;
  const roleOptionsFor = (heading: string) =>
    columnRoles
      .filter(([role]) => (hasData || role !== ColumnRole.DATA) && (hasTopics || role !== ColumnRole.TOPIC))
      .filter(([role]) => hasAccounts || !isMembershipRole(role))
      .map(
        ([role, label]) =>
          [role, role === ColumnRole.UNSPECIFIED && consent.includes(heading) ? "Consent only" : label] as const,
      );
  const rows = columns.map((column, index) => ({ ...column, index }));
  const change = (index: number, changed: Partial<AudienceColumn>) =>
    set(
      columns.map((column, at) => {
        if (at === index) return { ...column, ...changed };
        const losesKey = changed.role === ColumnRole.KEY && column.role === ColumnRole.KEY;
        return losesKey ? { ...column, role: ColumnRole.IDENTIFIER } : column;
      }),
    );
  const table: Column<(typeof rows)[number]>[] = [
    { key: "heading", title: "Column", main: true, render: ({ heading }) => heading },
    {
      key: "samples",
      title: "First values",
      render: ({ samples }) => <span className={style.samples}>{samples.join(" · ") || "Empty"}</span>,
    },
    {
      key: "role",
      title: "Import as",
      render: (column) => (
        <Select<ColumnRole | typeof TRACKING_ROLE>
          label={`Import ${column.heading} as`}
          options={[...roleOptionsFor(column.heading), [TRACKING_ROLE, "Tracking consent"]]}
          value={isTrackingColumn(column) ? TRACKING_ROLE : column.role}
          set={(role) => {
            if (role === TRACKING_ROLE) change(column.index, trackingColumn);
            else if (isMembershipRole(role)) change(column.index, { role, format: ColumnFormat.UNSPECIFIED });
            else change(column.index, { role, ...(isTrackingColumn(column) && { name: "" }) });
          }}
        />
      ),
    },
    {
      key: "name",
      title: "Name",
      render: (column) =>
        !isTrackingColumn(column) && (
          <ColumnName column={column} topics={topics} set={(name) => change(column.index, { name })} />
        ),
    },
    {
      key: "format",
      title: "Format",
      render: (column) =>
        [ColumnRole.ATTRIBUTE, ColumnRole.DATA, ColumnRole.ACCOUNT].includes(column.role) &&
        !isTrackingColumn(column) && (
          <Select
            label={`Format of ${column.heading}`}
            options={column.role === ColumnRole.ACCOUNT ? accountFormats : formats}
            value={column.format}
            set={(to) => change(column.index, { format: to })}
          />
        ),
    },
  ];
  return <Table caption="Columns" columns={table} rows={rows} keyOf={({ index }) => String(index)} />;
}

const parseJsonEntries = (json?: Uint8Array) => (json ? Object.entries(readJson(json) as Record<string, unknown>) : []);
const rowLocation = ({ file, line }: AudienceRow) => (file === "" ? String(line) : `${file}:${line}`);

function optOutLabel({ address, reason, onlyIfNew, pending, unclear }: ImportedOptOut) {
  if (reason === SuppressionReason.HARD_BOUNCE) return "Bounced";
  if (reason === SuppressionReason.COMPLAINT) return "Reported spam";
  if (reason === SuppressionReason.MANUAL) return "Blocked";
  const isPhone = address !== "" && !address.includes("@");
  if (unclear) return isPhone ? "No SMS unless subscribed" : "No consent unless subscribed";
  if (isPhone) return onlyIfNew ? "No SMS if new" : "No SMS";
  if (!onlyIfNew) return "Unsubscribed";
  return pending ? "Pending if new" : "No consent if new";
}

const ListItems = ({ items }: { items: readonly unknown[] }) =>
  items.length === 0
    ? "none"
    : items.map(String).map((item) => (
        <span key={item}>
          <Tag tone="quiet">{item}</Tag>{" "}
        </span>
      ));

function RowValues({ row: { member, customer, error, combined } }: { row: AudienceRow }) {
  const person = member ?? customer;
  const identifiers = person?.identifiers.slice(1).map(({ name, value }) => [name, value] as const) ?? [];
  const lists = person?.lists.map(({ attribute, items }) => [attribute, items] as const) ?? [];
  return (
    <span className={style.values}>
      {combined && <MutedText>Combined with this person’s first row</MutedText>}
      {error !== "" && !combined && (
        <Tag tone="warn" icon="warning">
          {toSentence(error)}
        </Tag>
      )}
      {[...identifiers, ...parseJsonEntries(person?.attributes), ...parseJsonEntries(member?.data), ...lists].map(
        ([name, value], index) => (
          // oxlint-disable-next-line react/no-array-index-key
          <span key={index}>
            <MutedText>{name}</MutedText> {Array.isArray(value) ? <ListItems items={value} /> : formatPlainValue(value)}
          </span>
        ),
      )}
      {customer?.memberOf.map(({ accountId, role }) => (
        <span key={accountId}>
          <MutedText>member of</MutedText> {role === "" ? accountId : `${accountId} (${role})`}
        </span>
      ))}
      {person?.topics.map(({ topic, answer }) => (
        <Tag key={topic} tone={answer === ImportedAnswer.YES ? "good" : "warn"}>
          {topic}: {topicAnswerLabels[answer]}
        </Tag>
      ))}
      {[...new Set(customer?.optOuts.map(optOutLabel))].map((label) => (
        <Tag key={label} tone="warn">
          {label}
        </Tag>
      ))}
    </span>
  );
}

const previewColumns: Column<AudienceRow>[] = [
  { key: "line", title: "Line", number: true, render: ({ line }) => formatNumber(line) },
  {
    key: "person",
    title: "Person",
    main: true,
    render: ({ key, member, customer }) => (member ?? customer)?.identifiers[0]?.value ?? key,
  },
  { key: "values", title: "Imported values", render: (row) => <RowValues row={row} /> },
];

export const PreviewTable = ({ rows }: { rows: readonly AudienceRow[] }) => (
  <Table caption="Preview" columns={previewColumns} rows={rows} keyOf={rowLocation} />
);
