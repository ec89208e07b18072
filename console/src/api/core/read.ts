// Reading from the server: kept in Query under service, method and request, and asked again while the page is visible.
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

export const refresh = 5_000;

export const queries = new QueryClient({
  defaultOptions: {
    queries: {
      networkMode: "always",
      staleTime: 1_000,
      gcTime: 5 * 60_000,
      refetchInterval: refresh,
      structuralSharing: false,
      retry: (count, error) => count < 2 && toApiError(error).passing,
      retryDelay: (count, error) => toApiError(error).retryAfter ?? 400 * 2 ** count,
    },
  },
});

/** An answer, as far as there is one. Old figures stay until new ones arrive. */
export interface Read<T> {
  data: T | undefined;
  /** Why there is no answer, or none that is new. */
  error: ApiError | undefined;
  /** When the data came, in milliseconds since 1970. */
  at: number;
  again: () => void;
}

export interface AskOptions {
  /** Milliseconds between two calls. With `false`, the call is repeated only while the server cannot answer yet. */
  every?: number | false;
  /** Nothing is asked while this is false. */
  when?: boolean;
  /** Until there is an answer, that to the request before is shown if so many parts of both keys are equal. */
  keep?: number;
}

/** A timeout does not count, because repeating an expensive call would slow the server down further. */
const isUnavailable = (error: unknown) => error instanceof ConnectError && error.code === Code.Unavailable;

export function useAnswer<T>(
  key: readonly unknown[],
  ask: (signal: AbortSignal) => Promise<T>,
  { every = refresh, when = true, keep }: AskOptions = {},
): Read<T> {
  const { data, error, dataUpdatedAt, refetch } = useQuery({
    queryKey: key,
    queryFn: ({ signal }) => ask(signal),
    refetchInterval: ({ state }) => every || (isUnavailable(state.error) ? refresh : false),
    enabled: when,
    placeholderData: (before, query) =>
      keep !== undefined && key.slice(0, keep).every((part, at) => part === query?.queryKey[at]) ? before : undefined,
  });
  return useMemo(
    () => ({ data, error: error ? toApiError(error) : undefined, at: dataUpdatedAt, again: () => void refetch() }),
    [data, error, dataUpdatedAt, refetch],
  );
}

export function keyOf<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
) {
  return [method.parent.typeName, method.name, toJsonString(method.input, create(method.input, request))] as const;
}

export function useRead<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
  options?: AskOptions,
): Read<MessageShape<O>> {
  return useAnswer(keyOf(method, request), (signal) => call(method, request, signal), options);
}

/** After a change: everything that is shown is asked for again. */
export const refreshAll = () => queries.invalidateQueries();
