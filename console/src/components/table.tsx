// Tables. On narrow screens each row becomes a list of its cells. Long tables render only the visible rows.
import { lazy, type ReactNode, Suspense } from "react";
import type { Cell } from "./csv";
import type LongTable from "./long-table";
import { SaveTable } from "./save-table";
import style from "./table.module.css";
import { ScreenReaderText } from "./text";

export interface Column<T> {
  key: string;
  /** The column heading. */
  title: string;
  render: (row: T) => ReactNode;
  /** Aligns the column to the right, for numbers. */
  number?: boolean;
  /** Marks the column that identifies the row. */
  main?: boolean;
  /** Shows the heading only to screen readers, as for a column of checkboxes or buttons. */
  silent?: boolean;
  /** The columns that this one becomes in an exported file, with unabbreviated numbers and durations in seconds. */
  saved?: readonly (readonly [title: string, value: (row: T) => Cell])[];
}

export interface TableProps<T> {
  caption: string;
  columns: readonly Column<T>[];
  rows: readonly T[];
  keyOf: (row: T) => string;
  chosen?: (row: T) => boolean;
  /** Called when the last rows come into view, so that more can be fetched. */
  end?: () => void;
  /** The file name for exports. Without it, the table cannot be exported. */
  file?: string;
  /** The rows of the file, if `rows` are only some of them. Rejects with `OperationError`. */
  all?: () => readonly T[] | Promise<readonly T[]>;
}

/** The row count beyond which a table is virtualised. */
const VIRTUALISE_ABOVE_ROWS = 120;

export function Row<T>({
  row,
  columns,
  chosen,
  index,
  measure,
}: {
  row: T;
  columns: readonly Column<T>[];
  chosen: boolean;
  index?: number;
  measure?: (row: Element | null) => void;
}) {
  return (
    <tr
      ref={measure}
      data-index={index}
      aria-rowindex={index === undefined ? undefined : index + 2}
      className={chosen ? style.chosen : undefined}
    >
      {columns.map(({ key, title, render, number, main, silent }) => (
        <td
          key={key}
          data-label={main || silent ? undefined : title}
          className={[number && style.number, main && style.main, silent && style.silent].filter(Boolean).join(" ")}
        >
          {render(row)}
        </td>
      ))}
    </tr>
  );
}

// Most tables are short, so the virtualiser is loaded on demand.
const VirtualisedBody = lazy(() => import("./long-table")) as typeof LongTable;

/** The headings and rows of a table's file. */
export function toExportRows<T>(columns: readonly Column<T>[], rows: readonly T[]): Cell[][] {
  const saved = columns.flatMap((column) => column.saved ?? []);
  return [saved.map(([title]) => title), ...rows.map((row) => saved.map(([, value]) => value(row)))];
}

export function Table<T>({ file, all, ...props }: TableProps<T>) {
  const table = <BasicTable {...props} />;
  if (file === undefined || props.rows.length === 0) return table;
  return (
    <>
      {table}
      <div className={style.below}>
        <SaveTable file={file} cells={async () => toExportRows(props.columns, (await all?.()) ?? props.rows)} />
      </div>
    </>
  );
}

function BasicTable<T>(props: TableProps<T>) {
  const { caption, columns, rows, keyOf, chosen } = props;
  const body = (shown: readonly T[]) => (
    <tbody>
      {shown.map((row) => (
        <Row key={keyOf(row)} row={row} columns={columns} chosen={chosen?.(row) ?? false} />
      ))}
    </tbody>
  );
  return (
    <table className={style.table} aria-rowcount={rows.length > VIRTUALISE_ABOVE_ROWS ? rows.length + 1 : undefined}>
      <caption>
        <ScreenReaderText>{caption}</ScreenReaderText>
      </caption>
      <thead>
        <tr>
          {columns.map(({ key, title, number, silent }) => (
            <th key={key} scope="col" className={number ? style.number : undefined}>
              {silent ? <ScreenReaderText>{title}</ScreenReaderText> : title}
            </th>
          ))}
        </tr>
      </thead>
      {rows.length > VIRTUALISE_ABOVE_ROWS ? (
        <Suspense fallback={body(rows.slice(0, 40))}>
          <VirtualisedBody {...props} />
        </Suspense>
      ) : (
        body(rows)
      )}
    </table>
  );
}
