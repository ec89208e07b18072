// Filters a response's warnings by their codes.
import type { WarningCode } from "../generated/sojourn/v1/types_pb";

export interface WithWarnings {
  warnings: readonly string[];
  warningCodes: readonly WarningCode[];
}

/** A warning without a code is always kept. */
export function warningsExcept({ warnings, warningCodes }: WithWarnings, isHidden: (code: WarningCode) => boolean) {
  const hidden = new Set(warningCodes.filter(isHidden).map(({ warning }) => warning));
  return warnings.filter((warning) => !hidden.has(warning));
}
