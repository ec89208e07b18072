// Works out which signals should update a variable, which its `on` names.
import { type Journey, type Value, isMap, textOf, toStringList, valueAt } from "../../document";
import { readEmailActivities } from "../../document/email-activity";
import { listTriggerSignals } from "../../document/model";
import type { ValidationFinding } from "./checks";
import { type Edit, combineEdits, setOrRemove } from "./edits";
import { readKeptFields } from "./signal-data/kept-fields";

/** The properties that each signal type is known to have, such as `signal.data.total`. */
export type PropertiesBySignal = ReadonlyMap<string, readonly string[]>;

export interface Variable {
  name: string;
  from: string;
  on: string[];
}

export function readVariables(root: Value): Variable[] {
  const variables = valueAt(root, ["variables"]);
  return Object.entries(isMap(variables) ? variables : {}).map(([name, body]) => ({
    name,
    from: textOf(valueAt(body, ["from"])),
    on: toStringList(valueAt(body, ["on"])),
  }));
}

/** The variables that the author declared, as opposed to those that the builder writes for its steps. */
export function readOwnVariables(root: Value): Variable[] {
  const kept = new Set([...readKeptFields(root).map(({ name }) => name), ...readEmailActivities(root).keys()]);
  return readVariables(root).filter(({ name }) => !kept.has(name));
}

/** The top-level properties of a signal's data that an expression reads. */
const findPropertyNames = (expression: string) =>
  [...expression.matchAll(/\bsignal\.data(?:\.(\w+)|\[["'](.+?)["']\])/g)].map(([, bare, quoted]) => bare ?? quoted);

function isKnownToSupplyValue(type: string, from: string, properties: PropertiesBySignal): boolean {
  const known = properties.get(type)?.flatMap(findPropertyNames) ?? [];
  return findPropertyNames(from).some((name) => known.includes(name));
}

/** Whether a signal can have a property that `from` reads. Until it has arrived with properties, it may have any. */
export function maySupplyValue(type: string, from: string, properties: PropertiesBySignal): boolean {
  return properties.get(type)?.length
    ? isKnownToSupplyValue(type, from, properties)
    : findPropertyNames(from).length > 0;
}

/** The journey's own signals that may have the value or, if there are none, the workspace's. */
export function suggestSignals(from: string, journey: Journey, properties: PropertiesBySignal): string[] {
  // A click has a `url` and a `subject` too, but they are rarely the ones that are meant.
  const isCandidate = (type: string) =>
    !type.startsWith("email.") || journey.entry.some(({ signals }) => signals.includes(type));
  const own = listTriggerSignals(journey).filter((type) => isCandidate(type) && maySupplyValue(type, from, properties));
  if (own.length > 0) return own;
  return [...properties.keys()].filter((type) => isCandidate(type) && isKnownToSupplyValue(type, from, properties));
}

export const setVariableSignals = (name: string, types: string[]): Edit =>
  setOrRemove(["variables", name, "on"], types.length > 1 ? types : types[0]);

/** Sets a variable's source. If it starts to read signals and names none, it gets the suggested ones. */
export function setVariableSource(variable: Variable, from: string, suggested: string[]): Edit {
  const setSource = setOrRemove(["variables", variable.name, "from"], from);
  const needsSignals = variable.on.length === 0 && findPropertyNames(variable.from).length === 0;
  return needsSignals ? combineEdits(setSource, setVariableSignals(variable.name, suggested)) : setSource;
}

/** Warns about a signal that only a variable names, as happens after a starter's triggers are renamed. */
export function checkVariableSignals(
  journey: Journey,
  root: Value,
  properties: PropertiesBySignal,
): ValidationFinding[] {
  const triggers = listTriggerSignals(journey);
  const isUnknown = (type: string) => !triggers.includes(type) && !properties.has(type) && !type.startsWith("email.");
  return readOwnVariables(root).flatMap(({ name, on }) =>
    on.filter(isUnknown).map((type) => ({
      path: ["variables", name, "on"],
      message: `The variable \`${name}\` is updated by \`${type}\`, which no trigger uses and which has not arrived yet.`,
      warning: true,
      blank: false,
    })),
  );
}
