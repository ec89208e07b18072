// How to read each kind of file, and the result of its import.

import type * as wire from "./wire.js";

/** The use of a column in a list of people. The server proposes one for every column that you don't name. */
export interface Column {
  role: "key" | "identifier" | "attribute" | "data" | "topic" | "account" | "account_role" | "ignore";
  /** The name of the identifier, attribute, field or topic. The default is the proposed one. */
  name?: string | undefined;
  format?: "text" | "number" | "boolean" | "date" | "list" | "list_replace" | undefined;
}

interface TableOptions {
  /** Such as `windows-1252`. The default is UTF-8, and a file in another encoding is refused. */
  encoding?: string | undefined;
  /** A workbook's sheet, or a file in a ZIP archive. */
  sheet?: string | undefined;
  /** How to read consent columns, such as `Newsletter=opt-in`. */
  consent?: readonly string[] | undefined;
}

interface PeopleOptions extends TableOptions {
  /** The uses of columns, by heading. */
  columns?: Record<string, Column> | undefined;
  /** Tags for everyone in the file. */
  tags?: readonly string[] | undefined;
  /** For times without a UTC offset, which otherwise stay local. */
  timeZone?: string | undefined;
  /** Which comes first in a date such as 05/06/1990, if the file does not show it. */
  dateOrder?: "day" | "month" | undefined;
}

/** Creates or updates a customer for each row, records the file's opt-outs, and starts no journey. */
export interface CustomerImport extends PeopleOptions {
  kind: "customers";
}

/** Starts a journey for each person who has not been in it. */
export interface EnrolmentImport extends PeopleOptions {
  kind: "enrolment";
  journey: string;
  /** The entry signal, if the journey has several. */
  type?: string | undefined;
  /** Fields for everyone's signal. */
  data?: object | undefined;
  /** Also enrols people who have left the journey. */
  again?: boolean | undefined;
  /** The default is true. */
  recordOptOuts?: boolean | undefined;
}

/** Adds addresses to the suppression list. */
export interface SuppressionImport extends TableOptions {
  kind: "suppressions";
  /** The heading of the addresses. The default is to detect it. */
  column?: string | undefined;
  /** For rows that give none. The default is `unsubscribed`. */
  reason?: "unsubscribed" | "hard_bounce" | "complaint" | "manual" | undefined;
}

/** Imports a connected shop's export of past orders, which starts no journey. */
export interface OrderImport {
  kind: "orders";
  integration: string;
  /** For an export that names none. */
  currency?: string | undefined;
}

/** Sends a signal for each row. */
export interface SignalImport {
  kind: "signals";
  /** The text of a mapping file, in TOML. */
  mapping: string;
  /** Whether the rows are past events, which send no messages about the past. */
  history: boolean;
  /** Without `history`, a file is refused if its old rows would trigger actions. This sends them anyway. */
  sendOldRows?: boolean | undefined;
  /** A file that seems to have a row per order item is refused unless the mapping has `gather`. This counts every row. */
  noGather?: boolean | undefined;
}

export type ImportOptions = CustomerImport | EnrolmentImport | SuppressionImport | OrderImport | SignalImport;

export interface RejectedRow {
  line: number;
  /** Empty if the reason names the column, or concerns the whole row. */
  column: string;
  reason: string;
}

/** What an import has done, or in a dry run would do. */
export interface ImportResult {
  id: string;
  /** The customers that were created, changed or enrolled, or the addresses, orders or signals that were added. */
  imported: number;
  /** Those that were there already. A dry run finds them only among customers and enrolments. */
  skipped: number;
  rejected: number;
  /** The first 1,000. */
  rejectedRows: RejectedRow[];
  /** How the file was read, and anything else that needs attention. */
  notes: string[];
  /** The import as the JSON API returned it. Its `summary` has the detailed counts. */
  raw: Record<string, unknown>;
}

function encodeList(options: PeopleOptions, columns: wire.ListColumn[]) {
  const { encoding, sheet, consent, tags, timeZone, dateOrder } = options;
  const headings = Object.keys(options.columns ?? {});
  return { encoding, sheet, consent, tags, columns, headings, time_zone: timeZone, date_order: dateOrder };
}

/** Without `columns`, the server chooses their uses. */
export function encodeOptions(options: ImportOptions, columns: wire.ListColumn[] = []): object {
  switch (options.kind) {
    case "customers":
      return { customers: encodeList(options, columns) };
    case "enrolment": {
      const { journey, type, data, again, recordOptOuts = true } = options;
      const list = encodeList(options, columns);
      return { enrolment: { list, journey, type, data, again, record_opt_outs: recordOptOuts } };
    }
    case "suppressions": {
      const { encoding, sheet, consent, column, reason = "unsubscribed" } = options;
      return {
        suppressions: { encoding, sheet, consent, column, reason: `SUPPRESSION_REASON_${reason.toUpperCase()}` },
      };
    }
    case "orders":
      return { signals: { orders_of: options.integration, currency: options.currency, history: true } };
    case "signals": {
      const { mapping, history, sendOldRows, noGather } = options;
      return { signals: { mapping, history, send_old_rows: sendOldRows, no_gather: noGather } };
    }
    default:
      throw new TypeError("kind must be customers, enrolment, suppressions, orders or signals");
  }
}

const enumName = (prefix: string, value: string, unspecified: string) =>
  `${prefix}_${value === unspecified ? "UNSPECIFIED" : value.toUpperCase()}`;

/** Replaces the server's proposals with the caller's choices. */
export function assignColumns(proposed: wire.ListColumn[], choices: Record<string, Column>): wire.ListColumn[] {
  const chosen = new Map(Object.entries(choices));
  const headings = proposed.map(({ heading }) => heading);
  for (const heading of chosen.keys()) {
    if (headings.filter((other) => other === heading).length !== 1)
      throw new TypeError(`the file needs exactly one column '${heading}'; its columns are ${headings.join(", ")}`);
  }

  const hasKey = chosen.values().some(({ role }) => role === "key");
  return proposed.map((column) => {
    const choice = chosen.get(column.heading);
    if (!choice)
      return hasKey && column.role === "COLUMN_ROLE_KEY" ? { ...column, role: "COLUMN_ROLE_IDENTIFIER" } : column;
    const role = enumName("COLUMN_ROLE", choice.role, "ignore");
    const format = choice.format ? enumName("COLUMN_FORMAT", choice.format, "text") : column.format;
    return { ...column, role, format, name: choice.name || column.name };
  });
}

const sum = (counts: number[]) => counts.reduce((total, count) => total + count, 0);

function countRows({ state, summary }: wire.ImportJob): [imported: number, skipped: number] {
  const { customers, enrolment, suppressions, signals } = summary ?? {};
  if (customers) return [customers.new + customers.changed, customers.unchanged];
  if (enrolment) return [enrolment.enrolled, sum(Object.values(enrolment.skipped))];
  if (suppressions) return [suppressions.added, suppressions.existing];
  if (!signals) return [0, 0];
  if (state === "IMPORT_JOB_STATE_REVIEWED") return [signals.rows, 0];

  const duplicates = sum(signals.files.map(({ fates }) => fates.duplicate ?? 0));
  return [sum(signals.files.flatMap(({ fates }) => Object.values(fates))) - duplicates, duplicates];
}

export function toImportResult(job: wire.ImportJob, problems: RejectedRow[], readingNotes: string[]): ImportResult {
  const [imported, skipped] = countRows(job);
  const rejectedRows = problems.map(({ line, column, reason }) => ({ line, column, reason }));
  const notes = [...readingNotes, ...(job.summary?.notes ?? [])];
  return { id: job.id, imported, skipped, rejected: job.summary?.rejected ?? 0, rejectedRows, notes, raw: { ...job } };
}
