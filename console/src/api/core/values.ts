// Values of facts, variables and attributes, as people read them.
import { formatDateTime, formatDuration } from "../../format/times";
import type { Value } from "../generated/sojourn/v1/types_pb";

function toPlainValue(value: Value | undefined): unknown {
  const kind = value?.kind;
  switch (kind?.case) {
    case "bool":
    case "double":
    case "string":
      return kind.value;
    case "int64":
      return Number.isSafeInteger(Number(kind.value)) ? Number(kind.value) : String(kind.value);
    case "bytes":
      return `${kind.value.length} bytes`;
    case "timestamp":
      // Passing 1970 as the current time forces the year to be shown.
      return formatDateTime(kind.value, 0n);
    case "duration":
      return formatDuration(Number(kind.value) / 1e6);
    case "list":
      return kind.value.values.map(toPlainValue);
    case "map":
      return Object.fromEntries(Object.entries(kind.value.fields).map(([key, inner]) => [key, toPlainValue(inner)]));
    default:
      return null;
  }
}

export const formatPlainValue = (value: unknown): string =>
  typeof value === "string"
    ? value
    : value === null || value === undefined
      ? "Not set"
      : typeof value === "object"
        ? JSON.stringify(value)
        : String(value);

export const formatProtoValue = (value: Value | undefined) => formatPlainValue(toPlainValue(value));

/** JSON as an application sent it. */
export function readJson(bytes: Uint8Array): unknown {
  if (bytes.length === 0) return {};
  const text = new TextDecoder().decode(bytes);
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** Explains why the input is not a JSON object, if it is not. Blank input counts as `{}`. */
export function jsonObjectError(text: string): string | undefined {
  try {
    const value: unknown = JSON.parse(text.trim() || "{}");
    return typeof value === "object" && value !== null && !Array.isArray(value)
      ? undefined
      : "Enter a JSON object: { … }";
  } catch (error) {
    return error instanceof Error ? error.message : "This is not valid JSON.";
  }
}

export const formatJsonBytes = (bytes: Uint8Array) => {
  const value = readJson(bytes);
  return typeof value === "string" ? value : JSON.stringify(value, undefined, 2);
};
