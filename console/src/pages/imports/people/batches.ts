// Reads all rows of a file and enrols or imports them in batches. Every request is safe to repeat.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { call, Customers, type ImportResult, ImportStatus, toApiError } from "../../../api";
import {
  type AudienceRow,
  Audiences,
  type Enrolment,
  EnrolmentStatus,
  type EnrolRequestSchema,
  type ReadAudienceRequestSchema,
} from "../../../api/audiences/audiences";

export type FileRequest = MessageInitShape<typeof ReadAudienceRequestSchema>;
export type EnrolmentTarget = Pick<
  MessageInitShape<typeof EnrolRequestSchema>,
  "workspace" | "journey" | "type" | "data" | "again" | "toEnrolled"
>;

/** A row and its latest result from the server. Rows that were rejected during parsing have no result. */
export interface EnrolmentRow {
  row: AudienceRow;
  result?: Enrolment;
}

export const TIMEOUT_MS = 60_000;
const MAX_BATCH_ROWS = 200;
const MAX_BATCH_BYTES = 1 << 20;
const MAX_ATTEMPTS = 4;

const backOff = (attempt: number) =>
  new Promise((resume) => {
    setTimeout(resume, 500 * attempt);
  });

/** Fails a review that has an undecided row, because it would count too few people. */
export function requireAllChecked<T>(rows: T[], isUndecided: (row: T) => boolean): T[] {
  if (!rows.some(isUndecided)) return rows;
  throw new ConnectError("the server was too busy to check every row", Code.ResourceExhausted);
}

export async function readAllRows(request: FileRequest, signal: AbortSignal): Promise<AudienceRow[]> {
  let rows: AudienceRow[] = [];
  for (;;) {
    const page = await call(Audiences.method.read, { ...request, offset: rows.length }, signal, TIMEOUT_MS);
    rows = rows.concat(page.rows);
    if (page.rows.length === 0 || rows.length >= page.total) return rows;
  }
}

export function* splitIntoBatches<T extends { row: AudienceRow }>(people: readonly T[]): Generator<T[]> {
  let [batch, bytes]: [T[], number] = [[], 0];
  for (const person of people) {
    batch.push(person);
    const { member, customer } = person.row;
    bytes += ((member ?? customer)?.attributes.length ?? 0) + (member?.data.length ?? 0);
    // A character takes up to three bytes.
    for (const { items } of (member ?? customer)?.lists ?? []) bytes += 3 * items.join(" ").length;
    if (batch.length === MAX_BATCH_ROWS || bytes >= MAX_BATCH_BYTES) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
  }
  if (batch.length > 0) yield batch;
}

/** Sends one batch, and retries while the server is busy. People with the status `RETRY` are still undecided. */
export async function submitBatch(
  campaign: EnrolmentTarget,
  batch: readonly EnrolmentRow[],
  dryRun: boolean,
): Promise<EnrolmentRow[]> {
  const decided: EnrolmentRow[] = [];
  let waiting = batch;
  for (let attempt = 1; ; attempt += 1) {
    try {
      const members = waiting.flatMap(({ row }) => row.member ?? []);
      const { results } = await call(Audiences.method.enrol, { ...campaign, members, dryRun }, undefined, TIMEOUT_MS);
      const undecided: EnrolmentRow[] = [];
      for (const [index, person] of waiting.entries()) {
        const result = results[index];
        // On a retry, assume that "already enrolled" means an earlier attempt succeeded and its response was lost.
        const wasOurs = !dryRun && attempt > 1 && result?.status === EnrolmentStatus.ALREADY_ENROLLED;
        if (result?.status === EnrolmentStatus.RETRY && attempt < MAX_ATTEMPTS) undecided.push(person);
        else decided.push(wasOurs ? person : { row: person.row, result });
      }
      waiting = undecided;
      if (waiting.length === 0) return decided;
    } catch (error) {
      if (attempt === MAX_ATTEMPTS || !toApiError(error).passing) throw error;
    }
    await backOff(attempt);
  }
}

/** A row of an import, with its result if it has been sent. */
export interface ContactRow {
  row: AudienceRow;
  result?: ImportResult;
}

export const isPending = ({ row, result }: ContactRow) =>
  row.customer !== undefined && (result?.status ?? ImportStatus.RETRY) === ImportStatus.RETRY;

/** Whether the row stops any messages. A plain no to a topic does so without unsubscribing. */
export function optsOut({ result }: ContactRow): boolean {
  if (!result) return false;
  const { unsubscribed = [], withoutConsent = [] } = result.topics ?? {};
  return result.unsubscribed || [result.suppressed, unsubscribed, withoutConsent].some((list) => list.length > 0);
}

/** Imports the pending rows of a batch, and retries while the server is busy. Some may still be pending afterwards. */
export async function importBatch(
  workspace: string,
  batch: readonly ContactRow[],
  dryRun: boolean,
): Promise<ContactRow[]> {
  const all = batch.map(({ row, result }) => ({ row, result }));
  for (let attempt = 1; attempt <= MAX_ATTEMPTS && all.some(isPending); attempt += 1) {
    if (attempt > 1) await backOff(attempt);
    const waiting = all.filter(isPending);
    try {
      const customers = waiting.flatMap(({ row }) => row.customer ?? []);
      const { results } = await call(Customers.method.import, { workspace, customers, dryRun }, undefined, TIMEOUT_MS);
      for (const [index, contact] of waiting.entries()) contact.result = results[index];
    } catch (error) {
      if (attempt === MAX_ATTEMPTS || !toApiError(error).passing) throw error;
    }
  }
  return all;
}

/** Records the opt-outs in an enrolment's rows. */
export async function recordOptOuts(workspace: string, rows: readonly { row: AudienceRow }[], dryRun: boolean) {
  const all: ContactRow[] = [];
  for (const batch of splitIntoBatches(rows.filter(({ row }) => row.customer).map(({ row }) => ({ row }))))
    all.push(...(await importBatch(workspace, batch, dryRun)));
  return all;
}

export const hasStatus = (status: EnrolmentStatus) => (person: EnrolmentRow) =>
  (person.result?.status ?? EnrolmentStatus.REJECTED) === status;

/** How often each text occurs, most frequent first. */
export function countOccurrences(texts: readonly string[]): [string, number][] {
  const counts = new Map<string, number>();
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1);
  return [...counts].toSorted((a, b) => b[1] - a[1]);
}
