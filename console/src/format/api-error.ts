// An error as it is shown to the user. api/core/errors.ts builds these from server errors.
import { humaniseId } from "./states";

export interface ApiError {
  /** What failed, in one sentence. */
  title: string;
  /** The consequences, and what the user can do. */
  advice: string;
  /** The server's message, if it adds information. */
  detail?: string;
  /** Validation errors by request field. */
  fields: { field: string; description: string }[];
  /** The server's machine-readable reason. */
  cause: string;
  /** The write may have been applied. Retrying with the same request ID is safe. */
  unknown: boolean;
  /** The error is transient: nothing was changed, and a retry may succeed. */
  passing: boolean;
  /** The requested object does not exist. */
  missing: boolean;
  /** How long to wait before retrying, in milliseconds. */
  retryAfter?: number;
}

/** Thrown when an operation failed or its outcome is unknown. */
export class OperationError extends Error {
  constructor(readonly apiError: ApiError) {
    super(apiError.title);
  }
}

/** A refusal that the console detects itself. */
export const clientSideError = (title: string, advice: string): ApiError => ({
  title,
  advice,
  fields: [],
  cause: "",
  unknown: false,
  passing: false,
  missing: false,
});

/** Request fields whose names do not say what the page calls them. */
const fieldLabels = new Map([
  ["actor", "Your name"],
  ["at", "Time"],
  ["at_most", "Limit"],
  ["exclude", "Excluded audiences"],
  ["filter.where", "Condition"],
  ["exclude_buyers_days", "Buyers to leave out"],
  ["resend_of", "Original broadcast"],
  ["send_until", "End time"],
]);

/** The parts of requests that only group other fields. */
const WRAPPER = /^(?:answers|command|content|settings)(?:\.|$)/;

/** A request field in words: `content.at` is "Time", and `cards[0].title` is "Cards 1, title". It may be empty. */
export function describeField(path: string): string {
  const field = path.replace(WRAPPER, "");
  const words = field.replaceAll(/\[(\d+)\]/g, (_, index: string) => ` ${Number(index) + 1}`).replaceAll(".", ", ");
  return fieldLabels.get(field) ?? humaniseId(words);
}

/**
 * Assigns validation errors to the inputs of a form. `inputs` maps each input to the prefix of the request fields it fills;
 * `rest` is what no input shows, and belongs in an error box.
 */
export function fieldErrors<K extends string>(
  error: ApiError | undefined,
  inputs: Record<K, string>,
): { errors: Partial<Record<K, string>>; rest: ApiError | undefined } {
  const errors: Partial<Record<K, string>> = {};
  if (!error || error.fields.length === 0) return { errors, rest: error };
  const unplaced = error.fields.filter(({ field, description }) => {
    const input = (Object.keys(inputs) as K[]).find((key) => field.startsWith(inputs[key]));
    if (input !== undefined) errors[input] ??= description.charAt(0).toUpperCase() + description.slice(1);
    return input === undefined;
  });
  return { errors, rest: unplaced.length > 0 ? { ...error, fields: unplaced } : undefined };
}
