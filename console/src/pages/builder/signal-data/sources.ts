// The signals whose data a journey's steps can use: its trigger, and those that earlier steps waited for.
import {
  type Journey,
  type Path,
  type Stage,
  type Transition,
  type Value,
  listOf,
  stepSignal,
  textOf,
  valueAt,
} from "../../../document";
import { maskNestedParts, parseCondition } from "../../../document/condition";
import { flattenRows, lacksOperand, missingRowInput } from "../../../document/condition-edit";
import { incomingTransitions } from "../steps/flow";

export interface SignalSource {
  isTrigger: boolean;
  /** The entry signals, or the type or business event that a step waits for. */
  types: string[];
}

export const entrySignals = ({ entry }: Journey) =>
  [...new Set(entry.flatMap(({ signals }) => signals))].filter(Boolean);

/** `absent` and `idle` name signals too, but fire when those have not arrived. */
const awaitedSignals = ({ trigger, signals }: Transition) => (trigger === "signal" ? signals.filter(Boolean) : []);

export const allAwaitedSignals = ({ stages }: Journey) => [
  ...new Set(stages.flatMap(({ ways }) => ways.flatMap(awaitedSignals))),
];

/** The transitions that a customer can have taken on the way to a stage. */
function earlierTransitions(journey: Journey, stage: Stage): Transition[] {
  const stages = new Set([stage]);
  const transitions: Transition[] = [];
  for (const { name } of stages) {
    for (const { from, way } of incomingTransitions(journey, name)) {
      stages.add(from);
      transitions.push(way);
    }
  }
  return transitions;
}

function toSources(journey: Journey, awaited: readonly string[]): SignalSource[] {
  const types = entrySignals(journey);
  const trigger = types.length > 0 ? [{ isTrigger: true, types }] : [];
  return [...trigger, ...[...new Set(awaited)].map((type) => ({ isTrigger: false, types: [type] }))];
}

export const allSources = (journey: Journey) => toSources(journey, allAwaitedSignals(journey));

/** The transitions that can have fired when the part of the journey at `path` is evaluated. Undefined before the entry. */
export function transitionsBefore(journey: Journey, path: Path): Transition[] | undefined {
  if (["exit", "deadline", "on_move", "owner"].includes(String(path[0]))) return [];

  const stage = path[0] === "stages" ? journey.stages.find((one) => one.path[1] === path[1]) : undefined;
  if (!stage || path[2] === "split") return undefined;

  const isTransitionAction = path[2] === "transitions" && path[4] === "do";
  const own = isTransitionAction ? stage.ways.filter((way) => !way.deadline && way.path[3] === path[3]) : [];
  return [...own, ...earlierTransitions(journey, stage)];
}

/** The sources that can have arrived when the part of the journey at `path` is evaluated. */
export function sourcesAt(journey: Journey, path: Path): SignalSource[] {
  const transitions = transitionsBefore(journey, path);
  return transitions ? toSources(journey, transitions.flatMap(awaitedSignals)) : [];
}

/** A filter that is still being written must not spread its error, and one with a comment cannot be embedded. */
const finishedFilter = (rule: Value | undefined, key = "where"): string[] => {
  const filter = textOf(valueAt(rule, [key])).trim();
  const isFinished = flattenRows(parseCondition(filter)).every((row) => missingRowInput(row) === undefined);
  return filter !== "" && isFinished && !lacksOperand(filter) && maskNestedParts(filter) !== undefined ? [filter] : [];
};

const SIGNAL_ONLY_NAMES = new Set("signal true false null in has size int double string bool".split(" "));

function readsOnlySignal(condition: string): boolean {
  const names = condition.replaceAll(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'/g, '""').match(/(?<![\w.])[A-Za-z_]\w*/g);
  return names !== null && names.every((name) => SIGNAL_ONLY_NAMES.has(name));
}

/** An entry rule's `when`, if it is in effect a filter. Any other can change its answer once the customer has entered. */
const entryCondition = (rule: Value | undefined): string[] =>
  valueAt(rule, ["on"]) === undefined ? [] : finishedFilter(rule, "when").filter(readsOnlySignal);

/** For each way in which a rule accepts a type, the filters that the signal must pass. */
function filtersOfRule(rule: Value | undefined, type: string, isEntry: boolean): string[][] {
  return ["on", "all", "sequence"]
    .flatMap((key) => listOf(valueAt(rule, [key])))
    .filter((step) => stepSignal(step) === type)
    .map((step) => finishedFilter(rule).concat(finishedFilter(step), isEntry ? entryCondition(rule) : []));
}

/**
 * The condition under which a signal is one that the source's rules accept, or "" if they accept all. Without it, a
 * journey that starts on one form would take its values from the next form that the customer submits.
 */
export function sourceFilter(journey: Journey, root: Value, { isTrigger, types }: SignalSource): string {
  const rules = isTrigger ? journey.entry : journey.stages.flatMap(({ ways }) => ways);
  const filterOf = (type: string) => {
    const alternatives = rules.flatMap(({ path }) => filtersOfRule(valueAt(root, path), type, isTrigger));
    if (alternatives.some((filters) => filters.length === 0)) return "";
    const printed = new Set(alternatives.map((filters) => filters.map((filter) => `(${filter})`).join(" && ")));
    return printed.size > 1 ? `(${[...printed].join(" || ")})` : [...printed].join("");
  };
  return types
    .map((type) => ({ type, filter: filterOf(type) }))
    .filter(({ filter }) => filter !== "")
    .map(({ type, filter }) => (types.length > 1 ? `(signal.type != ${JSON.stringify(type)} || ${filter})` : filter))
    .join(" && ");
}
