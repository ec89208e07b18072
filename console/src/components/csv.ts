// Exports a table as CSV.

export type Cell = string | number | Date | undefined;

/** Keeps a spreadsheet from running a text as a formula. */
type FormulaEscape = (text: string) => string;

const withApostrophe: FormulaEscape = (text) => `'${text}`;

/** `="text"`, as the command line writes it. Imports restore the original. */
export const asTextFormula: FormulaEscape = (text) => `="${text.replaceAll('"', '""')}"`;

function formatCell(cell: Cell, escape: FormulaEscape): string {
  if (cell === undefined) return "";
  if (typeof cell === "number") return String(cell);
  if (cell instanceof Date) return cell.toISOString();
  const text = /^[=+\-@\t\r]/.test(cell) ? escape(cell) : cell;
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

export const formatCsv = (rows: readonly (readonly Cell[])[], escape = withApostrophe): string =>
  rows.map((row) => `${row.map((cell) => formatCell(cell, escape)).join(",")}\r\n`).join("");

/** Saves a CSV file, with a byte order mark so that Excel reads it as UTF-8. */
export const saveCsv = (name: string, text: string) =>
  downloadBlob(`${name}.csv`, new Blob(["\ufeff", text], { type: "text/csv;charset=utf-8" }));

export function downloadBlob(name: string, content: Blob) {
  const address = URL.createObjectURL(content);
  const link = document.createElement("a");
  link.href = address;
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(address), 10_000);
}
