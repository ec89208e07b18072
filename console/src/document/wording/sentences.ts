/**
 * The sentences with which pages describe a journey's rules. A sentence says no more and no less than its rule: a part
 * that cannot be put into words is called "a custom condition".
 */
import { actionKindOf, actionPaths } from "../actions";
import { spellOutDuration } from "../duration";
import type { Value } from "../nodes";
import { humaniseId } from "../ids";
import { actionResultName } from "../results";
import { isMap, itemPaths, textOf, toStringList, valueAt } from "../values";
import { CUSTOM_CONDITION, allConditionsClause, conditionLines } from "./conditions";
import { readGoalSelection } from "./events";
import { isWeekdayWait, waitLabel } from "./times";
import {
  conditionsSuffix,
  describeBareTrigger,
  describeConditions,
  describeSignals,
  describeTrigger,
  updatedRecord,
} from "./triggers";
import type { Wording } from "./vocabulary";

export { conditionClause, conditionQuestion } from "./conditions";
export { signalTitle } from "./signals";
export { type Vocabulary, type Wording, emptyVocabulary } from "./vocabulary";

const findStage = ({ root }: Wording, name: string | undefined) =>
  itemPaths(root, ["stages"]).find((path) => valueAt(root, [...path, "stage"]) === name);

function tasksOf(wording: Wording, stage: string | undefined): string[] {
  const path = findStage(wording, stage);
  if (!path || wording.root === undefined) return [];

  const actions = actionPaths(wording.root, path).map((action) => valueAt(wording.root, action));
  return actions.flatMap((action) => (actionKindOf(action) === "task" && actionResultName(action)) || []);
}

/** An entry trigger, or a transition of `stage`: "Starts a checkout in Shopify", "Clicked this email". */
export const triggerSentence = (rule: Value | undefined, wording: Wording, stage?: string, isBare = false) =>
  describeTrigger(rule, wording, { stage, tasks: tasksOf(wording, stage), isBare });

/** An entry trigger as a title that names only its event, and a line for each of its conditions. */
export function triggerOutline(rule: Value | undefined, wording: Wording): { title: string; conditions: string[] } {
  const trigger = describeBareTrigger(rule, wording);
  if (!trigger) return { title: triggerSentence(rule, wording), conditions: [] };

  // The filter of a silence says which signals count, so it belongs to the title.
  const title = trigger.sentence + (trigger.isSilence ? conditionsSuffix({}, trigger) : "");
  const sources = [trigger.isSilence ? "" : trigger.filter, textOf(valueAt(rule, ["when"]))];
  return { title, conditions: conditionLines(sources, trigger.wording) };
}

/** What a rule waits for, to follow "until" or "as soon as". Empty for a manual transition. */
export function awaitedClause(rule: Value | undefined, wording: Wording, stage?: string): string {
  const trigger = describeBareTrigger(rule, wording, stage);
  return trigger ? trigger.clause + conditionsSuffix(rule, trigger) : describeConditions(rule, trigger, wording, true);
}

/** As `awaitedClause`, for signals that arrive again and again: "their checkout changes". */
export function repeatedClause(rule: Value | undefined, wording: Wording, stage?: string): string {
  const trigger = valueAt(rule, ["on"]) === undefined ? undefined : describeBareTrigger(rule, wording, stage);
  const record = trigger && updatedRecord(trigger.wording);
  return record ? `their ${record} changes${conditionsSuffix(rule, trigger)}` : awaitedClause(rule, wording, stage);
}

/** These triggers stay satisfied, so their transition goes on waiting until its `when` is true. */
const lastingTriggers = ["after", "at", "all", "sequence", "absent", "idle"];

function waitClause(transition: Value | undefined, wording: Wording, stage?: string): string {
  if (!isMap(transition) || !lastingTriggers.some((key) => key in transition))
    return awaitedClause(transition, wording, stage);

  const { when, ...trigger } = transition;
  const condition = allConditionsClause([textOf(when)], wording, true);
  return awaitedClause(trigger, wording, stage) + (condition && `, and then until ${condition}`);
}

/** "Leaves as soon as they place an order". */
export const exitSentence = (rule: Value | undefined, wording: Wording) =>
  `Leaves as soon as ${awaitedClause(rule, wording) || "…"}`;

/** A transition of `stage` as a wait: "Wait 1 hour", "Wait until they click this email". */
export function waitSentence(transition: Value | undefined, wording: Wording, stage?: string): string {
  if (valueAt(transition, ["otherwise"]) === true) return "Don’t wait";

  const clause = waitClause(transition, wording, stage);
  const wait = valueAt(transition, ["absent"]) === undefined ? valueAt(transition, ["after"]) : undefined;
  const isUntil = wait === undefined || (isMap(wait) && ("field" in wait || "date" in wait || isWeekdayWait(wait)));
  return `Wait ${isUntil ? "until " : ""}${clause || "someone moves them"}`;
}

function describeGoal(goal: Value | undefined, wording: Wording): { sentence: string; past: string } {
  const limit = valueAt(goal, ["within"]);
  const within = limit === undefined ? "" : ` within ${waitLabel(limit, wording)}`;
  const stage = textOf(valueAt(goal, ["stage"]));
  if (stage !== "") {
    const path = findStage(wording, stage);
    const title = (path && textOf(valueAt(wording.root, [...path, "title"]))) || humaniseId(stage);
    return { sentence: `Reaches “${title}”${within}`, past: `reached “${title}”${within}` };
  }

  const types = toStringList(valueAt(goal, ["on"]));
  const selection = readGoalSelection(types, textOf(valueAt(goal, ["where"])), wording.vocabulary.events);
  const words = describeSignals(selection, wording);
  const conditions = allConditionsClause([words.filter], words.wording);
  const ending = within + (conditions && `, if ${conditions}`);
  return { sentence: words.sentence + ending, past: (words.past || "reached the goal") + ending };
}

/** "Places an order in Shopify within 10 days". */
export const goalSentence = (goal: Value | undefined, wording: Wording) => describeGoal(goal, wording).sentence;

/** Follows a number or a share of customers: "placed an order within 10 days". */
export const goalAchievement = (goal: Value | undefined, wording: Wording) => describeGoal(goal, wording).past;

interface SignalGoal {
  on: readonly string[];
  condition: string;
  within: string;
}

/** "Order placed within 7 days of the entry, if total is more than 0". `start` is the event that starts the period. */
export function signalGoalLabel({ on, condition, within }: SignalGoal, start: string, wording: Wording) {
  const period = within === "" ? `at any time after ${start}` : `within ${spellOutDuration(within)} of ${start}`;
  const signals = describeSignals(readGoalSelection(on, condition, wording.vocabulary.events), wording);
  const filter = allConditionsClause([signals.filter], signals.wording, true);
  return `${signals.sentence} ${period}${filter && `, if ${filter}`}`;
}

/** Whether a rule's sentence leaves something to its expression, which the page should then offer under Advanced. */
export const hasCustomCondition = (rule: Value | undefined, wording: Wording, stage?: string) =>
  new RegExp(`${CUSTOM_CONDITION}|a custom (?:time|date)`).test(triggerSentence(rule, wording, stage));
