// Keeps a rule's filter working when the rule changes to another application's event.
import { pathTitle, pathsBelow } from "../../../document/field-paths";
import type { SignalSelection } from "../../../document/wording/events";
import { withFieldsOf } from "../../../document/wording/fields";
import { conditionForType, printTerm } from "../../../document/wording/logic";
import type { BusinessEvent, Meanings } from "../../../document/wording/vocabulary";
import type { FieldsBySignal } from "./received";

const dataPaths = (expression: string) => pathsBelow("signal.data", expression);

/** A path that the filter reads, and that neither the event's meaning nor its received signals have. */
function findUnknownPath(filter: string, event: BusinessEvent, received: FieldsBySignal): string | undefined {
  const known = [
    ...[event.condition, ...Object.values(event.fields)].flatMap(dataPaths),
    ...event.on.flatMap((type) => received.get(type) ?? []).map(({ path }) => path),
  ];
  const read = event.on.flatMap((type) => dataPaths(printTerm(conditionForType(filter, type))));
  return read.find((path) => !known.some((one) => one === path || one.startsWith(`${path}.`)));
}

/** The filter for a selection whose events have just changed, with a notice if one of them may never pass it. */
export function carryFilter(
  { events, types, filter: written }: SignalSelection,
  received: FieldsBySignal,
  meanings: Meanings,
): { filter: string; notice?: string } {
  const only = events.length === 1 && types.length === 0 ? events[0] : undefined;
  const needsOwnFields = only !== undefined && findUnknownPath(written, only, received) !== undefined;
  const filter = needsOwnFields ? withFieldsOf(only, written, meanings) : written;

  for (const event of events) {
    const path = findUnknownPath(filter, event, received);
    if (path === undefined) continue;

    const notice = `Check the conditions: one tests “${pathTitle(path)}”, which “${event.sentence}” may not have.`;
    return { filter, notice };
  }
  return { filter };
}
