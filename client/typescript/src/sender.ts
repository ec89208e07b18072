// Sends signals in batches, keeping each customer's order.
//
// The server can refuse one signal of a request and accept the next, so a retry could overtake. A request therefore holds
// at most one signal for each customer, and is retried to its end before the next one starts.

import { setMaxListeners } from "node:events";
import { UnavailableError, UnknownOutcomeError, warn } from "./errors.js";
import type { SojournError } from "./errors.js";
import { Failure } from "./failure.js";
import { toReceipt } from "./models.js";
import type { Receipt } from "./models.js";
import type { EncodedSignal } from "./signal.js";
import { Retries } from "./transport.js";
import type { Transport } from "./transport.js";
import type * as wire from "./wire.js";

const REQUEST_SIGNALS = 500;
/** Leaves room below 1 MiB, a common limit in proxies. */
const REQUEST_BYTES = 900_000;
/** Further sends wait, so that a burst does not open a connection for each. */
const MAX_CONCURRENT_SENDS = 64;

export type Result = Receipt | SojournError;

interface Entry extends EncodedSignal {
  result?: Result;
  maybeApplied?: boolean;
}

const needsResending = (result: Result | undefined) =>
  !result || result instanceof UnavailableError || result instanceof UnknownOutcomeError;

function notSent(entry: Entry, signal: AbortSignal | undefined): SojournError {
  if (signal?.aborted) return Failure.aborted(signal, false).toError(false, entry.id);
  const message = "the signal was not sent, because an earlier one failed and must be sent first";
  return new UnavailableError(message, { code: "ABORTED", reason: "not_sent", signalId: entry.id });
}

/** Puts each signal in the first request that has room and follows the customer's previous signal. */
function plan(entries: Entry[]): Entry[][] {
  const requests: { entries: Entry[]; bytes: number }[] = [];
  const latest = new Map<string, number>();
  let firstOpen = 0;
  for (const entry of entries) {
    const bytes = Buffer.byteLength(entry.json);
    const isFull = (number: number) => {
      const request = requests[number];
      return request && (request.entries.length >= REQUEST_SIGNALS || request.bytes + bytes > REQUEST_BYTES);
    };
    while (isFull(firstOpen)) firstOpen++;
    let number = Math.max(firstOpen, ...entry.lanes.map((lane) => (latest.get(lane) ?? -1) + 1));
    while (isFull(number)) number++;
    const request = (requests[number] ??= { entries: [], bytes: 0 });
    request.entries.push(entry);
    request.bytes += bytes;
    for (const lane of entry.lanes) latest.set(lane, number);
  }
  return requests.map((request) => request.entries);
}

/** Waits for a promise that never rejects, or until the signal is aborted. */
function untilAborted(promise: Promise<unknown>, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const finish = () => {
      signal?.removeEventListener("abort", finish);
      resolve();
    };
    signal?.addEventListener("abort", finish);
    if (signal?.aborted) finish();
    void promise.then(finish);
  });
}

export class Sender {
  /** The latest unfinished send in each lane. Its result is the lanes in which a signal must be sent again. */
  readonly #turns = new Map<string, Promise<string[]>>();
  readonly #queue: (() => void)[] = [];
  #running = 0;

  constructor(
    private readonly transport: Transport,
    private readonly workspace: string,
    private readonly timeoutMs: number,
  ) {}

  /** Returns a result for each signal, after the earlier sends for the same customers. */
  async send(entries: Entry[], signal: AbortSignal | undefined): Promise<Result[]> {
    // Many sends may share one signal, which Node would report as a leak.
    if (signal) setMaxListeners(Infinity, signal);
    const lanes = new Set(entries.flatMap((entry) => entry.lanes));
    const earlier = Promise.all(new Set([...lanes].flatMap((lane) => this.#turns.get(lane) ?? [])));
    let started = false;
    let error: unknown;
    const turn: Promise<string[]> = (async () => {
      const blocked = (await earlier).flat().filter((lane) => lanes.has(lane));
      // The caller has withdrawn this send, so only its predecessors can hold up the later ones.
      if (signal?.aborted) return blocked;
      if (blocked.length === 0) {
        const queuedAt = performance.now();
        await this.#acquire();
        started = true;
        if (performance.now() - queuedAt < this.timeoutMs) {
          await this.#deliverAll(plan(entries), signal).catch((thrown: unknown) => (error = thrown));
        } else {
          const failure = new Failure("the request timed out behind the client's other requests", "UNAVAILABLE");
          for (const entry of entries) entry.result = failure.toError(false, entry.id);
        }
        this.#release();
      }
      return entries.filter((entry) => needsResending(entry.result)).flatMap((entry) => entry.lanes);
    })().finally(() => {
      for (const lane of lanes) if (this.#turns.get(lane) === turn) this.#turns.delete(lane);
    });
    for (const lane of lanes) this.#turns.set(lane, turn);

    // A send that is aborted while it waits keeps its place, so that no later one overtakes those before it.
    await untilAborted(turn, signal);
    if (started) await turn;
    if (error) throw error;
    return entries.map((entry) => entry.result ?? notSent(entry, signal));
  }

  async #acquire(): Promise<void> {
    if (this.#running < MAX_CONCURRENT_SENDS) this.#running++;
    else await new Promise<void>((resolve) => this.#queue.push(resolve));
  }

  #release(): void {
    const next = this.#queue.shift();
    if (next) next();
    else this.#running--;
  }

  async #deliverAll(requests: Entry[][], signal: AbortSignal | undefined): Promise<boolean> {
    for (const request of requests) if (!(await this.#deliver(request, signal))) return false;
    return true;
  }

  /** Gives each entry a result, and returns whether later signals may follow. */
  async #deliver(pending: Entry[], signal: AbortSignal | undefined): Promise<boolean> {
    const retries = new Retries(this.timeoutMs);
    let mayContinue = true;
    for (;;) {
      const signals = pending.map((entry) => entry.json).join(",");
      const body = `{"workspace":${JSON.stringify(this.workspace)},"signals":[${signals}]}`;
      const response = await this.transport.attempt<wire.SendBatchResponse>(
        "signals/send-batch",
        body,
        retries.attemptMs,
        signal,
      );
      if (response instanceof Failure && response.code === "INVALID_ARGUMENT" && pending.length > 1) {
        // The request is too large, or one malformed signal has made all of it unreadable.
        const halves = [pending.slice(0, pending.length >> 1), pending.slice(pending.length >> 1)];
        return (await this.#deliverAll(halves, signal)) && mayContinue;
      }
      // Any other refusal of a whole request would apply to the later ones too.
      if (response instanceof Failure) mayContinue &&= response.retryable || response.code === "INVALID_ARGUMENT";
      const again = new Map<Entry, Failure>();
      for (const [index, entry] of pending.entries()) {
        const outcome = response instanceof Failure ? response : toOutcome(response.results[index]!);
        if (!(outcome instanceof Failure)) {
          if (outcome.contentDiffers) {
            warn(
              `signal ${JSON.stringify(entry.id)} was ignored: an earlier signal with this ID had different content`,
            );
          }
          entry.result = outcome;
          continue;
        }
        entry.maybeApplied ||= outcome.uncertain;
        entry.result = outcome.toError(entry.maybeApplied, entry.id);
        if (outcome.retryable) again.set(entry, outcome);
        else if (needsResending(entry.result)) mayContinue = false;
      }
      if (again.size === 0) return mayContinue;
      if (!(await retries.wait([...again.values()], signal))) return false;
      pending = [...again.keys()];
    }
  }
}

function toOutcome(result: wire.SendBatchResponse["results"][number]): Receipt | Failure {
  return "receipt" in result ? toReceipt(result.receipt) : Failure.ofItem(result.error);
}
