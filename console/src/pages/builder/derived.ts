// The parts of a journey that the builder derives from the others, and updates after every edit.
import type { Edit } from "./edits";
import { withEmailFiltersUpdated } from "./own-email";
import { withEmailActivityKept } from "./signal-data/email-activity";
import { withRecordKeyUpdated } from "./signal-data/record-key";
import { type SignalDataContext, withSignalFieldsKept } from "./signal-data/sync";

/** The order matters: kept fields copy their triggers' filters, and the key covers the signals that update them. */
export function withDerivedParts(edit: Edit, publishedStages: readonly string[], context: SignalDataContext): Edit {
  const withFilters = withEmailFiltersUpdated(edit, publishedStages);
  const withFields = withSignalFieldsKept(withEmailActivityKept(withFilters), context);
  return withRecordKeyUpdated(withFields, context, publishedStages.length > 0);
}
