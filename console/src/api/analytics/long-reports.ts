// Waits for reports that take longer than one call, and tracks their progress.
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { skipToken, useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import { newIdempotencyId } from "../../format/ids";
import { parseProgress, type ReportProgress } from "../../format/progress";
import { call } from "../core/client";
import { decodeErrorDetails } from "../core/errors";
import { type ApiQueryOptions, queryClient, queryKeyOf, type ReadState, useApiQuery } from "../core/read";

const DEFAULT_TIMEOUT_MS = 30_000;
/** The timeout after an attempt has timed out. */
const LONG_TIMEOUT_MS = 60_000;
const RETRY_DELAY_MS = 100;

interface WaitOptions {
  signal?: AbortSignal;
  /** The timeout of an attempt, in milliseconds. The server spends most of it waiting for any shard without an owner. */
  timeout?: number;
  onProgress?: (progress: ReportProgress) => void;
}

/** Repeats a call for as long as the server is preparing its report. */
export async function waitForReport<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
  { signal, timeout = DEFAULT_TIMEOUT_MS, onProgress }: WaitOptions = {},
): Promise<MessageShape<O>> {
  // Attempts with the same ID wait for the same work, and return its progress every few seconds.
  const headers = { "sojourn-request-id": newIdempotencyId() };
  for (;;) {
    try {
      return await call(method, request, signal, timeout, headers);
    } catch (thrown) {
      const error = ConnectError.from(thrown);
      const { reason, metadata } = decodeErrorDetails(error);
      const hasTimedOut = !signal?.aborted && [Code.DeadlineExceeded, Code.Canceled].includes(error.code);

      if (reason === "preparing") onProgress?.(parseProgress(metadata));
      else if (hasTimedOut && timeout < LONG_TIMEOUT_MS) timeout = LONG_TIMEOUT_MS;
      else throw thrown;
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_DELAY_MS));
  }
}

export interface ReportState<T> extends ReadState<T> {
  /** Set while a request is taking long. */
  progress?: ReportProgress;
}

/** Reads a report, however long it takes. `parse` turns the response into the data. */
export function useLongReport<I extends DescMessage, O extends DescMessage, T>(
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
  parse: (response: MessageShape<O>) => T,
  { timeout, ...options }: ApiQueryOptions & Pick<WaitOptions, "timeout">,
): ReportState<T> {
  const key = queryKeyOf(method, request);
  // Components that share a request share its progress through the query cache.
  const progressKey = ["progress", ...key];
  const setProgress = (next: ReportProgress | null) => queryClient.setQueryData(progressKey, next);
  const progress = useQuery<ReportProgress | null>({ queryKey: progressKey, queryFn: skipToken }).data ?? undefined;

  const fetchReport = (signal: AbortSignal) =>
    waitForReport(method, request, { signal, timeout, onProgress: setProgress })
      .then(parse)
      .finally(() => setProgress(null));
  const read = useApiQuery(key, fetchReport, options);
  return useMemo(() => ({ ...read, progress }), [read, progress]);
}
