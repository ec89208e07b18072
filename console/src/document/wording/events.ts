/** Converts between a rule's `on` and `where`, and the business events that they stand for. */
import {
  type Term,
  combine,
  conditionForType,
  printRequiredParts,
  printTerm,
  printTypeTest,
  requiredParts,
  termKey,
} from "./logic";
import { type BusinessEvent, isInUse } from "./vocabulary";

/** What a rule listens to. It accepts any of the events and types, if the signal also passes the filter. */
export interface SignalSelection {
  events: readonly BusinessEvent[];
  /** The types that belong to none of the events. */
  types: readonly string[];
  /** The part of `where` that the events do not account for. */
  filter: string;
}

/** The combinations of more events than this are not tried. */
const MAX_CANDIDATES = 8;

/** The events, with conditions that leave out the applications' test events. */
export const forRevenue = (events: readonly BusinessEvent[]): BusinessEvent[] =>
  events.map((event) => ({ ...event, condition: event.revenueCondition || event.condition }));

export const isSameEvent = (a: BusinessEvent | undefined, b: BusinessEvent | undefined) =>
  a?.meaning === b?.meaning && a?.source === b?.source;

/** The condition under which a signal of `type` is one of the events. */
function acceptance(events: readonly BusinessEvent[], type: string): Term {
  const terms = events.filter(({ on }) => on.includes(type)).map(({ condition }) => conditionForType(condition, type));
  const distinct = [...new Map(terms.map((term) => [termKey(term), term])).values()];
  return distinct.length === 0 || combine("any", distinct);
}

/** Undefined if `parts` lacks one of `removed`. */
function subtract(parts: readonly Term[], removed: readonly Term[]): Term[] | undefined {
  const left = [...parts];
  for (const key of new Set(removed.map(termKey))) {
    const index = left.findIndex((part) => termKey(part) === key);
    if (index < 0) return undefined;
    left.splice(index, 1);
  }
  return left;
}

/** The filter that turns the events into the rule, or undefined if the rule accepts something that they do not. */
function remainingFilter(events: readonly BusinessEvent[], on: readonly string[], where: string): string | undefined {
  if (on.every((type) => acceptance(events, type) === true)) return where;

  const remainders = on.map((type) =>
    subtract(requiredParts(conditionForType(where, type)), requiredParts(acceptance(events, type))),
  );
  const keys = new Set(remainders.map((parts) => parts && termKey(combine("all", parts))));
  const [first] = remainders;
  return first && keys.size === 1 ? printRequiredParts(first) : undefined;
}

const subsetsOf = <T>(items: readonly T[]): T[][] =>
  items.reduce<T[][]>((subsets, item) => subsets.concat(subsets.map((subset) => subset.concat(item))), [[]]);

/** Finds the events that a rule stands for. An event counts only if the rule has all of its types and its condition. */
export function readSelection(on: readonly string[], where: string, events: readonly BusinessEvent[]): SignalSelection {
  const candidates = events
    .filter((event) => event.on.length > 0 && event.on.every((type) => on.includes(type)))
    .toSorted((a, b) => Number(isInUse(b)) - Number(isInUse(a)))
    .slice(0, MAX_CANDIDATES);
  const selections = subsetsOf(candidates).flatMap((chosen): SignalSelection[] => {
    const filter = remainingFilter(chosen, on, where);
    const types = on.filter((type) => !chosen.some((event) => event.on.includes(type)));
    return filter === undefined ? [] : [{ events: chosen, types, filter }];
  });
  const [best] = selections.toSorted(
    (a, b) => a.types.length - b.types.length || a.filter.length - b.filter.length || a.events.length - b.events.length,
  );
  return best ?? { events: [], types: on, filter: where };
}

/** As `readSelection`, for a goal. Its events keep the condition that it uses, with or without test events. */
export function readGoalSelection(on: readonly string[], where: string, events: readonly BusinessEvent[]) {
  const withoutTests = readSelection(on, where, forRevenue(events));
  const withTests = readSelection(on, where, events);
  return withTests.types.length < withoutTests.types.length ? withTests : withoutTests;
}

/** The `on` and `where` of a selection. A type that is selected by itself is accepted whatever its events require. */
export function printSelection({ events, types, filter }: SignalSelection): { on: string[]; where: string } {
  const on = [...new Set([...events.flatMap((event) => event.on), ...types])];
  const conditions = on.map((type) => ({ type, term: types.includes(type) || acceptance(events, type) }));
  if (conditions.every(({ term }) => term === true)) return { on, where: filter };

  const groups = [...Map.groupBy(conditions, ({ term }) => termKey(term)).values()];
  const parts = groups.flatMap((group): Term[] => {
    const term = group[0]?.term ?? true;
    if (groups.length === 1 || term === true) return [term];
    return [`!(${printTypeTest(group.map(({ type }) => type))}) || ${printTerm(term, true)}`];
  });
  const own = filter.includes("signal.type") ? filter : conditionForType(filter, "");
  return { on, where: printRequiredParts([...parts, own]) };
}
