// Describes a change to a rule, the goal or a kept field as a sentence. The server's text has types and expressions.
import { ChangeKind, type JourneyChange } from "../../api";
import { type Path, type Value, humaniseId, isMap, isSameValue, itemPaths, textOf, valueAt } from "../../document";
import { parsePlace } from "../../document/place";
import { describeField } from "../../document/wording/fields";
import { type Wording, goalSentence, triggerSentence } from "../../document/wording/sentences";
import { readKeptFields } from "./signal-data/kept-fields";

export interface VersionWordings {
  old: Wording;
  now: Wording;
  stageTitle: (stage: string) => string;
}

type Change = Pick<JourneyChange, "kind" | "place">;

const ruleLists: Partial<Record<string, readonly [key: string, noun: string]>> = {
  entry: ["entry", "entry trigger"],
  exit: ["exit", "exit rule"],
  transition: ["transitions", "transition"],
};

const triggerKeys = "on where when joins leaves all sequence absent idle for within after at otherwise".split(" ");

/** The parts of a rule that its sentence does not express. */
const otherParts = (rule: Value | undefined, said: readonly string[]) =>
  Object.fromEntries(Object.entries(isMap(rule) ? rule : {}).filter(([key]) => !said.includes(key)));

function listPath({ root }: Wording, stage: string | undefined, key: string): Path {
  const owner = itemPaths(root, ["stages"]).find((path) => valueAt(root, [...path, "stage"]) === stage);
  return [...(owner ?? []), key];
}

function describeRuleChange({ kind, place }: Change, { old, now, stageTitle }: VersionWordings): string | undefined {
  const { stage, part, index } = parsePlace(place);
  const [key, noun] = ruleLists[part] ?? [];
  if (key === undefined || noun === undefined || index === undefined) return undefined;

  const rulesOf = (wording: Wording) =>
    itemPaths(wording.root, listPath(wording, stage, key)).map((path) => valueAt(wording.root, path));
  const [before, after] = [rulesOf(old), rulesOf(now)];
  if (kind !== ChangeKind.CHANGED) {
    const [rule, wording] = kind === ChangeKind.ADDED ? [after[index], now] : [before[index], old];
    if (rule === undefined || Object.keys(otherParts(rule, [...triggerKeys, "to", "outcome"])).length > 0)
      return undefined;

    const [to, outcome] = [textOf(valueAt(rule, ["to"])), textOf(valueAt(rule, ["outcome"]))];
    const target = (to && `, to ${stageTitle(to)}`) + (outcome && `, with the outcome ${humaniseId(outcome)}`);
    return `${kind === ChangeKind.ADDED ? "New" : "Removed"} ${noun}: ${triggerSentence(rule, wording, stage)}${target}`;
  }

  // The two versions of a rule are certain only if the others have stayed where they were.
  const isAlone =
    before.length === after.length && after.every((rule, at) => at === index || isSameValue(rule, before[at] ?? null));
  if (!isAlone || !isSameValue(otherParts(before[index], triggerKeys), otherParts(after[index], triggerKeys)))
    return undefined;
  const [was, is] = [triggerSentence(before[index], old, stage), triggerSentence(after[index], now, stage)];
  return was === is ? undefined : `${humaniseId(noun)}: ${is} (was: ${was})`;
}

function describeGoal(wording: Wording): string {
  const goal = valueAt(wording.root, ["goal"]);
  return goalSentence(goal, wording) + (valueAt(goal, ["amount"]) === undefined ? "" : ", with its revenue");
}

function describeGoalChange({ kind }: Change, { old, now }: VersionWordings): string | undefined {
  if (kind === ChangeKind.ADDED) return `New goal: ${describeGoal(now)}`;
  if (kind === ChangeKind.REMOVED) return `Removed goal: ${describeGoal(old)}`;

  const [before, after] = [old, now].map(({ root }) =>
    otherParts(valueAt(root, ["goal"]), ["on", "where", "within", "stage"]),
  );
  const [was, is] = [describeGoal(old), describeGoal(now)];
  return was !== is && isSameValue(before, after ?? null) ? `Goal: ${is} (was: ${was})` : undefined;
}

function describeFieldChange({ kind, place }: Change, { old, now }: VersionWordings): string | undefined {
  const name = place.slice("variables/".length);
  const wording = kind === ChangeKind.REMOVED ? old : now;
  if (!readKeptFields(wording.root ?? null).some((field) => field.name === name)) return undefined;

  const field = describeField(`vars.${name}`, wording);
  const subject = field.kind === "names" ? `${field.subject}’s products` : field.subject;
  if (kind === ChangeKind.CHANGED) return `Changed how it reads ${subject}`;
  return `${kind === ChangeKind.ADDED ? "Now uses" : "No longer uses"} ${subject}`;
}

/** Undefined if a sentence would leave out part of the change. */
export function describeChange(change: Change, wordings: VersionWordings): string | undefined {
  if (change.place === "goal") return describeGoalChange(change, wordings);
  if (change.place.startsWith("variables/")) return describeFieldChange(change, wordings);
  return describeRuleChange(change, wordings);
}

/** Says only what has changed, and how a rule now reads. For a change that the server can describe only in code. */
export function outlineChange({ kind, place }: Change, { old, now }: VersionWordings): string {
  const { stage, part, index = 0, action } = parsePlace(place);
  const verb = kind === ChangeKind.ADDED ? "New" : kind === ChangeKind.REMOVED ? "Removed" : "Changed";
  const [key, noun] = ruleLists[part] ?? [];
  if (action !== undefined) return `${verb} action`;
  if (key === undefined) return `${verb} ${part === "variables" ? "variable" : humaniseId(part).toLowerCase()}`;

  const wording = kind === ChangeKind.REMOVED ? old : now;
  const path = itemPaths(wording.root, listPath(wording, stage, key))[index];
  return `${verb} ${noun}: ${triggerSentence(path && valueAt(wording.root, path), wording, stage)}`;
}
