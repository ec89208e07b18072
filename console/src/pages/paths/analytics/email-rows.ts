// Orders the rows of an emails card by revenue, and adds subtotals for journeys and broadcasts.
import { create } from "@bufbuild/protobuf";
import {
  type Card,
  type CardCell,
  CardHeadingKind,
  type CardResult,
  type CardRow,
  CardUnit,
} from "../../../api/analytics/dashboards";
import { CardCellSchema, CardRowSchema } from "../../../api/generated/sojourn/v1/dashboards_pb";
import { isTimeAxis } from "./cards";

const isNamed = ({ heading }: CardRow) => heading?.kind === CardHeadingKind.VALUE;
const isBroadcast = ({ heading }: CardRow) => heading?.label.startsWith("broadcast.") === true;

/** Rates cannot be added, so their cells stay empty. */
function sumCells(cells: readonly (CardCell | undefined)[]): CardCell {
  const known = cells.filter((cell) => cell?.value !== undefined && cell.unit !== CardUnit.SHARE);
  const earlier = cells.map((cell) => cell?.previous).filter((cell) => cell !== undefined);
  const previous = earlier.length > 0 ? sumCells(earlier) : undefined;
  if (known.length === 0) return create(CardCellSchema);

  const value = known.reduce((sum, cell) => sum + (cell?.value ?? 0), 0);
  const change = previous?.value ? (value - previous.value) / Math.abs(previous.value) : undefined;
  const untracked = known.every((cell) => cell?.untracked);
  return create(CardCellSchema, { value, unit: known[0]?.unit, previous, change, untracked });
}

function withSubtotal(label: string, rows: CardRow[], { columns }: CardResult): CardRow[] {
  const cells = columns.map((_, at) => sumCells(rows.map((row) => row.cells[at])));
  return [...rows, create(CardRowSchema, { heading: { label, kind: CardHeadingKind.TOTAL }, cells })];
}

/** The index of the column with an emails card's revenue, or -1. */
export const revenueColumnOf = (card: Card, { columns }: CardResult) =>
  card.type === "emails" ? columns.findIndex(({ label }) => label === "Revenue") : -1;

/** The rows must still have the server's IDs as their headings. */
export function withRankedEmailRows(card: Card, result: CardResult): CardResult {
  if (card.type !== "emails" || !card.variable || isTimeAxis(card.by)) return result;

  const revenueColumn = revenueColumnOf(card, result);
  const revenueOf = ({ cells }: CardRow) => cells[revenueColumn]?.value ?? 0;
  const named = result.rows.filter(isNamed).toSorted((a, b) => revenueOf(b) - revenueOf(a));
  const others = result.rows.filter((row) => !isNamed(row));
  const journeys = named.filter((row) => !isBroadcast(row));
  const broadcasts = named.filter(isBroadcast);

  // A remainder may hold both kinds, and so would be missing from their subtotals.
  const hasRemainder = others.some(({ heading }) => heading?.kind === CardHeadingKind.REMAINDER);
  if (hasRemainder || journeys.length === 0 || broadcasts.length === 0)
    return { ...result, rows: [...named, ...others] };
  const groups = [withSubtotal("All journeys", journeys, result), withSubtotal("All broadcasts", broadcasts, result)];
  return { ...result, rows: [...groups.flat(), ...others] };
}
