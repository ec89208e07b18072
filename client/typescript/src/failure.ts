// Classifies a failed attempt: whether to retry it, and whether it may have taken effect.

import { RefusedError, UnavailableError, UnknownOutcomeError } from "./errors.js";
import type { ErrorDetails, SojournError } from "./errors.js";
import type * as wire from "./wire.js";

/** The names of gRPC's status codes, by number. */
export const CODES = `OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED
  RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS
  UNAUTHENTICATED`.split(/\s+/);
const RETRYABLE = ["RESOURCE_EXHAUSTED", "UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED"];
const UNCERTAIN = ["DEADLINE_EXCEEDED", "CANCELLED", "UNKNOWN", "INTERNAL", "DATA_LOSS"];
/** The codes for responses that do not come from the API, such as a proxy's. */
const HTTP_CODES: Record<number, string> = {
  401: "UNAUTHENTICATED",
  403: "PERMISSION_DENIED",
  408: "UNAVAILABLE",
  413: "INVALID_ARGUMENT",
  429: "RESOURCE_EXHAUSTED",
};

export class Failure {
  retryable: boolean;

  constructor(
    readonly message: string,
    readonly code: string,
    readonly details: ErrorDetails = {},
    readonly uncertain = UNCERTAIN.includes(code),
  ) {
    this.retryable = RETRYABLE.includes(code);
  }

  static ofResponse(url: string, status: number, retryAfter: string | undefined, body: string): Failure {
    const retryAfterMs = toMilliseconds(retryAfter ?? "");
    try {
      const { error, code, reason, fields } = JSON.parse(body) as wire.ErrorResponse;
      const problems = Object.fromEntries(fields.map(({ field, problem }) => [field, problem]));
      if (CODES.includes(code)) return new Failure(error, code, { reason, fields: problems, retryAfterMs });
    } catch {
      // The response does not come from the API.
    }
    const message = `unexpected response from ${url} (HTTP ${status}): ${body.slice(0, 200).trim()}`;
    if (status >= 300 && status < 500) {
      return new Failure(message, HTTP_CODES[status] ?? "FAILED_PRECONDITION", { retryAfterMs });
    }
    // A proxy may have passed the request on before it failed.
    return new Failure(message, "UNAVAILABLE", { retryAfterMs }, true);
  }

  /** Converts the error for one signal of a batch. */
  static ofItem(error: wire.ItemError): Failure {
    return new Failure(error.message, CODES[error.code] ?? "UNKNOWN", {
      reason: error.cause,
      fields: Object.fromEntries(error.violations.map(({ field, description }) => [field, description])),
      retryAfterMs: Number(error.retry_after_ms) || undefined,
    });
  }

  static aborted(signal: AbortSignal, wasSent: boolean): Failure {
    const failure = new Failure("the request was aborted", "CANCELLED", { cause: signal.reason }, wasSent);
    failure.retryable = false;
    return failure;
  }

  /** Returns the error for the caller. `maybeApplied` says whether any attempt may have changed something. */
  toError(maybeApplied: boolean, signalId?: string): SojournError {
    const details = { ...this.details, code: this.code, signalId };
    // A request that is invalid now was invalid in its earlier attempts too.
    if (maybeApplied && this.code !== "INVALID_ARGUMENT") {
      return new UnknownOutcomeError(`the outcome is unknown: ${this.message}`, details);
    }
    return new (RETRYABLE.includes(this.code) ? UnavailableError : RefusedError)(this.message, details);
  }
}

function toMilliseconds(retryAfter: string): number | undefined {
  const ms = /^\d+$/.test(retryAfter) ? Number(retryAfter) * 1000 : Date.parse(retryAfter) - Date.now();
  return Number.isNaN(ms) ? undefined : Math.max(0, ms);
}
