// The mapping of a file's columns, and a preview of its first rows.
import { type Column, Quiet, Table, Tag } from "../../components";
import { number } from "../../words/numbers";
import { sentence } from "../../words/states";
import { readJson, showPlain } from "../../api";
import { type AudienceColumn, type AudienceRow, ColumnFormat, ColumnRole } from "../../api/audiences";
import style from "./lists.module.css";

const roles = [
  [ColumnRole.KEY, "Primary identifier"],
  [ColumnRole.IDENTIFIER, "Other identifier"],
  [ColumnRole.ATTRIBUTE, "Customer attribute"],
  [ColumnRole.DATA, "Signal data"],
  [ColumnRole.UNSPECIFIED, "Don’t import"],
] as const;

const formats = [
  [ColumnFormat.UNSPECIFIED, "Text"],
  [ColumnFormat.NUMBER, "Number"],
  [ColumnFormat.BOOLEAN, "True or false"],
  [ColumnFormat.TIME, "Date (2027-03-31)"],
  [ColumnFormat.TIME_DAY_FIRST, "Date (31/03/2027)"],
  [ColumnFormat.TIME_MONTH_FIRST, "Date (03/31/2027)"],
] as const;

interface SelectProps<T> {
  label: string;
  options: readonly (readonly [T, string])[];
  value: T;
  set: (value: T) => void;
}

function Select<T extends number>({ label, options, value, set }: SelectProps<T>) {
  return (
    <select
      aria-label={label}
      className={style.control}
      value={value}
      onChange={({ target }) => set(Number(target.value) as T)}
    >
      {options.map(([option, words]) => (
        <option key={option} value={option}>
          {words}
        </option>
      ))}
    </select>
  );
}

export function Mapping({ columns, set }: { columns: AudienceColumn[]; set: (columns: AudienceColumn[]) => void }) {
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
      render: ({ heading, role, index }) => (
        <Select label={`Import ${heading} as`} options={roles} value={role} set={(to) => change(index, { role: to })} />
      ),
    },
    {
      key: "name",
      title: "Name",
      render: ({ heading, role, name, index }) =>
        role !== ColumnRole.UNSPECIFIED && (
          <input
            aria-label={`Name for ${heading}`}
            className={style.control}
            autoComplete="off"
            spellCheck={false}
            value={name}
            onChange={({ target }) => change(index, { name: target.value })}
          />
        ),
    },
    {
      key: "format",
      title: "Format",
      render: ({ heading, role, format, index }) =>
        (role === ColumnRole.ATTRIBUTE || role === ColumnRole.DATA) && (
          <Select
            label={`Format of ${heading}`}
            options={formats}
            value={format}
            set={(to) => change(index, { format: to })}
          />
        ),
    },
  ];
  return <Table caption="Columns" columns={table} rows={rows} keyOf={({ index }) => String(index)} />;
}

const Values = ({ pairs }: { pairs: [string, unknown][] }) => (
  <span className={style.values}>
    {pairs.map(([name, value], index) => (
      // oxlint-disable-next-line react/no-array-index-key
      <span key={index}>
        <Quiet>{name}</Quiet> {showPlain(value)}
      </span>
    ))}
  </span>
);

const entriesOf = (json: Uint8Array) => Object.entries(readJson(json) as Record<string, unknown>);

const previewColumns: Column<AudienceRow>[] = [
  { key: "line", title: "Line", number: true, render: ({ line }) => number(line) },
  { key: "person", title: "Person", main: true, render: ({ key, member }) => member?.identifiers[0]?.value ?? key },
  {
    key: "values",
    title: "Imported values",
    render: ({ member, error }) =>
      member ? (
        <Values
          pairs={[
            ...member.identifiers.slice(1).map(({ name, value }): [string, unknown] => [name, value]),
            ...entriesOf(member.attributes),
            ...entriesOf(member.data),
          ]}
        />
      ) : (
        <Tag tone="warn" icon="warning">
          {sentence(error)}
        </Tag>
      ),
  },
];

export const Preview = ({ rows }: { rows: readonly AudienceRow[] }) => (
  <Table caption="Preview" columns={previewColumns} rows={rows} keyOf={({ line }) => String(line)} />
);
