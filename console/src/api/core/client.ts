// Calls to the server. The page and the API have one origin.
import type {
  DescMessage,
  DescMethodServerStreaming,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { OperationError } from "../../format/api-error";
import { missingPermission } from "../access/can";
import { markConnected, markConnectionLost } from "./connection";
import { toApiError } from "./errors";

const transport = createGrpcWebTransport({ baseUrl: globalThis.location?.origin ?? "http://127.0.0.1" });

/** The default timeout of a call, in milliseconds. It is also sent to the server as the deadline. */
const DEFAULT_TIMEOUT_MS = 10_000;

/** Receives the event `unauthenticated` when the server no longer accepts the session. */
export const sessionEvents = new EventTarget();

/** Makes a call that is safe to repeat: a read, or a write with an idempotency ID. */
export async function call<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
  signal?: AbortSignal,
  wait = DEFAULT_TIMEOUT_MS,
  headers?: HeadersInit,
): Promise<MessageShape<O>> {
  const missing = missingPermission(method, request);
  if (missing) throw new ConnectError(`you lack the permission ${missing}`, Code.PermissionDenied);
  try {
    const response = await transport.unary(method, signal, wait, headers, request);
    markConnected();
    return response.message;
  } catch (error) {
    if (ConnectError.from(error).code === Code.Unauthenticated)
      sessionEvents.dispatchEvent(new Event("unauthenticated"));
    if (!signal?.aborted) {
      const { cause, passing } = toApiError(error);
      if (passing && cause === "") markConnectionLost();
      else markConnected();
    }
    throw error;
  }
}

/** Makes a write call. Rejects with `OperationError`, which says whether the write may have been applied anyway. */
export async function callWrite<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
  wait = DEFAULT_TIMEOUT_MS,
): Promise<MessageShape<O>> {
  try {
    return await call(method, request, undefined, wait);
  } catch (error) {
    throw new OperationError(toApiError(error, true));
  }
}

/** Yields the responses of a server stream until it ends or `signal` is aborted. */
export async function* stream<I extends DescMessage, O extends DescMessage>(
  method: DescMethodServerStreaming<I, O>,
  request: MessageInitShape<I>,
  signal: AbortSignal,
): AsyncIterable<MessageShape<O>> {
  async function* once() {
    yield request;
  }
  const response = await transport.stream(method, signal, undefined, undefined, once());
  yield* response.message;
}
