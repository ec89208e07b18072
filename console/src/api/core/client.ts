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
import { Failed } from "../../format/api-error";
import { missingPermission } from "../access/can";
import { heard, silent } from "./connection";
import { toApiError } from "./errors";

const transport = createGrpcWebTransport({ baseUrl: globalThis.location?.origin ?? "http://127.0.0.1" });

/** How long a call may take; the server gets it too. */
const patience = 10_000;

/** Receives the event `unauthenticated` when the server no longer accepts the session. */
export const sessionEvents = new EventTarget();

/** Reads something, or asks for a change with an id that makes asking again safe. */
export async function call<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
  signal?: AbortSignal,
  wait = patience,
): Promise<MessageShape<O>> {
  const missing = missingPermission(method, request);
  if (missing) throw new ConnectError(`you lack the permission ${missing}`, Code.PermissionDenied);
  try {
    const response = await transport.unary(method, signal, wait, undefined, request);
    heard();
    return response.message;
  } catch (error) {
    if (ConnectError.from(error).code === Code.Unauthenticated)
      sessionEvents.dispatchEvent(new Event("unauthenticated"));
    if (!signal?.aborted) {
      const { cause, passing } = toApiError(error);
      if (passing && cause === "") silent();
      else heard();
    }
    throw error;
  }
}

/** Changes something. Rejects with `Failed`, which says whether it may have been done. */
export async function change<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
  wait = patience,
): Promise<MessageShape<O>> {
  try {
    return await call(method, request, undefined, wait);
  } catch (error) {
    throw new Failed(toApiError(error, true));
  }
}

/** What the server sends from now on, until `signal` ends it. */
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
