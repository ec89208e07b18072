// Reads sentences that are stored without a code. Old data must always open, so these stay when a release is dropped.
import type { TimelineEntry } from "../generated/sojourn/v1/executions_pb";

/** Whether an entry is a check that the server makes by itself. Checks of audiences stored before level 12 have no mark. */
export const isRoutineCheck = ({ cause }: TimelineEntry): boolean =>
  cause?.cause.case === "other" && (cause.routine || cause.cause.value === "audiences");

/** The stored error of an action that could not be rendered. `missing` is the text that names the values that it lacked. */
export function decodeActionError(message: string): { error: string; missing?: string } {
  const error = message.replace(/^action not owed: /, "");
  return { error, missing: /^(.*) (?:has never arrived|is not set)$/s.exec(error)?.[1] };
}
