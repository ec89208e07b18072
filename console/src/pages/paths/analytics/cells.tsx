// A card's numbers, each linked to the records that it counted.
import type { CSSProperties, ReactNode } from "react";
import { Link, type Route } from "../../../routing";
import {
  type Card,
  type CardCell,
  type CardHeading,
  CardHeadingKind,
  type CardResult,
  type CardRow,
  type DashboardFilter,
} from "../../../api/analytics/dashboards";
import { type Column, MutedText, Table } from "../../../components";
import { pluralise, formatNumber } from "../../../format/numbers";
import { hourLabel, formatReportPeriod, localiseDates } from "../../../format/times";
import style from "./analytics.module.css";
import { hasMetric, isLifetimeValue } from "./cards";
import { revenueColumnOf } from "./email-rows";
import { exportColumns, exportHeadingColumns, toFileName } from "./export";
import { formatChange, formatCardValue } from "./formats";
import { recordsRouteForNumber } from "./places";

export interface ComputedCard {
  card: Card;
  result: CardResult;
  /** The dashboard's filters, which the result already reflects. */
  filters?: readonly DashboardFilter[];
  /** The audience that the result is limited to. */
  audience?: string;
}

/** A heading in the user's date and time formats. */
export function formatHeading(heading: CardHeading | undefined, axis = "", isTick = false): string {
  const label = heading?.label ?? "";
  if (heading?.kind === CardHeadingKind.TIME) return formatReportPeriod(label, isTick);
  return /^(begun_)?hour$/.test(axis) && !isTotal(heading) ? hourLabel(label.slice(0, 2)) : label;
}

export const isTotal = (heading: CardHeading | undefined) => heading?.kind === CardHeadingKind.TOTAL;

/** One of the numbers of a cell: its own or that of a term, in the current or the earlier period. */
export interface CellNumberProps {
  of: ComputedCard;
  row: CardRow;
  /** The index of the column. */
  at: number;
  isEarlier?: boolean;
  term?: number;
}

export function toCardCell({ row, at, isEarlier, term }: CellNumberProps): CardCell | undefined {
  const cell = isEarlier ? row.cells[at]?.previous : row.cells[at];
  return term === undefined ? cell : cell?.terms[term];
}

/** Where the records of a number are listed. */
export function recordsRouteOf(number: CellNumberProps, records = toCardCell(number)?.records): Route | undefined {
  const { of, row, at, isEarlier } = number;
  const { card, result } = of;
  const term = result.terms[number.term ?? -1];
  const headings = [row.heading, card.type === "number" ? undefined : result.columns[at]];
  const parts = headings.flatMap((heading) => {
    if (!heading || isTotal(heading)) return [];
    return [isEarlier && heading.previousLabel ? formatReportPeriod(heading.previousLabel) : formatHeading(heading)];
  });
  const scope = localiseDates((isEarlier && result.comparison?.period) || result.scope);
  const chosen = (of.filters ?? [])
    .filter(({ selected }) => selected.length > 0)
    .map(({ title, selected }) => `${title}: ${selected.map((value) => value || "Not set").join(", ")}`);
  const label = [card.title, ...new Set(parts), ...(term ? [term.name] : []), scope, ...chosen].join(" · ");
  const shared = isEarlier ? (term?.previousConfig ?? result.comparison?.config) : (term ?? result).config;
  const config = records?.config || shared;
  return records && config !== undefined ? recordsRouteForNumber(card, config, records, label, of.audience) : undefined;
}

const OptionalLink = ({ to, title, children }: { to: Route | undefined; title: string; children: ReactNode }) =>
  to ? (
    <Link to={to} className="plain-link" title={title}>
      {children}
    </Link>
  ) : (
    <span>{children}</span>
  );

/** A number, linked to its records. With `withBase`, a share is followed by the numbers that it comes from. */
export function LinkedValue({ withBase, ...props }: CellNumberProps & { withBase?: boolean }) {
  const cell = toCardCell(props);
  if (cell?.untracked) return <MutedText>Not tracked</MutedText>;
  if (cell?.value === undefined) return null;
  const { records, base } = cell;
  const { terms, columns } = props.of.result;
  const counted = records?.count === undefined ? "the records" : pluralise(records.count, "record");
  return (
    <>
      <OptionalLink to={recordsRouteOf(props)} title={`${cell.text}: view ${counted}`}>
        {formatCardValue(props.of.card, cell.value, cell.unit, (terms[props.term ?? -1] ?? columns[props.at])?.format)}
      </OptionalLink>
      {cell.incomplete && "*"}
      {withBase && base?.count !== undefined && (
        <>
          {" "}
          <MutedText>
            ({formatNumber(records?.count ?? 0)} of{" "}
            <OptionalLink to={recordsRouteOf(props, base)} title="View all records that the rate is based on">
              {formatNumber(base.count)}
            </OptionalLink>
            )
          </MutedText>
        </>
      )}
    </>
  );
}

/** The change since the earlier period, and the value then. Whether more is better depends on the card, so it has no colour. */
export function PeriodChange(props: CellNumberProps) {
  const cell = toCardCell(props);
  if (cell?.previous?.value === undefined || cell.untracked || cell.previous.untracked) return null;
  if (!cell.value && cell.previous.value === 0) return null;
  const change = formatChange(cell, props.of.result.columns[props.at]?.format);
  return (
    <small className={style.change}>
      {change === undefined ? "was" : `${change} from`} <LinkedValue {...props} isEarlier />
    </small>
  );
}

/** The numbers that a formula's value comes from. The value has no records of its own, but each of these has. */
export const FormulaTerms = (props: CellNumberProps) => (
  <ul className={style.terms}>
    {[...props.of.result.terms.entries()].map(([term, { name, metric }]) => (
      <li key={name}>
        <span title={metric}>{name}</span>:{" "}
        {toCardCell({ ...props, term })?.value === undefined ? "–" : <LinkedValue {...props} term={term} />}
        {toCardCell({ ...props, term, isEarlier: true })?.value !== undefined && (
          <>
            , was <LinkedValue {...props} term={term} isEarlier />
          </>
        )}
      </li>
    ))}
  </ul>
);

/** A cell's value and change. A formula's value unfolds to show its terms. */
export function CellMetric({ withBase, ...props }: CellNumberProps & { withBase?: boolean }) {
  const cell = toCardCell(props);
  const hasTerms = [cell, cell?.previous].some((one) => one?.terms.some(({ records }) => records));
  const shown = (
    <>
      {hasTerms && cell?.value === undefined ? "–" : <LinkedValue {...props} withBase={withBase} />}
      <PeriodChange {...props} />
    </>
  );
  if (!hasTerms) return shown;
  return (
    <details className={style.unfolds}>
      <summary title="Show the terms of the formula">{shown}</summary>
      <FormulaTerms {...props} />
    </details>
  );
}

export const shareStyle = (share: number) => ({ "--share": Math.max(0, share) }) as CSSProperties;

/** Puts the largest value first. The remainder and the total stay at the end. */
function rankByLastColumn(rows: readonly CardRow[]): CardRow[] {
  const isNamed = ({ heading }: CardRow) => heading?.kind === CardHeadingKind.VALUE;
  const size = ({ cells }: CardRow) => cells.at(-1)?.value ?? 0;
  return [...rows.filter(isNamed).toSorted((a, b) => size(b) - size(a)), ...rows.filter((row) => !isNamed(row))];
}

export function CardTable(of: ComputedCard) {
  const { card, result } = of;
  const mark = (heading: CardHeading | undefined, axis?: string) =>
    `${formatHeading(heading, axis)}${heading?.incomplete ? "*" : ""}`;
  // A cohort's periods follow its size and, for lifetime value, its total and average.
  const firstPeriod = isLifetimeValue(card) ? 3 : 1;
  const isShaded = (row: CardRow, at: number) =>
    card.type === "cohort"
      ? at >= firstPeriod
      : hasMetric(card) && !isTotal(row.heading) && !isTotal(result.columns[at]);
  const valueOf = (cell: CardCell | undefined) => cell?.value ?? 0;
  const highest = result.rows.reduce(
    (most, row) => Math.max(most, ...row.cells.map((cell, at) => (isShaded(row, at) ? valueOf(cell) : 0))),
    0,
  );
  // An emails card can be wider than the page, so its revenue comes first.
  const revenueColumn = revenueColumnOf(card, result);
  const headings = [...result.columns.entries()].toSorted(
    ([a], [b]) => Number(b === revenueColumn) - Number(a === revenueColumn),
  );
  const columns: Column<CardRow>[] = [
    {
      key: "row",
      title: result.rowHeading,
      main: true,
      render: ({ heading }) => (
        <span className={style.heading} data-total={isTotal(heading)}>
          {mark(heading, card.by)}
        </span>
      ),
      saved: exportHeadingColumns(result),
    },
    ...headings.map(([at, heading]): Column<CardRow> => ({
      key: String(at),
      title: mark(heading, card.split),
      number: true,
      render: (row) => (
        <span
          className={style.cell}
          style={shareStyle(isShaded(row, at) && highest > 0 ? valueOf(row.cells[at]) / highest : 0)}
        >
          <CellMetric of={of} row={row} at={at} withBase={hasMetric(card)} />
        </span>
      ),
      saved: exportColumns(result, at),
    })),
  ];
  // An activity at which every path ends has no time until the next one.
  const hasNumber = ({ value, previous, terms }: CardCell) =>
    (value ?? previous?.value) !== undefined || terms.length > 0;
  const isValueByChannel = card.type === "attribution" && card.variable !== undefined;
  const rows = (isValueByChannel ? rankByLastColumn(result.rows) : result.rows).filter(
    ({ heading, cells }) => heading?.kind !== CardHeadingKind.VALUE || cells.some(hasNumber),
  );
  const places = new Map(result.rows.map((row, at) => [row, String(at)]));
  return (
    <div className={style.scroll}>
      <Table
        caption={result.metric}
        columns={columns}
        rows={rows}
        keyOf={(row) => places.get(row) ?? ""}
        file={toFileName(card.title)}
      />
    </div>
  );
}
