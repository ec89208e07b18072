/** Puts what fires an entry trigger, a transition or an exit rule into words. */
import { humaniseId } from "../ids";
import type { Value } from "../nodes";
import { parseCompletionCondition } from "../results";
import { isMap, listOf, textOf, toStringList, valueAt } from "../values";
import { allConditionsClause, audienceName, completionLabel } from "./conditions";
import { type SignalSelection, readSelection } from "./events";
import { BLANK_PLACEHOLDER } from "./fields";
import { type SignalWords, describeSelection, quotedSignal } from "./signals";
import { atLabel, dateEntryLabel, dueLabel, waitLabel } from "./times";
import { type RuleWording, type Wording, capitalise, recordOf, uncapitalise } from "./vocabulary";

export interface TriggerOptions {
  /** The stage that the transition leaves, whose email is "this email". */
  stage?: string;
  /** The result names of that stage's tasks. */
  tasks?: readonly string[];
  /** Leaves out the conditions, for a page that lists them separately. */
  isBare?: boolean;
}

/** A trigger without its conditions. */
export interface TriggerWords {
  sentence: string;
  /** Follows "until" or "as soon as". */
  clause: string;
  /** The part of `where` that the words do not express. */
  filter: string;
  /** It fires when signals have not arrived, so `filter` says which of them count. */
  isSilence?: boolean;
  /** The wording for the rule's conditions. */
  wording: RuleWording;
}

const NO_SIGNAL = "Choose a signal";

/** "they place an order or get a refund". */
const joinClauses = (clauses: readonly string[], word: string) =>
  clauses
    .map((clause, index) => (clauses[index - 1]?.startsWith("they ") ? clause.replace(/^they /, "") : clause))
    .join(word);

/** Only a sentence about the customer continues in lower case. A title keeps its capital. */
const joinSentences = (words: readonly Omit<SignalWords, "past">[], word: string) =>
  words
    .map(({ sentence, clause }, index) => (index > 0 && clause.startsWith("they ") ? uncapitalise(sentence) : sentence))
    .join(word);

export function describeSignals(selection: SignalSelection, wording: Wording, stage?: string) {
  const { words, filter } = describeSelection(selection, wording, stage);
  const signals = [...selection.events.flatMap(({ on }) => on), ...selection.types];
  const clauses = words.map(({ clause }) => clause);
  return {
    sentence: joinSentences(words, " or ") || NO_SIGNAL,
    clause: joinClauses(clauses, " or ") || "a signal arrives",
    past: words.map(({ past }) => past).join(" or "),
    filter,
    wording: { ...wording, signals, events: selection.events },
  };
}

/** The signals under `key`, together with the rule's `where`. */
function describeSignalsAt(rule: Value | undefined, key: string, wording: Wording, stage?: string) {
  const types = toStringList(valueAt(rule, [key]));
  const selection = readSelection(types, textOf(valueAt(rule, ["where"])), wording.vocabulary.events);
  return describeSignals(selection, wording, stage);
}

/** "Joins Dormant pro", for a rule, transition or step with `joins` or `leaves`. */
export function describeAudienceChange(rule: Value | undefined, wording: Wording) {
  const key = ["joins", "leaves"].find((one) => valueAt(rule, [one]) !== undefined);
  if (key === undefined) return undefined;

  const names = toStringList(valueAt(rule, [key])).map((name) => audienceName(name, wording));
  const audiences = names.join(" or ") || "an audience";
  return { sentence: `${humaniseId(key)} ${audiences}`, clause: `they ${key.slice(0, -1)} ${audiences}` };
}

/** An item of `all` or `sequence`. */
function describeStep(step: Value, wording: Wording, stage?: string): Omit<SignalWords, "past"> {
  const change = describeAudienceChange(step, wording);
  if (change) return change;

  const words = describeSignalsAt(isMap(step) ? step : { on: step }, "on", wording, stage);
  const filter = allConditionsClause([words.filter], words.wording);
  const suffix = filter && ` (${filter})`;
  return { sentence: words.sentence + suffix, clause: words.clause + suffix };
}

function describeSteps(rule: Value | undefined, key: string, wording: Wording, stage?: string) {
  const steps = listOf(valueAt(rule, [key])).filter((step) => step !== "");
  const words = steps.map((step) => describeStep(step, wording, stage));
  const word = key === "all" ? " and " : ", then ";
  const limit = valueAt(rule, ["within"]);
  const within = limit === undefined ? "" : ` within ${waitLabel(limit, wording)}`;
  const sentence = wording.isTechnical ? words.map((one) => one.sentence).join(word) : joinSentences(words, word);
  const clauses = words.map(({ clause }) => clause);
  return {
    sentence: (sentence || NO_SIGNAL) + within,
    clause: (joinClauses(clauses, word) || "a signal arrives") + within,
  };
}

/** The record, such as "checkout", if a rule's signals are exactly its updates. */
export function updatedRecord({ vocabulary, signals = [], events = [] }: RuleWording): string | undefined {
  const [event, ...others] = events;
  const isUpdate = event?.meaning.endsWith(".updated") && signals.length === event.on.length && others.length === 0;
  return event && isUpdate ? recordOf(vocabulary, event) : undefined;
}

/** `absent` and `idle`, which fire when signals have not arrived. */
function describeSilence(rule: Value | undefined, key: string, wording: Wording, stage?: string): TriggerWords {
  const start = textOf(valueAt(rule, ["after"]));
  const length = valueAt(rule, [key === "idle" ? "for" : "within"]);
  const since = key === "absent" && start !== "" ? ` of ${quotedSignal(start, wording)}` : "";
  const limit = key === "idle" ? " for " : " within ";
  const period = (key === "idle" || length !== undefined ? limit + waitLabel(length, wording) : "") + since;

  // The filter also applies to the signal that starts the period, so it cannot be folded into the words.
  const words = describeSignalsAt(rule, key, wording, stage);
  const record = updatedRecord(words.wording);
  if (key === "idle" && record !== undefined) {
    const unchanged = `their ${record} is unchanged${period}`;
    return { ...words, sentence: capitalise(unchanged), clause: unchanged };
  }

  const action = /^they (?!are )(.*)$/.exec(words.clause)?.[1];
  if (action !== undefined && since === "" && !/ happens| or are /.test(action))
    return { ...words, sentence: `Doesn’t ${action}${period}`, clause: `they don’t ${action}${period}` };

  const types = toStringList(valueAt(rule, [key])).map((type) => quotedSignal(type, wording));
  const missing = `${types.join(" or ") || (key === "idle" ? "activity" : BLANK_PLACEHOLDER)}${period}`;
  const filter = textOf(valueAt(rule, ["where"]));
  return { ...words, sentence: `No ${missing}`, clause: `there is no ${missing}`, filter };
}

/** Undefined for a rule that has only conditions, or none. */
export function describeBareTrigger(
  rule: Value | undefined,
  wording: Wording,
  stage?: string,
): TriggerWords | undefined {
  const has = (key: string) => valueAt(rule, [key]) !== undefined;
  const unfiltered = { filter: textOf(valueAt(rule, ["where"])), wording };
  const atTime = (sentence: string, moment: string) => ({ ...unfiltered, sentence, clause: moment });

  const change = describeAudienceChange(rule, wording);
  if (change) return { ...unfiltered, ...change };
  if (has("date")) return atTime(dateEntryLabel(rule, wording), uncapitalise(dateEntryLabel(rule, wording)));
  if (has("on")) return describeSignalsAt(rule, "on", wording, stage);

  const steps = ["all", "sequence"].find(has);
  if (steps) return { ...unfiltered, ...describeSteps(rule, steps, wording, stage) };
  const silence = ["absent", "idle"].find(has);
  if (silence) return { ...describeSilence(rule, silence, wording, stage), isSilence: true };

  const wait = valueAt(rule, ["after"]);
  if (wait !== undefined) return atTime(capitalise(dueLabel(wait, wording)), waitLabel(wait, wording));
  if (!has("at")) return undefined;
  const { sentence, moment } = atLabel(rule, wording);
  return atTime(sentence, moment);
}

/** The conditions of a rule that its trigger's words leave unsaid. Empty if there are none. */
export function describeConditions(
  rule: Value | undefined,
  trigger: TriggerWords | undefined,
  wording: Wording,
  isAwaited = false,
) {
  const sources = [trigger?.filter ?? textOf(valueAt(rule, ["where"])), textOf(valueAt(rule, ["when"]))];
  return allConditionsClause(sources, trigger?.wording ?? wording, isAwaited);
}

/** The conditions as the end of the trigger's sentence, such as ", if plan is pro". */
export function conditionsSuffix(rule: Value | undefined, trigger: TriggerWords): string {
  const counted = trigger.isSilence ? allConditionsClause([trigger.filter], trigger.wording) : "";
  const conditions = describeConditions(rule, counted ? { ...trigger, filter: "" } : trigger, trigger.wording);
  return (counted && ` (counting only those where ${counted})`) + (conditions && `, if ${conditions}`);
}

/** "Places an order in Shopify, if plan is pro". */
export function describeTrigger(rule: Value | undefined, wording: Wording, options: TriggerOptions = {}): string {
  if (valueAt(rule, ["otherwise"]) === true) return "Otherwise";

  const { stage, tasks = [], isBare } = options;
  const trigger = describeBareTrigger(rule, wording, stage);
  if (trigger) return isBare ? trigger.sentence : trigger.sentence + conditionsSuffix(rule, trigger);

  const conditions = isBare ? "" : describeConditions(rule, undefined, wording);
  const completion = parseCompletionCondition(valueAt(rule, ["when"]));
  if (completion && tasks.includes(completion.name))
    return completionLabel(tasks.length === 1 ? "Task" : humaniseId(completion.name), completion);
  return conditions === "" ? "Manual" : `If ${conditions}`;
}
