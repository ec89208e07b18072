// Imports a file: the server converts it, and the browser saves the titles, publishes the definition and sends the signals.
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { currentUserName } from "../../../format/me";
import { call, type Signal, Signals, stream, toApiError } from "../../../api";
import {
  ConvertEventLogResponseSchema,
  type EventLogPreview,
  type EventLogRequestSchema,
  EventLogs,
} from "../../../api/signals/event-logs";
import { Paths } from "../../../api/generated/sojourn/v1/paths_pb";
import { NoteCode_Code } from "../../../api/generated/sojourn/v1/types_pb";
import { History, type Receipt } from "../../../api/generated/sojourn/v1/types_pb";
import { type Suppression, Suppressions } from "../../../api/messaging/suppressions";

export type LogRequest = MessageInitShape<typeof EventLogRequestSchema> & { workspace: string; definition: string };

export interface ImportTotals {
  imported: number;
  duplicates: number;
  refused: number;
  /** The duplicates whose content differs from that of the earlier signal with their ID. */
  conflicting?: Signal[];
  /** The rows that repeat the customer, type and time of a signal from before this import. */
  possiblyEdited?: number;
  /** The events that this import was the first to send. Further rows for one, such as an order's items, are not edits. */
  newEvents?: Set<string>;
  /** Why the first refused signal was refused. */
  reason?: string;
  /** Why the first opt-out that could not be recorded was refused. */
  consentProblem?: string;
  /** Set if bounces or complaints were listed as opt-outs. */
  consentWarning?: string;
}

export const TIMEOUT_MS = 60_000;
const MAX_ATTEMPTS = 5;
const MAX_BATCH_SIGNALS = 100;
const MAX_TYPE_CHARS_IN_ID = 80;

function countPossiblyEditedRow(totals: ImportTotals, { identifiers, type, time }: Signal, receipt: Receipt) {
  const event = `${type} ${time} ${identifiers[0]?.value}`;
  totals.newEvents ??= new Set();
  const hasSameTime = receipt.noteCodes.some(({ code }) => code === NoteCode_Code.SAME_TIME);
  if (!hasSameTime) totals.newEvents.add(event);
  else if (!totals.newEvents.has(event)) totals.possiblyEdited = (totals.possiblyEdited ?? 0) + 1;
}

/** Returns the batches encoded, which takes a fraction of the memory. */
export async function convertToBatches(request: LogRequest, signal: AbortSignal) {
  let preview: EventLogPreview | undefined;
  let count = 0;
  const batches: Uint8Array[] = [];
  for await (const response of stream(EventLogs.method.convert, request, signal)) {
    preview ??= response.preview;
    const size = response.signals.length + response.optOuts.length + response.suppressions.length;
    count += size;
    if (size > 0) batches.push(toBinary(ConvertEventLogResponseSchema, response));
  }
  const problem = preview?.problem || preview?.definitionProblem;
  if (problem) throw new ConnectError(problem, Code.FailedPrecondition);
  if (!preview || count !== Number(preview.events + preview.optOuts + preview.suppressions))
    throw new ConnectError("the server stopped before it had read the whole file", Code.Unavailable);
  return { preview, batches };
}

/** A row's ID ignores the activity, so the same row in two lists needs another ID to count as a second event. */
export function toSeparateEventBatches(conflicting: readonly Signal[]): Uint8Array[] {
  const signals = conflicting.map((signal, at) => {
    const hasMore = conflicting[at + 1]?.identifiers[0]?.value === signal.identifiers[0]?.value;
    return {
      ...signal,
      id: `${signal.id}-${signal.type.slice(-MAX_TYPE_CHARS_IN_ID)}`,
      history: hasMore ? History.MORE : History.LAST,
    };
  });

  const batches: Uint8Array[] = [];
  for (let start = 0; start < signals.length; start += MAX_BATCH_SIGNALS) {
    const batch = create(ConvertEventLogResponseSchema, { signals: signals.slice(start, start + MAX_BATCH_SIGNALS) });
    batches.push(toBinary(ConvertEventLogResponseSchema, batch));
  }
  return batches;
}

/** Signals are recorded only for the types of an active definition, so this must come first. */
export async function prepareDefinition(workspace: string, { titles, definitionText }: EventLogPreview) {
  const actor = currentUserName();
  if (titles.length > 0)
    await call(Signals.method.putTitles, { workspace, titles, onlyNew: true, actor }, undefined, TIMEOUT_MS);
  // A shop's export needs no definition.
  if (definitionText === "") return;
  await call(Paths.method.publishDefinition, { workspace, text: definitionText, actor }, undefined, TIMEOUT_MS);
}

/** Sends one batch and adds its results to `totals`. Signals have IDs, so repeating them is safe. */
export async function sendBatch(workspace: string, batch: Uint8Array, totals: ImportTotals): Promise<ImportTotals> {
  const { signals, optOuts, suppressions } = fromBinary(ConvertEventLogResponseSchema, batch);
  for (const signal of signals) signal.unlessErased = true;
  const listed = suppressions.length > 0 ? await sendSuppressions(workspace, suppressions) : undefined;
  const { reason } = await sendSignals(workspace, optOuts, { imported: 0, duplicates: 0, refused: 0 });
  return sendSignals(workspace, signals, {
    ...totals,
    consentProblem: totals.consentProblem ?? listed?.rejected[0]?.error ?? reason,
    consentWarning: listed?.warning || totals.consentWarning,
  });
}

/** Entries count towards the quota of signals, so a batch may have to wait. */
async function sendSuppressions(workspace: string, suppressions: Suppression[]) {
  const request = { workspace, suppressions, actor: currentUserName() || "import" };
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await call(Suppressions.method.addOptOuts, request, undefined, TIMEOUT_MS);
    } catch (error) {
      await waitToRetry(error, attempt);
    }
  }
}

async function sendSignals(workspace: string, signals: Signal[], totals: ImportTotals): Promise<ImportTotals> {
  const sum = { ...totals, conflicting: [...(totals.conflicting ?? [])] };
  let waiting = signals;
  for (let attempt = 1; waiting.length > 0; attempt += 1) {
    try {
      const { results } = await call(Signals.method.sendBatch, { workspace, signals: waiting }, undefined, TIMEOUT_MS);
      const undecided: Signal[] = [];
      let error = new ConnectError("the outcome is unknown", Code.Unavailable);
      for (const [index, signal] of waiting.entries()) {
        const result = results[index]?.result;
        if (result?.case === "receipt" && result.value.contentDiffers) {
          sum.duplicates += 1;
          sum.conflicting.push(signal);
        } else if (result?.case === "receipt") {
          // On a retry, count a duplicate as imported: an earlier attempt may have succeeded and lost its response.
          sum[result.value.duplicate && attempt === 1 ? "duplicates" : "imported"] += 1;
          if (!result.value.duplicate || attempt > 1) countPossiblyEditedRow(sum, signal, result.value);
        } else if (
          result?.case === "error" &&
          (result.value.code === Code.InvalidArgument || result.value.cause === "erased")
        ) {
          sum.refused += 1;
          sum.reason ??= result.value.message;
        } else {
          if (result?.case === "error") error = new ConnectError(result.value.message, result.value.code);
          undecided.push(signal);
        }
      }
      waiting = undecided;
      if (waiting.length > 0) throw error;
    } catch (error) {
      await waitToRetry(error, attempt);
    }
  }
  return sum;
}

/** Throws the error if it is final. */
async function waitToRetry(error: unknown, attempt: number) {
  if (attempt === MAX_ATTEMPTS || !toApiError(error).passing) throw error;
  await new Promise((resume) => {
    setTimeout(resume, 500 * attempt);
  });
}
