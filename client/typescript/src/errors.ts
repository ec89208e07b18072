// The errors that the SDK throws, and the one that a worker's handler throws.

import type { ImportResult } from "./imports.js";
import type { Receipt } from "./models.js";

export interface ErrorDetails {
  code?: string;
  reason?: string;
  fields?: Record<string, string>;
  retryAfterMs?: number;
  signalId?: string;
  cause?: unknown;
}

/** A request failed. Branch on the subclass, `code` and `reason`, because messages can be reworded. */
export class SojournError extends Error {
  override name = "SojournError";
  /** The API's error code, such as `INVALID_ARGUMENT`. */
  readonly code: string;
  /** A more specific cause, such as `overloaded_shard`, or an empty string. */
  readonly reason: string;
  /** The problem with each invalid field, by its path. */
  readonly fields: Record<string, string>;
  /** How long the server asked the client to wait. */
  readonly retryAfterMs: number | undefined;
  /** The `id` of the signal or message that failed, if the request sent one. */
  readonly signalId: string | undefined;

  constructor(message: string, details: ErrorDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.code = details.code ?? "UNKNOWN";
    this.reason = details.reason ?? "";
    this.fields = details.fields ?? {};
    this.retryAfterMs = details.retryAfterMs;
    this.signalId = details.signalId;
  }
}

/** The request changed nothing. */
export class RefusedError extends SojournError {
  override name = "RefusedError";
}

/** The request changed nothing and may succeed later: the cluster was unreachable or overloaded, or you aborted it. */
export class UnavailableError extends RefusedError {
  override name = "UnavailableError";
}

/** The request may have taken effect. Send the signal again with `id: error.signalId`. */
export class UnknownOutcomeError extends SojournError {
  override name = "UnknownOutcomeError";
}

/** Some signals of a batch have no receipt. Sending `error.signals` again is safe. */
export class BatchError<Sent = unknown> extends SojournError {
  override name = "BatchError";
  /** The batch, with the ID that each signal was given. */
  readonly signals: Sent[];
  /** A receipt or an error for each signal, in the order of the batch. */
  readonly results: (Receipt | SojournError)[];

  constructor(message: string, signals: Sent[], results: (Receipt | SojournError)[], cause: SojournError) {
    super(message, { cause });
    this.signals = signals;
    this.results = results;
  }
}

/** An import failed partway, or someone cancelled it. Importing the file again is safe. */
export class ImportStoppedError extends SojournError {
  override name = "ImportStoppedError";
  /** What it had done until then. */
  readonly result: ImportResult;

  constructor(message: string, result: ImportResult, details: ErrorDetails) {
    super(message, details);
    this.result = result;
  }
}

/** A webhook's signature is missing, wrong or too old. */
export class WebhookError extends Error {
  override name = "WebhookError";
}

/** Throw this in a worker's handler to fail the call without a retry. */
export class PermanentError extends Error {
  override name = "PermanentError";
}

export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  // A host with several addresses fails with an error for each, and no message of its own.
  return error.message || (error instanceof AggregateError ? error.errors.map(messageOf).join("; ") : error.name);
}

export const warn = (message: string) => console.warn(`sojourn: ${message}`);
