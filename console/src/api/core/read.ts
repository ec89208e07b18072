// Hooks for reading from the server. TanStack Query caches by service, method and request, and polls while the page is
// visible.
import {
  create,
  type DescMessage,
  type DescMethodUnary,
  type MessageInitShape,
  type MessageShape,
  toJsonString,
} from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { QueryClient, useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import type { ApiError } from "../../format/api-error";
import { call } from "./client";
import { toApiError } from "./errors";

export const REFRESH_INTERVAL_MS = 5_000;

export const queryClient = new QueryClient({
  defaultOptions: {
    queries: {
      networkMode: "always",
      staleTime: 1_000,
      gcTime: 5 * 60_000,
      refetchInterval: REFRESH_INTERVAL_MS,
      structuralSharing: false,
      retry: (count, error) => count < 2 && toApiError(error).passing,
      retryDelay: (count, error) => toApiError(error).retryAfter ?? 400 * 2 ** count,
    },
  },
});

/** The state of a read. The previous data stays available during a refresh. */
export interface ReadState<T> {
  data: T | undefined;
  /** Why the latest request failed. `data` may still hold an earlier response. */
  error: ApiError | undefined;
  /** When the data came, in milliseconds since 1970. */
  at: number;
  again: () => void;
}

export interface ApiQueryOptions {
  /** Milliseconds between two calls. With `false`, the call is repeated only while the server cannot answer yet. */
  every?: number | false;
  /** No request is sent while this is false. */
  when?: boolean;
  /** While a new request loads, keeps the previous data if the first `keep` parts of their query keys are equal. */
  keep?: number;
}

/** Whether an error is worth retrying. A timeout is not: repeating an expensive call would slow the server further. */
const isUnavailable = (error: unknown) => error instanceof ConnectError && error.code === Code.Unavailable;

export function useApiQuery<T>(
  key: readonly unknown[],
  ask: (signal: AbortSignal) => Promise<T>,
  { every = REFRESH_INTERVAL_MS, when = true, keep }: ApiQueryOptions = {},
): ReadState<T> {
  const { data, error, dataUpdatedAt, refetch } = useQuery({
    queryKey: key,
    queryFn: ({ signal }) => ask(signal),
    refetchInterval: ({ state }) => every || (isUnavailable(state.error) ? REFRESH_INTERVAL_MS : false),
    enabled: when,
    placeholderData: (before, query) =>
      keep !== undefined && key.slice(0, keep).every((part, at) => part === query?.queryKey[at]) ? before : undefined,
  });
  return useMemo(
    () => ({ data, error: error ? toApiError(error) : undefined, at: dataUpdatedAt, again: () => void refetch() }),
    [data, error, dataUpdatedAt, refetch],
  );
}

export function queryKeyOf<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
) {
  return [method.parent.typeName, method.name, toJsonString(method.input, create(method.input, request))] as const;
}

export function useRead<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
  options?: ApiQueryOptions,
): ReadState<MessageShape<O>> {
  return useApiQuery(queryKeyOf(method, request), (signal) => call(method, request, signal), options);
}

/** Refetches everything on the page. Call it after a write. */
export const refreshAll = () => queryClient.invalidateQueries();
