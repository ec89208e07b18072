// The tests of a journey, in the format of `sojourn journey test`. Like the journey, they are changed by minimal edits.
import {
  type Path,
  ChangeComposer,
  type Value,
  addListItem,
  applyChanges,
  isMap,
  parsePlainValue,
  removeAtPath,
  setAtPath,
  removeKey,
  valueAt,
} from "../../document";
import { writesToMembers } from "./team-steps";

export type JourneyTestStep = { [key: string]: Value };

export interface JourneyTest {
  name: string;
  customer: { [name: string]: string };
  start?: string;
  /** The chosen group in each split. */
  groups?: { [split: string]: string };
  steps: JourneyTestStep[];
}

const toStringMap = (map: Value | undefined) =>
  isMap(map) ? Object.fromEntries(Object.entries(map).map(([key, value]) => [key, String(value)])) : {};

/** The tests of a file; undefined while it cannot be read. */
export function parseJourneyTests(text: string): JourneyTest[] | undefined {
  if (text.trim() === "") return [];
  const value = parsePlainValue(text);
  const tests = isMap(value) ? value["tests"] : undefined;
  if (!Array.isArray(tests)) return undefined;
  return tests.filter(isMap).map(({ test, start, customer, groups, steps }) => ({
    name: String(test ?? ""),
    ...(typeof start === "string" && { start }),
    customer: toStringMap(customer),
    ...(groups !== undefined && { groups: toStringMap(groups) }),
    steps: Array.isArray(steps) ? steps.filter(isMap) : [],
  }));
}

const customerNames = ["ada", "bo", "cleo", "dan", "eve", "finn", "gro", "hal", "ines", "jo"] as const;

/** A time as test files have it, to the minute. */
const formatStartTime = (at: Date) => `${at.toISOString().slice(0, 16)}:00Z`;

export const withStartTime = (text: string, trial: number, start: Date): string =>
  applyChanges(text, setAtPath(text, ["tests", trial, "start"], formatStartTime(start)));

/** Adds a test customer with the identifier that the journey prefers. The start is saved, so the test gives the same result later. */
export function withJourneyTest(text: string, journey: Value, start = new Date()): string {
  const trials = parseJourneyTests(text) ?? [];
  const taken = new Set(trials.map(({ name }) => name));
  const name = customerNames.find((one) => !taken.has(one)) ?? `customer ${trials.length + 1}`;
  const wanted = isMap(journey) ? journey["identify_by"] : undefined;
  const usualKey = writesToMembers(journey) ? "account_id" : "email";
  const key = Array.isArray(wanted) && typeof wanted[0] === "string" ? wanted[0] : usualKey;
  const number = trials.length + 1;
  const email = `${name.replaceAll(" ", "")}@example.com`;
  const customer = key === "email" ? { email } : { [key]: `test-${number}`, email };
  if (trials.length === 0) {
    const written = Object.entries(customer).map(([id, value]) => `${id}: ${value}`);
    return `tests:\n  - test: ${name}\n    start: ${formatStartTime(start)}\n    customer: { ${written.join(", ")} }\n    steps: []\n`;
  }
  return applyChanges(
    text,
    addListItem(text, ["tests"], trials.length, { test: name, start: formatStartTime(start), customer, steps: [] }),
  );
}

export const withoutJourneyTest = (text: string, trial: number): string =>
  (parseJourneyTests(text) ?? []).length < 2 ? "" : applyChanges(text, removeAtPath(text, ["tests", trial]));

/** Sets a test customer's group in a split. Without one, the split assigns the group as usual. */
export function withSplitGroup(text: string, trial: number, split: string, group: string | undefined): string {
  const { [split]: _old, ...others } = parseJourneyTests(text)?.[trial]?.groups ?? {};
  const groups = group === undefined ? others : { ...others, [split]: group };
  const path = ["tests", trial, "groups"];
  return applyChanges(text, Object.keys(groups).length === 0 ? removeKey(text, path) : setAtPath(text, path, groups));
}

export function withStep(text: string, trial: number, step: JourneyTestStep): string {
  const count = parseJourneyTests(text)?.[trial]?.steps.length ?? 0;
  // Replace `[]` instead of adding to it, or all steps would be written on that one line.
  return count === 0
    ? applyChanges(text, setAtPath(text, ["tests", trial, "steps"], [step]))
    : applyChanges(text, addListItem(text, ["tests", trial, "steps"], count, step));
}

/** Sets a key of a step, or removes it if the value is undefined. */
export function withStepValue(text: string, trial: number, step: number, key: Path, value: Value | undefined): string {
  const path = ["tests", trial, "steps", step, ...key];
  if (value === undefined) return applyChanges(text, removeKey(text, path));

  const edits = new ChangeComposer(text).apply((now) => setAtPath(now, path, value));
  // A late signal can withdraw messages, which a test shows only if its file has a contact policy.
  if (key[0] === "time" && valueAt(parsePlainValue(text), ["contact"]) === undefined)
    edits.apply((now) => setAtPath(now, ["contact"], {}));
  return edits.text;
}

/** Updates the steps that name a stage whose ID has changed. */
export function withStageRenamed(text: string, from: string, to: string): string {
  const edits = new ChangeComposer(text);
  for (const [trial, { steps }] of (parseJourneyTests(text) ?? []).entries()) {
    for (const [index, step] of steps.entries()) {
      for (const key of [["expect", "stage"], ["override"]])
        if (valueAt(step, key) === from)
          edits.apply((now) => setAtPath(now, ["tests", trial, "steps", index, ...key], to));
    }
  }
  return edits.text;
}

export function withoutStep(text: string, trial: number, step: number): string {
  const count = parseJourneyTests(text)?.[trial]?.steps.length ?? 0;
  return applyChanges(
    text,
    count < 2 ? setAtPath(text, ["tests", trial, "steps"], []) : removeAtPath(text, ["tests", trial, "steps", step]),
  );
}

/**
 * Accepts a test's actual results: copies each step's `expect` from `found`, a copy of the file with the results filled
 * in.
 */
export function acceptActualResults(text: string, found: string, trial: number): string {
  const steps = parseJourneyTests(found)?.[trial]?.steps ?? [];
  const edits = new ChangeComposer(text);
  for (const [index, { expect }] of steps.entries()) {
    if (expect !== undefined) edits.apply((now) => setAtPath(now, ["tests", trial, "steps", index, "expect"], expect));
  }
  return edits.text;
}

/** Accepts the actual results of several tests. */
export const acceptAllActualResults = (text: string, found: string, trials: readonly number[]): string =>
  trials.reduce((now, trial) => acceptActualResults(now, found, trial), text);

const durationUnits = [
  ["d", 86_400n],
  ["h", 3_600n],
  ["m", 60n],
  ["s", 1n],
] as const;

/** Formats microseconds as a journey duration such as `1d12h`, rounded up to whole seconds. */
export function formatJourneyDuration(micros: bigint): string {
  let left = (micros + 999_999n) / 1_000_000n;
  let text = "";
  for (const [unit, size] of durationUnits) {
    if (left >= size) text += `${left / size}${unit}`;
    left %= size;
  }
  return text === "" ? "0s" : text;
}
