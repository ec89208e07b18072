// Takes calls, renews their leases and reports their results.

import { hostname } from "node:os";
import { PermanentError, SojournError, messageOf } from "./errors.js";
import { Failure } from "./failure.js";
import { toCall } from "./models.js";
import type { Call } from "./models.js";
import { toJson, wellFormed } from "./signal.js";
import { ATTEMPT_MS, pause } from "./transport.js";
import type { Transport } from "./transport.js";
import type * as wire from "./wire.js";

/** How long each poll waits for a call. A poll is never abandoned, or its calls would be stuck until their leases expire. */
const POLL_MS = 2000;
const PAUSE_MS = 1000;
const MAX_CAPACITY = 1000;
const MAX_LEASE_MS = 86_400_000;
const MAX_ERROR_CHARACTERS = 500;
const FATAL = ["INVALID_ARGUMENT", "UNAUTHENTICATED", "PERMISSION_DENIED"];

/** Returns a call's result, or a promise of it. An exception retries the call, unless it is a `PermanentError`. */
export type Handler<Data = Record<string, unknown>> = (call: Call<Data>) => unknown;

export interface WorkOptions {
  /** Stops the worker, which then finishes its running calls. */
  signal?: AbortSignal | undefined;
  /** The maximum number of concurrent calls. The default is 1. */
  capacity?: number | undefined;
  /** How soon a call is reassigned if this process dies. A running call's lease is renewed. The default is 30 seconds. */
  leaseMs?: number | undefined;
  /** Receives the handler's exceptions, and the problems that the worker recovers from. The default logs a warning. */
  onError?: ((error: unknown) => void) | undefined;
}

export interface Connection {
  transport: Transport;
  workspace: string;
  timeoutMs: number;
}

export async function work<Data>(
  { transport, workspace, timeoutMs }: Connection,
  name: string,
  handler: Handler<Data>,
  options: WorkOptions,
): Promise<void> {
  const { signal, capacity = 1, leaseMs = 30_000 } = options;
  const onError = options.onError ?? ((error) => console.warn(`sojourn worker ${name}:`, error));
  if (!Number.isInteger(capacity) || capacity < 1 || capacity > MAX_CAPACITY) {
    throw new RangeError(`capacity must be an integer from 1 to ${MAX_CAPACITY}`);
  }
  if (!Number.isInteger(leaseMs) || leaseMs < 1000 || leaseMs > MAX_LEASE_MS) {
    throw new RangeError(`leaseMs must be an integer from 1000 to ${MAX_LEASE_MS}`);
  }

  async function take(most: number): Promise<wire.Call[]> {
    const body = toJson({ workspace, names: [name], most, lease_ms: leaseMs, wait_ms: POLL_MS });
    const response = await transport.attempt<{ calls: wire.Call[] }>("workers/take", body, ATTEMPT_MS);
    if (!(response instanceof Failure)) return response.calls;
    if (FATAL.includes(response.code) && !response.retryable) throw response.toError(false);
    onError(response.toError(false));
    await pause(Math.max(PAUSE_MS, response.details.retryAfterMs ?? 0), signal);
    return [];
  }

  /** Reports to the server, and returns the problem if the result is invalid. */
  async function settle(
    { id }: wire.Call,
    result: object,
    withinMs = timeoutMs,
    lease?: AbortController,
  ): Promise<string | undefined> {
    let response: { accepted: boolean; why: string };
    try {
      const body = toJson({ workspace, worker: `${hostname()}:${process.pid}`, result: { id, ...result } });
      response = await transport.request("workers/settle", wellFormed(body), {
        timeoutMs: withinMs,
        changes: true,
        repeatable: true,
      });
    } catch (error) {
      onError(error);
      return error instanceof SojournError && error.code !== "INVALID_ARGUMENT" ? undefined : messageOf(error);
    }
    if (!response.accepted) {
      const error = new Error(`the server ignored a report on call ${id}: ${response.why}`);
      lease?.abort(error);
      onError(error);
    }
    return undefined;
  }

  async function renew(call: wire.Call, finished: AbortSignal, lease: AbortController): Promise<void> {
    const interval = leaseMs / 3;
    await pause(interval, finished);
    while (!finished.aborted && !lease.signal.aborted) {
      await Promise.all([settle(call, { extend_ms: leaseMs }, interval, lease), pause(interval, finished)]);
    }
  }

  async function run(call: wire.Call, finished: AbortController, lease: AbortSignal): Promise<object> {
    try {
      return { done: (await handler(toCall(call, lease))) ?? null };
    } catch (error) {
      onError(error);
      return failed(String(error), error instanceof PermanentError);
    } finally {
      finished.abort();
    }
  }

  async function handle(call: wire.Call): Promise<void> {
    const [finished, lease] = [new AbortController(), new AbortController()];
    const [, result] = await Promise.all([renew(call, finished.signal, lease), run(call, finished, lease.signal)]);
    const problem = await settle(call, result);
    // A retry would repeat the handler's side effects, only to return the same result.
    if (problem) await settle(call, failed(`the handler's result is invalid: ${problem}`, true));
  }

  const running = new Set<Promise<void>>();
  const errors: unknown[] = [];
  let wake: (() => void) | undefined;
  try {
    for (;;) {
      if (running.size >= capacity) await new Promise<void>((resolve) => (wake = resolve));
      if (signal?.aborted || errors.length > 0) break;
      for (const call of await take(capacity - running.size)) {
        const handling = handle(call)
          .catch((error: unknown) => void errors.push(error))
          .finally(() => {
            running.delete(handling);
            wake?.();
          });
        running.add(handling);
      }
    }
  } finally {
    await Promise.all(running);
  }
  if (errors.length > 0) throw errors[0];
}

function failed(message: string, final: boolean): object {
  return { failed: { error: message.slice(0, MAX_ERROR_CHARACTERS), final } };
}
