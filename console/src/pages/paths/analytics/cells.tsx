// A card's numbers, each linked to the records that it counted.
import type { CSSProperties, ReactNode } from "react";
import { Link, type Route } from "../../../address";
import {
  type Card,
  type CardCell,
  type CardHeading,
  CardHeadingKind,
  type CardRecords,
  type CardResult,
  type CardRow,
  CardUnit,
} from "../../../api/dashboards";
import { type Column, Quiet, Table } from "../../../components";
import { decimal, number, percent } from "../../../words/numbers";
import { hourLabel, periodName, withDates } from "../../../words/times";
import { short } from "../names";
import style from "./analytics.module.css";
import { hasMetric } from "./cards";
import { recordsBehind } from "./places";

export interface Computed {
  card: Card;
  result: CardResult;
}

export function format(value: number, unit: CardUnit): string {
  if (unit === CardUnit.SECONDS) return short(value);
  if (unit !== CardUnit.SHARE) return number(Math.round(value * 100) / 100);
  return value > 0 && value < 0.1 ? `${decimal(value * 100)} %` : percent(value, 1);
}

/** A heading in the user's date and time formats. */
export function labelOf(heading: CardHeading | undefined, axis = "", isTick = false): string {
  const label = heading?.label ?? "";
  if (heading?.kind === CardHeadingKind.TIME) return periodName(label, isTick);
  return /^(begun_)?hour$/.test(axis) && !isTotal(heading) ? hourLabel(label.slice(0, 2)) : label;
}

export const isTotal = (heading: CardHeading | undefined) => heading?.kind === CardHeadingKind.TOTAL;

/** Where the records of a cell are listed. */
export function linkOf(
  { card, result }: Computed,
  row: CardRow,
  column: number,
  records?: CardRecords,
): Route | undefined {
  const headings = [row.heading, card.type === "number" ? undefined : result.columns[column]];
  const parts = headings.flatMap((heading) => (heading && !isTotal(heading) ? [labelOf(heading)] : []));
  const label = [card.title, ...new Set(parts), withDates(result.scope)].join(" · ");
  return records && recordsBehind(card, result, records, label);
}

const Opens = ({ to, title, children }: { to: Route | undefined; title: string; children: ReactNode }) =>
  to ? (
    <Link to={to} className="plain-link" title={title}>
      {children}
    </Link>
  ) : (
    <span>{children}</span>
  );

/** A cell's value. With `withBase`, a share is followed by the numbers that it comes from. */
export function Value({ of, row, at, withBase }: { of: Computed; row: CardRow; at: number; withBase?: boolean }) {
  const cell = row.cells[at];
  if (cell?.value === undefined) return null;
  const { records, base } = cell;
  const counted =
    records?.count === undefined
      ? "the records"
      : `${number(records.count)} ${records.count === 1n ? "record" : "records"}`;
  return (
    <>
      <Opens to={linkOf(of, row, at, records)} title={`${cell.text}: view ${counted}`}>
        {format(cell.value, cell.unit)}
      </Opens>
      {cell.incomplete && "*"}
      {withBase && base?.count !== undefined && (
        <>
          {" "}
          <Quiet>
            ({number(records?.count ?? 0)} of{" "}
            <Opens to={linkOf(of, row, at, base)} title="View all records that the rate is based on">
              {number(base.count)}
            </Opens>
            )
          </Quiet>
        </>
      )}
    </>
  );
}

export const shareStyle = (share: number) => ({ "--share": Math.max(0, share) }) as CSSProperties;

export function CardTable({ card, result }: Computed) {
  const mark = (heading: CardHeading | undefined, axis?: string) =>
    `${labelOf(heading, axis)}${heading?.incomplete ? "*" : ""}`;
  const isShaded = (row: CardRow, at: number) =>
    card.type === "cohort" ? at > 0 : hasMetric(card) && !isTotal(row.heading) && !isTotal(result.columns[at]);
  const valueOf = (cell: CardCell | undefined) => cell?.value ?? 0;
  const highest = result.rows.reduce(
    (most, row) => Math.max(most, ...row.cells.map((cell, at) => (isShaded(row, at) ? valueOf(cell) : 0))),
    0,
  );
  const columns: Column<CardRow>[] = [
    {
      key: "row",
      title: result.rowHeading,
      main: true,
      render: ({ heading }) => <span className={style.heading}>{mark(heading, card.by)}</span>,
      saved: [[result.rowHeading, ({ heading }) => heading?.label]],
    },
    ...result.columns.map((heading, at): Column<CardRow> => ({
      key: String(at),
      title: mark(heading, card.split),
      number: true,
      render: (row) => (
        <span
          className={style.cell}
          style={shareStyle(isShaded(row, at) && highest > 0 ? valueOf(row.cells[at]) / highest : 0)}
        >
          <Value of={{ card, result }} row={row} at={at} withBase={hasMetric(card)} />
        </span>
      ),
      saved: [[heading.label, ({ cells }) => cells[at]?.value]],
    })),
  ];
  // An activity at which every path ends has no time until the next one.
  const rows = result.rows.filter(
    ({ heading, cells }) => heading?.kind !== CardHeadingKind.VALUE || cells.some(({ value }) => value !== undefined),
  );
  const places = new Map(result.rows.map((row, at) => [row, String(at)]));
  return (
    <div className={style.scroll}>
      <Table
        caption={result.metric}
        columns={columns}
        rows={rows}
        keyOf={(row) => places.get(row) ?? ""}
        file="report"
      />
    </div>
  );
}
