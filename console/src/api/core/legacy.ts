// Parses text that has no code beside it: stored errors, and responses from older nodes during an upgrade.
import { type TimelineEntry, type Way, Way_State } from "../generated/sojourn/v1/executions_pb";
import { type EndpointState, type Problem, Problem_Code } from "../generated/sojourn/v1/journeys_pb";
import { type Event, NoteCode_Code, type Receipt, SkipCode, type WarningCode } from "../generated/sojourn/v1/types_pb";

/** Fills in the fields that nodes up to 0.3.0 give only as text. */
export function decodeTransition(way: Way): Way {
  if (way.state !== Way_State.UNSPECIFIED) return way;
  let state = Way_State.OPEN;
  if (way.text.includes("not in this visit any more")) state = Way_State.WINDOW_CLOSED;
  if (way.text.endsWith("already done in this visit")) state = Way_State.DONE;
  return { ...way, state, absent: /no `([^`]+)` (?:until|within)/.exec(way.text)?.slice(1) ?? [] };
}

/** Whether an entry links or unlinks identifiers. Nodes up to 0.3.0 say so only in its text. */
export const changesIdentity = ({ cause }: TimelineEntry): boolean =>
  cause?.cause.case === "other" && (cause.identity || /^(un)?linked /.test(cause.cause.value));

/** Whether an entry is a check that the server makes by itself. Nodes up to 0.5.0 say so only in its text. */
export const isRoutineCheck = ({ cause }: TimelineEntry): boolean =>
  cause?.cause.case === "other" &&
  (cause.routine || cause.cause.value === "audiences" || cause.cause.value === "check for missed signals");

/** The stored error of an action that could not be rendered. `missing` is the text that names the values that it lacked. */
export function decodeActionError(message: string): { error: string; missing?: string } {
  const error = message.replace(/^action not owed: /, "");
  return { error, missing: /^(.*) (?:has never arrived|is not set)$/s.exec(error)?.[1] };
}

/**
 * Whether an endpoint is disabled until an operator decides whether to keep its restored definition. Nodes up to 0.5.0
 * say so only in its error.
 */
export const awaitsRestoreDecision = ({ disabled, disabledByRestore, error }: EndpointState) =>
  disabledByRestore || (disabled && error.includes("`sojourn cluster restored`"));

/** Whether a receipt marks an imported row that may have been edited. Nodes up to 0.5.0 give only the note. */
export const hasSameTimeNote = ({ notes, noteCodes }: Receipt) =>
  noteCodes.some(({ code }) => code === NoteCode_Code.SAME_TIME) ||
  notes.includes("the customer already has a signal of this type and time");

/** Whether an action was skipped because it belongs to imported history. Nodes up to 0.5.0 give only the reason. */
export function isImportSkip({ what }: Event): boolean {
  const result = what.case === "settled" ? what.value.outcome : undefined;
  if (result?.outcome.case !== "skipped") return false;
  return result.skipCode === SkipCode.HISTORY_IMPORT || result.outcome.value === "history import";
}

/** The signal type that a problem reports as never received. Nodes up to 0.5.0 name it only in the message. */
export const unseenSignalType = ({ code, signalType, message }: Problem): string | undefined =>
  code === Problem_Code.UNSEEN_SIGNAL_TYPE
    ? signalType
    : /^no signal of type `(.+)` has been received$/.exec(message)?.[1];

export interface WithWarnings {
  warnings: readonly string[];
  warningCodes: readonly WarningCode[];
}

/** A response's warnings, each with its kind and subject if it has them. Nodes up to 0.5.0 give only the text. */
export const decodeWarnings = ({
  warnings,
  warningCodes,
}: WithWarnings): Pick<WarningCode, "warning" | "kind" | "name">[] =>
  warnings.map(
    (warning) =>
      warningCodes.find((coded) => coded.warning === warning) ?? {
        warning,
        kind: warning.includes("email.tracking") ? "no_opens" : "",
        name: /path_finder\.nudge\.[\w*]*/.exec(warning)?.[0] ?? "",
      },
  );
