// Reads all rows of a file and enrols them in batches. Every request is safe to repeat.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { call, toApiError } from "../../api";
import {
  type AudienceRow,
  Audiences,
  type Enrolment,
  EnrolmentStatus,
  type EnrolRequestSchema,
  type ReadAudienceRequestSchema,
} from "../../api/audiences";

export type FileRequest = MessageInitShape<typeof ReadAudienceRequestSchema>;
export type Campaign = Pick<
  MessageInitShape<typeof EnrolRequestSchema>,
  "workspace" | "journey" | "type" | "data" | "again"
>;

/** A row, and the server's latest word on it. Rows that the file's reader rejected have none. */
export interface Person {
  row: AudienceRow;
  result?: Enrolment;
}

export const timeout = 60_000;
const batchSize = 200;
const batchBytes = 1 << 20;
const attempts = 4;

export async function readAll(request: FileRequest, signal: AbortSignal): Promise<AudienceRow[]> {
  let rows: AudienceRow[] = [];
  for (;;) {
    const page = await call(Audiences.method.read, { ...request, offset: rows.length }, signal, timeout);
    rows = rows.concat(page.rows);
    if (page.rows.length === 0 || rows.length >= page.total) return rows;
  }
}

export function* batchesOf(people: readonly Person[]): Generator<Person[]> {
  let [batch, bytes]: [Person[], number] = [[], 0];
  for (const person of people) {
    batch.push(person);
    bytes += (person.row.member?.attributes.length ?? 0) + (person.row.member?.data.length ?? 0);
    if (batch.length === batchSize || bytes >= batchBytes) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
  }
  if (batch.length > 0) yield batch;
}

/** Sends one batch, and retries while the server is busy. People with the status `RETRY` are still undecided. */
export async function submit(campaign: Campaign, batch: readonly Person[], dryRun: boolean): Promise<Person[]> {
  const decided: Person[] = [];
  let waiting = batch;
  for (let attempt = 1; ; attempt += 1) {
    try {
      const members = waiting.flatMap(({ row }) => row.member ?? []);
      const { results } = await call(Audiences.method.enrol, { ...campaign, members, dryRun }, undefined, timeout);
      const undecided: Person[] = [];
      for (const [index, person] of waiting.entries()) {
        const result = results[index];
        // After a lost response, "already enrolled" is the work of the earlier attempt.
        const wasOurs = !dryRun && attempt > 1 && result?.status === EnrolmentStatus.ALREADY_ENROLLED;
        if (result?.status === EnrolmentStatus.RETRY && attempt < attempts) undecided.push(person);
        else decided.push(wasOurs ? person : { row: person.row, result });
      }
      waiting = undecided;
      if (waiting.length === 0) return decided;
    } catch (error) {
      if (attempt === attempts || !toApiError(error).passing) throw error;
    }
    await new Promise((resume) => {
      setTimeout(resume, 500 * attempt);
    });
  }
}

export const hasStatus = (status: EnrolmentStatus) => (person: Person) =>
  (person.result?.status ?? EnrolmentStatus.REJECTED) === status;

/** How often each text occurs, most frequent first. */
export function tally(texts: readonly string[]): [string, number][] {
  const counts = new Map<string, number>();
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1);
  return [...counts].toSorted((a, b) => b[1] - a[1]);
}

/** Typed values as JSON. Numbers, `true` and `false` keep their type unless they are in quotes; empty ones are left out. */
export function sharedData(values: Record<string, string>, names: readonly string[]): Uint8Array {
  const entries = names.flatMap((name) => {
    const text = Object.hasOwn(values, name) ? (values[name] ?? "").trim() : "";
    const isLiteral = /^(true|false|-?(0|[1-9]\d{0,14})(\.\d+)?)$/.test(text);
    const json = isLiteral ? text : JSON.stringify(/^"(.*)"$/.exec(text)?.[1] ?? text);
    return text === "" ? [] : [`${JSON.stringify(name)}:${json}`];
  });
  return new TextEncoder().encode(`{${entries.join(",")}}`);
}
