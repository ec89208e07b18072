// What went wrong, in words that say what to do. Made from errors of the server in api/core/errors.ts.
export interface ApiError {
  /** What failed, in one sentence. */
  title: string;
  /** What that means, and what to do. */
  advice: string;
  /** The server's own words, where they add something. */
  detail?: string;
  /** Fields that are wrong. */
  fields: { field: string; description: string }[];
  /** The server's word for programs. */
  cause: string;
  /** It may have been done: asking again with the same id is safe. */
  unknown: boolean;
  /** Nothing was done, and it may work in a moment. */
  passing: boolean;
  /** It is not there. */
  missing: boolean;
  /** Milliseconds after which it may be tried again. */
  retryAfter?: number;
}

/** A change that was not made, or of which nobody knows whether it was. */
export class Failed extends Error {
  constructor(readonly apiError: ApiError) {
    super(apiError.title);
  }
}

/** A refusal that the console detects itself. */
export const refusal = (title: string, advice: string): ApiError => ({
  title,
  advice,
  fields: [],
  cause: "",
  unknown: false,
  passing: false,
  missing: false,
});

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
