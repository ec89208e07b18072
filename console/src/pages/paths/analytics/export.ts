// Cards and dashboards as downloaded files: plain numbers, with their unit in the heading.
import {
  type CardCell,
  type CardFormat,
  type CardResult,
  type CardRow,
  CardUnit,
  type RunDashboardResponse,
} from "../../../api/analytics/dashboards";
import type { Cell } from "../../../components/csv";

type ExportColumn = readonly [title: string, value: (row: CardRow) => Cell];

const MAX_FILE_NAME_LENGTH = 80;
const unitNames: Partial<Record<CardUnit, string>> = { [CardUnit.SECONDS]: "seconds", [CardUnit.SHARE]: "fraction" };

/** A title in any script, without the characters that file systems refuse. */
export function toFileName(title: string): string {
  const words = title.toLowerCase().match(/[\p{L}\p{M}\p{N}]+/gu) ?? ["report"];
  return words.join("-").slice(0, MAX_FILE_NAME_LENGTH);
}

/** The fields that name each row. */
export function exportHeadingColumns({ rowHeading, rows }: CardResult): ExportColumn[] {
  const columns: ExportColumn[] = [[rowHeading, ({ heading }) => heading?.label]];
  if (rows.some(({ heading }) => heading?.previousLabel)) {
    columns.push(["Compared with", ({ heading }) => heading?.previousLabel]);
  }
  return columns;
}

/** The fields of the column with the index `at`. */
export function exportColumns({ columns, rows, terms, comparison }: CardResult, at: number): ExportColumn[] {
  const field = (title: string, format: CardFormat | undefined, pick: (cell: CardCell) => CardCell | undefined) => {
    const cellOf = ({ cells }: CardRow) => cells[at] && pick(cells[at]);
    const measured = rows.map(cellOf).find((cell) => cell?.value !== undefined)?.unit;
    const unit = format?.currency || format?.suffix || unitNames[measured ?? CardUnit.UNSPECIFIED];
    return [unit ? `${title} (${unit})` : title, (row: CardRow) => cellOf(row)?.value] as const;
  };

  const { label = "", format } = columns[at] ?? {};
  const saved: ExportColumn[] = [field(label, format, (cell) => cell)];
  if (comparison?.period) {
    saved.push(field(`${label}, previous`, format, ({ previous }) => previous));
    saved.push([`${label}, change`, ({ cells }) => cells[at]?.change]);
  }
  for (const [term, { name, format: own }] of terms.entries()) {
    const title = columns.length > 1 ? `${label}, ${name}` : name;
    saved.push(field(title, own, (cell) => cell.terms[term]));
    if (comparison?.period) saved.push(field(`${title}, previous`, own, ({ previous }) => previous?.terms[term]));
  }
  return saved;
}

function exportCard(card: CardResult): Cell[][] {
  if (card.error !== "") return [[card.title], [`This card could not be computed: ${card.error}`]];
  const values = card.columns.flatMap((_, at) => exportColumns(card, at));
  const columns = [...exportHeadingColumns(card), ...values];
  const rows = card.rows.map((row) => columns.map(([, value]) => value(row)));
  return [[card.title, card.scope], columns.map(([title]) => title), ...rows];
}

/** Every card's table, one below the other. */
export function exportDashboard({ title, timeZone, filters, cards }: RunDashboardResponse): Cell[][] {
  const chosen = filters.filter(({ selected }) => selected.length > 0);
  return [
    [title],
    ["Time zone", timeZone],
    ...chosen.map((filter) => [filter.title, filter.selected.map((value) => value || "Not set").join(", ")]),
    ...cards.flatMap((card) => [[], ...exportCard(card)]),
  ];
}
