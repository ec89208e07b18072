// Tables; on narrow screens each row becomes a list of its cells. Of long ones only the rows in sight are in the document.
import { useWindowVirtualizer } from "@tanstack/react-virtual";
import { type ReactNode, useEffect, useLayoutEffect, useRef, useState } from "react";
import type { Cell } from "./csv";
import { SaveTable } from "./save-table";
import style from "./table.module.css";
import { Spoken } from "./text";

export interface Column<T> {
  key: string;
  /** The words at its head. */
  title: string;
  render: (row: T) => ReactNode;
  /** Figures: at the right. */
  number?: boolean;
  /** What the row is about. */
  main?: boolean;
  /** The head is only spoken, as for ticks and buttons. */
  silent?: boolean;
  /** What a file has of it, each a column: whole numbers, and times in seconds. */
  saved?: readonly (readonly [title: string, value: (row: T) => Cell])[];
}

interface TableProps<T> {
  caption: string;
  columns: readonly Column<T>[];
  rows: readonly T[];
  keyOf: (row: T) => string;
  chosen?: (row: T) => boolean;
  /** The last rows are in sight: there may be more to fetch. */
  end?: () => void;
  /** What it is called as a file; without it, it cannot be saved. */
  file?: string;
  /** The rows of the file, if `rows` are only some of them. Rejects with `Failed`. */
  all?: () => readonly T[] | Promise<readonly T[]>;
}

/** From how many rows on only those in sight are in the document. */
const long = 120;

function Row<T>({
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

function LongBody<T>({ columns, rows, keyOf, chosen, end }: TableProps<T>) {
  const body = useRef<HTMLTableSectionElement>(null);
  const [top, setTop] = useState(0);
  useLayoutEffect(() => {
    const place = () => setTop((body.current?.getBoundingClientRect().top ?? 0) + window.scrollY);
    place();
    window.addEventListener("resize", place);
    return () => window.removeEventListener("resize", place);
  }, []);
  const virtual = useWindowVirtualizer({
    count: rows.length,
    estimateSize: () => 40,
    overscan: 20,
    scrollMargin: top,
    getItemKey: (index) => {
      const row = rows[index];
      return row === undefined ? index : keyOf(row);
    },
  });
  const items = virtual.getVirtualItems();
  const atEnd = items.at(-1)?.index === rows.length - 1;
  useEffect(() => {
    if (atEnd) end?.();
  }, [atEnd, end]);
  const before = (items[0]?.start ?? top) - top;
  const after = virtual.getTotalSize() - ((items.at(-1)?.end ?? top) - top);
  const space = (height: number) => (
    <tr className={style.space} aria-hidden="true">
      <td colSpan={columns.length} style={{ height }} />
    </tr>
  );
  return (
    <tbody ref={body}>
      {before > 0 && space(before)}
      {items.map(({ index, key }) => {
        const row = rows[index];
        return (
          row !== undefined && (
            <Row
              key={String(key)}
              row={row}
              columns={columns}
              chosen={chosen?.(row) ?? false}
              index={index}
              measure={virtual.measureElement}
            />
          )
        );
      })}
      {after > 0 && space(after)}
    </tbody>
  );
}

/** The headings and rows of a table's file. */
export function savedCells<T>(columns: readonly Column<T>[], rows: readonly T[]): Cell[][] {
  const saved = columns.flatMap((column) => column.saved ?? []);
  return [saved.map(([title]) => title), ...rows.map((row) => saved.map(([, value]) => value(row)))];
}

export function Table<T>({ file, all, ...props }: TableProps<T>) {
  const table = <Plain {...props} />;
  if (file === undefined || props.rows.length === 0) return table;
  return (
    <>
      {table}
      <div className={style.below}>
        <SaveTable file={file} cells={async () => savedCells(props.columns, (await all?.()) ?? props.rows)} />
      </div>
    </>
  );
}

function Plain<T>(props: TableProps<T>) {
  const { caption, columns, rows, keyOf, chosen } = props;
  return (
    <table className={style.table} aria-rowcount={rows.length > long ? rows.length + 1 : undefined}>
      <caption>
        <Spoken>{caption}</Spoken>
      </caption>
      <thead>
        <tr>
          {columns.map(({ key, title, number, silent }) => (
            <th key={key} scope="col" className={number ? style.number : undefined}>
              {silent ? <Spoken>{title}</Spoken> : title}
            </th>
          ))}
        </tr>
      </thead>
      {rows.length > long ? (
        <LongBody {...props} />
      ) : (
        <tbody>
          {rows.map((row) => (
            <Row key={keyOf(row)} row={row} columns={columns} chosen={chosen?.(row) ?? false} />
          ))}
        </tbody>
      )}
    </table>
  );
}
