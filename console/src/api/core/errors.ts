// Turns server errors into messages for the user, and decodes the three google.rpc detail types that the server sends.
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { Code, ConnectError } from "@connectrpc/connect";
import { type ApiError, clientSideError } from "../../format/api-error";

interface ErrorDetails {
  reason?: string;
  metadata: Map<string, string>;
  retryAfter?: number;
  fields: { field: string; description: string }[];
}

type FieldReader = (reader: BinaryReader, field: number) => boolean;

/** Reads one message; fields that `read` does not take are skipped. */
function readMessage(bytes: Uint8Array, read: FieldReader) {
  const reader = new BinaryReader(bytes);
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag();
    if (!read(reader, field)) reader.skip(type);
  }
}

function readMapEntry(bytes: Uint8Array) {
  const entry: [key: string, value: string] = ["", ""];
  readMessage(bytes, (reader, field) => {
    if (field > entry.length) return false;
    entry[field - 1] = reader.string();
    return true;
  });
  return entry;
}

function readErrorInfo(bytes: Uint8Array, details: ErrorDetails) {
  readMessage(bytes, (reader, field) => {
    if (field === 1) details.reason = reader.string();
    else if (field === 3) details.metadata.set(...readMapEntry(reader.bytes()));
    else return false;
    return true;
  });
}

function readRetryInfo(bytes: Uint8Array, details: ErrorDetails) {
  readMessage(bytes, (reader, field) => {
    if (field !== 1) return false;
    let millis = 0;
    readMessage(reader.bytes(), (duration, part) => {
      if (part === 1) millis += Number(duration.int64()) * 1000;
      else if (part === 2) millis += duration.int32() / 1e6;
      else return false;
      return true;
    });
    details.retryAfter = millis;
    return true;
  });
}

function readBadRequest(bytes: Uint8Array, details: ErrorDetails) {
  readMessage(bytes, (reader, field) => {
    if (field !== 1) return false;
    const violation = { field: "", description: "" };
    readMessage(reader.bytes(), (part, number) => {
      if (number === 1) violation.field = part.string();
      else if (number === 2) violation.description = part.string();
      else return false;
      return true;
    });
    details.fields.push(violation);
    return true;
  });
}

export function decodeErrorDetails(error: ConnectError): ErrorDetails {
  const details: ErrorDetails = { metadata: new Map(), fields: [] };
  for (const detail of error.details) {
    if (!("type" in detail)) continue;
    if (detail.type === "google.rpc.ErrorInfo") readErrorInfo(detail.value, details);
    else if (detail.type === "google.rpc.RetryInfo") readRetryInfo(detail.value, details);
    else if (detail.type === "google.rpc.BadRequest") readBadRequest(detail.value, details);
  }
  return details;
}

interface ErrorText {
  title: string;
  advice: string;
}

const textsByReason: Record<string, ErrorText> = {
  not_owner: {
    title: "This shard has no owner right now",
    advice: "Nothing was changed. Another node usually takes over within seconds; if not, check the Cluster page.",
  },
  behind: { title: "This node has not caught up", advice: "Try again in a moment, or use another node." },
  busy: { title: "Another change is in progress", advice: "Nothing was changed. Try again in a moment." },
  computing: { title: "The audience is still being computed", advice: "Nothing was changed. Try again in a moment." },
  preparing: { title: "The report is still being computed", advice: "Try again in a moment." },
  unreadable: {
    title: "Stored data cannot be read",
    advice: "A file on this node is damaged. See the repair guide in the documentation.",
  },
  no_version: {
    title: "This version of the journey cannot be compiled",
    advice: "It was published by another build of Sojourn. Update this node, or publish the journey again.",
  },
  overloaded_disk: { title: "The disk is almost full", advice: "Free some space on the node, or enlarge its disk." },
  overloaded_watches: {
    title: "This node has too many live connections",
    advice: "The page refreshes every few seconds instead.",
  },
};

/** A call that got no answer at all. */
const unreachableText: ErrorText = {
  title: "The server is not responding",
  advice: "The page retries automatically. If this continues, check that the node is running.",
};

const textsByCode: Record<Code, ErrorText> = {
  [Code.Canceled]: { title: "The request was interrupted", advice: "Try again." },
  [Code.Unknown]: unreachableText,
  [Code.DeadlineExceeded]: { title: "The server took too long to respond", advice: "Try again in a moment." },
  [Code.AlreadyExists]: { title: "This already exists", advice: "Nothing was changed." },
  [Code.OutOfRange]: { title: "A value is out of range", advice: "Correct it and try again." },
  [Code.InvalidArgument]: { title: "Invalid input", advice: "Correct it and try again." },
  [Code.NotFound]: { title: "Not found", advice: "Check the name and the workspace." },
  [Code.FailedPrecondition]: { title: "The request was refused", advice: "Nothing was changed." },
  [Code.Aborted]: {
    title: "Someone else changed this first",
    advice: "Nothing was changed. Review the latest version and try again.",
  },
  [Code.ResourceExhausted]: {
    title: "The server is overloaded",
    advice: "Nothing was changed. Try again in a moment.",
  },
  [Code.PermissionDenied]: { title: "Permission denied", advice: "An administrator can give you the permission." },
  [Code.Unauthenticated]: { title: "You are not logged in", advice: "Log in, and come back to this page." },
  [Code.Unimplemented]: { title: "The server doesn't support this", advice: "Upgrade the server to use this feature." },
  [Code.Unavailable]: { title: "This is unavailable right now", advice: "Try again in a moment." },
  [Code.Internal]: { title: "Internal server error", advice: "See the server log for details, and please report it." },
  [Code.DataLoss]: {
    title: "Stored data cannot be read",
    advice: "See the repair guide in the documentation.",
  },
};

const capitalise = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);

/** Set `changes` for a write, so that a missing response is reported as an unknown outcome. */
export function toApiError(error: unknown, changes = false): ApiError {
  const wrong = ConnectError.from(error);
  // The server reports its own limits as gRPC errors, so a plain HTTP 413 comes from a proxy.
  if (wrong.rawMessage === "HTTP 413")
    return clientSideError(
      "The request is too large for the proxy in front of Sojourn",
      "Nothing was changed. Ask an operator to raise its limit (client_max_body_size in nginx).",
    );
  const details = decodeErrorDetails(wrong);
  const cause = details.reason ?? "";
  const silent = wrong.code === Code.DeadlineExceeded || wrong.code === Code.Canceled || wrong.code === Code.Unknown;
  // The server's errors carry a cause. Without one, the connection broke, either before or after the call took effect.
  const broken = wrong.code === Code.Unavailable && cause === "";
  const unknown = changes && (silent || broken);
  const base = unknown
    ? {
        title: "The outcome is unknown",
        advice: "The server didn't respond in time. It is safe to try again: the change is applied only once.",
      }
    : (textsByReason[cause] ?? (broken ? unreachableText : textsByCode[wrong.code]));
  const detail = capitalise(wrong.rawMessage);
  // The message of a validation error only repeats its fields.
  const informative = (cause === "" || textsByReason[cause] === undefined) && details.fields.length === 0;
  return {
    ...base,
    detail: !unknown && !broken && !silent && informative && detail !== "" ? detail : undefined,
    fields: details.fields,
    cause,
    unknown,
    passing: silent || wrong.code === Code.Unavailable || wrong.code === Code.ResourceExhausted,
    missing: wrong.code === Code.NotFound,
    retryAfter: details.retryAfter,
  };
}
