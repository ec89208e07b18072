/** Short plain-English labels for the parts of a journey, as shown on cards and in the side panel. */
import { actionKinds, actionKindOf, isTagAction } from "./actions";
import {
  type Condition,
  isField,
  filteredUrl,
  operandKindOf,
  operatorLabels,
  parseCondition,
  parseMembership,
  operatorSymbols,
} from "./condition";
import { type CustomerChange, attributeToSet, customerChangeOf, customerChanges } from "./customer-changes";
import { spellOutDuration } from "./duration";
import type { Value } from "./nodes";
import { type CompletionCondition, toCompletionCondition, parseCompletionCondition } from "./results";
import { fillWithSamples } from "./samples";
import { SEND_SMS_OPERATION } from "./sms";
import { parseSubscriberCondition } from "./subscriber-tests";
import { isMap, listOf, stepSignal, textOf, toStringList, valueAt } from "./values";

/** Stands in for a value that has not been entered yet. */
const BLANK_PLACEHOLDER = "…";

/** `documents_submitted` as "Documents submitted". */
export function humaniseId(name: string): string {
  const words = name.replaceAll("_", " ");
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** `customer.plan` as "plan", `action.review.result` as "Review outcome". */
export function fieldLabel(field: string): string {
  const [, action, part] = /^action\.(\w+)\.([\w.]+)$/.exec(field) ?? [];
  if (action && part) return `${humaniseId(action)} ${part === "result" ? "outcome" : part.replace(/^result\./, "")}`;
  if (field.startsWith("vars.trigger_")) return field.slice("vars.trigger_".length).replaceAll(/_+/g, " ");
  return field.replace(/^(?:customer|vars|signal\.data)\.(?=[\w.]+$)/, "") || BLANK_PLACEHOLDER;
}

/** A field that holds a date. Its name is often a verb, such as "starts", so it is quoted. */
const dateFieldLabel = (field: string) => (isField(field) ? `“${fieldLabel(field)}”` : fieldLabel(field));

const dateFormat = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeZone: "UTC" });

/** `2026-12-24T09:00` as "24 Dec 2026 at 09:00". Undefined for anything but a local date or time. */
function dateLabel(text: string): string | undefined {
  const [, day = "", time] = /^(\d{4}-\d\d-\d\d)(?:T(\d\d:\d\d))?$/.exec(text) ?? [];
  const at = Date.parse(day);
  if (Number.isNaN(at) || !new Date(at).toISOString().startsWith(day)) return undefined;
  return dateFormat.format(at) + (time ? ` at ${time}` : "");
}

function completionLabel(subject: string, completion: CompletionCondition, clause = false): string {
  if ("status" in completion && completion.status === "failed") return `${subject} ${clause ? "fails" : "failed"}`;
  return `${subject} ${clause ? "is " : ""}completed${"outcome" in completion ? ` as ${completion.outcome}` : ""}`;
}

/** Two fields that are compared with each other: "product is the same as item". */
function comparisonLabel(source: string): string | undefined {
  const [, left = "", symbol, right = ""] = /^(\S+?)\s*([=!]=|[<>]=?)\s*(\S+)$/.exec(source) ?? [];
  const operator = (Object.keys(operatorSymbols) as (keyof typeof operatorSymbols)[]).find(
    (key) => operatorSymbols[key] === symbol,
  );
  if (!operator || !isField(left) || !isField(right)) return undefined;
  const [one, other] = fieldLabel(left) === fieldLabel(right) ? [left, right] : [fieldLabel(left), fieldLabel(right)];
  return `${one} ${operatorLabels[operator]}${operandKindOf(operator) === "value" ? " the same as" : ""} ${other}`;
}

function subscriberConditionLabel(source: string): string | undefined {
  const test = parseSubscriberCondition(source);
  if (!test) return undefined;
  const name = test.name || BLANK_PLACEHOLDER;
  const state = test.call === "has_tag" ? `tagged “${name}”` : `subscribed to ${humaniseId(name)}`;
  return `customer is ${test.negated ? "not " : ""}${state}`;
}

function describeCondition(condition: Condition, nested: boolean, clause: boolean): string {
  const completion = toCompletionCondition(condition);
  if (completion) {
    const subject = completion.name !== "task" ? humaniseId(completion.name) : clause ? "the task" : "task";
    return completionLabel(subject, completion, clause);
  }
  if (condition.kind === "expression") {
    const { audience, member } = parseMembership(condition.source) ?? {};
    if (audience !== undefined)
      return `customer is ${member ? "" : "not "}in ${humaniseId(audience) || BLANK_PLACEHOLDER}`;
    return subscriberConditionLabel(condition.source) ?? comparisonLabel(condition.source) ?? condition.source;
  }
  if (condition.kind === "history") {
    const { signal, happened, within, email, link } = condition;
    const name = [email?.split('"')[1], link && filteredUrl(link)].filter(Boolean).join(", ");
    const period = within && ` in the last ${spellOutDuration(within).replace(/^1 (?=[a-z]+$)/, "")}`;
    return `${signal || BLANK_PLACEHOLDER}${name ? ` (${name})` : ""} ${happened ? "happened" : "did not happen"}${period}`;
  }
  if (condition.kind === "row") {
    const { field, operator, value } = condition;
    const operand = operandKindOf(operator);
    const shown = operand === "day" ? dateLabel(value) : operand === "duration" ? spellOutDuration(value) : value;
    const [verb, ending = ""] = operatorLabels[operator].split(" …");
    const missing = condition.includesMissing ? " (or is not set)" : "";
    return `${fieldLabel(field)} ${verb}${operand === "none" ? "" : ` ${shown || BLANK_PLACEHOLDER}`}${ending}${missing}`;
  }
  const text = condition.items
    .map((item) => describeCondition(item, true, clause))
    .join(condition.match === "all" ? " and " : " or ");
  return nested ? `(${text})` : text || BLANK_PLACEHOLDER;
}

/** A condition in plain words. With `clause`, it is worded to follow "until". */
export const conditionLabel = (source: Value | undefined, clause = false) =>
  describeCondition(parseCondition(textOf(source)), false, clause);

/** The weekdays of a wait or date: "Tue or Thu", "a weekday". */
function weekdaysLabel(owner: Value | undefined): string {
  const days = toStringList(valueAt(owner, ["weekdays"]));
  return days.join() === "mon,tue,wed,thu,fri" ? "a weekday" : days.map(humaniseId).join(" or ");
}

/** Marks a time whose zone is read from a field. */
const localZoneLabel = (owner: Value | undefined) =>
  textOf(valueAt(owner, ["zone"])).includes(".") ? " local time" : "";

/** Whether a wait is for the next of some weekdays, without a period or date. */
export const isWeekdayWait = (wait: Value | undefined) =>
  isMap(wait) && "weekdays" in wait && Object.keys(wait).every((key) => ["weekdays", "at", "zone"].includes(key));

/** The length of a wait: "3 days", "1 month at 09:00", "1 day before starts". */
export function waitLabel(wait: Value | undefined): string {
  if (!isMap(wait)) return spellOutDuration(textOf(wait)) || BLANK_PLACEHOLDER;
  const text = (key: string) => textOf(wait[key]);
  const parts = ["years", "months", "weeks", "days"]
    .filter((unit) => text(unit) !== "")
    .map((unit) => `${text(unit)} ${text(unit) === "1" ? unit.slice(0, -1) : unit}`);
  if (text("business") !== "") parts.push(`${spellOutDuration(text("business"))} of business time`);
  if (text("offset") !== "")
    parts.push(
      spellOutDuration(text("offset").replace(/^[+-]/, "")),
      text("offset").startsWith("-") ? "before" : "after",
    );
  if ("field" in wait) parts.push(dateFieldLabel(text("field")));
  if (text("date") !== "") parts.push(dateLabel(text("date")) ?? text("date"));
  const days = "business" in wait ? "" : weekdaysLabel(wait);
  if (days !== "") parts.push(parts.length > 0 ? `on ${days}` : days);
  if (text("at") !== "") parts.push(`at ${text("at")}${localZoneLabel(wait)}`);
  return parts.join(" ") || BLANK_PLACEHOLDER;
}

/** When a wait ends: "after 3 days", "1 day before starts", "on 24 Dec 2026". */
export function dueLabel(wait: Value | undefined): string {
  const label = waitLabel(wait);
  if (isMap(wait) && "field" in wait) return textOf(wait["offset"]) === "" ? `on the date in ${label}` : label;
  return `${(isMap(wait) && "date" in wait) || isWeekdayWait(wait) ? "on" : "after"} ${label}`;
}

function ifClauseLabel(owner: Value | undefined): string {
  const when = valueAt(owner, ["when"]);
  return when === undefined ? "" : `, if ${conditionLabel(when)}`;
}

/** "1 day and 1 hour before starts". */
export function reminderLabel(reminder: Value | undefined): string {
  const leads = listOf(valueAt(reminder, ["by"])).map(waitLabel);
  const all = [leads.slice(0, -1).join(", "), leads.at(-1) ?? BLANK_PLACEHOLDER].filter(Boolean).join(" and ");
  return `${all} before ${dateFieldLabel(textOf(valueAt(reminder, ["before"])))}${ifClauseLabel(reminder)}`;
}

/** When an entry trigger applies: "from 1 Mar 2027 until 31 Mar 2027". */
export const periodLabel = (entry: Value | undefined) =>
  ["from", "until"]
    .flatMap((key) => {
      const text = textOf(valueAt(entry, [key]));
      return text === "" ? [] : `${key} ${dateLabel(text) ?? text}`;
    })
    .join(" ");

/** "Joins Dormant pro", for a rule, transition or step with `joins` or `leaves`. */
export function audienceChangeLabel(rule: Value | undefined): string | undefined {
  const key = ["joins", "leaves"].find((one) => valueAt(rule, [one]) !== undefined);
  if (key === undefined) return undefined;
  const names = toStringList(valueAt(rule, [key])).map(humaniseId);
  return `${humaniseId(key)} ${names.join(" or ") || "an audience"}`;
}

/** "Every year 3 days before “birthday” at 09:00". */
function dateEntryLabel(rule: Value | undefined): string {
  const text = (key: string) => textOf(valueAt(rule, [key]));
  const due = dueLabel({ field: text("date"), offset: text("offset"), at: text("at") });
  return text("every") === "" ? due.replace(/^on/, "On") : `Every ${text("every")} ${due}`;
}

function stepLabel(step: Value): string {
  const change = audienceChangeLabel(step);
  if (change !== undefined) return change;
  const where = valueAt(step, ["where"]);
  return where === undefined ? stepSignal(step) : `${stepSignal(step)} (${conditionLabel(where)})`;
}

export function repeatLabel(repeat: Value | undefined): string {
  const most = textOf(valueAt(repeat, ["at_most"]));
  const every = `every ${waitLabel(valueAt(repeat, ["every"])).replace(/^1 (?=[a-z]+$)|^a /, "")}`;
  const limit = most && `, ${most === "1" ? "once" : `up to ${most} times`}`;
  return every + limit + ifClauseLabel(repeat);
}

/** The date of an `at` trigger, which is given or read from a field. */
function triggerDateLabel(point: string): string {
  const date = dateLabel(point);
  if (date !== undefined) return `On ${date}`;
  return isField(point) ? `On the date in ${dateFieldLabel(point)}` : `At ${point || BLANK_PLACEHOLDER}`;
}

/** What fires a transition, an entry trigger or an exit rule. `tasks` are the result names of its stage's tasks. */
export function triggerLabel(
  rule: Value | undefined,
  tasks: readonly string[] = [],
  conditions = ["where", "when"],
): string {
  const ruleValue = (key: string) => valueAt(rule, [key]);
  const hasKey = (key: string) => ruleValue(key) !== undefined;
  const signals = (key: string, separator: string) =>
    listOf(ruleValue(key)).map(stepLabel).filter(Boolean).join(separator) || "Choose a signal";
  const tests = conditions.filter(hasKey).map((key) => conditionLabel(ruleValue(key)));
  const within = hasKey("within") ? ` within ${waitLabel(ruleValue("within"))}` : "";
  if (ruleValue("otherwise") === true) return "Otherwise";
  const completion = parseCompletionCondition(ruleValue("when"));
  let trigger: string;
  const change = audienceChangeLabel(rule);
  if (change !== undefined) trigger = change;
  else if (hasKey("date")) trigger = dateEntryLabel(rule);
  else if (hasKey("on")) trigger = signals("on", " or ");
  else if (hasKey("all")) trigger = signals("all", " and ") + within;
  else if (hasKey("sequence")) trigger = signals("sequence", ", then ") + within;
  else if (hasKey("absent"))
    trigger = `No ${textOf(ruleValue("absent")) || BLANK_PLACEHOLDER}${within}${hasKey("after") ? ` of ${textOf(ruleValue("after"))}` : ""}`;
  else if (hasKey("idle"))
    trigger = `No ${toStringList(ruleValue("idle")).join(" or ") || "activity"} for ${waitLabel(ruleValue("for"))}`;
  else if (hasKey("after")) trigger = dueLabel(ruleValue("after")).replace(/^./, (first) => first.toUpperCase());
  else if (hasKey("at"))
    trigger =
      triggerDateLabel(textOf(ruleValue("at"))) +
      localZoneLabel(rule) +
      (hasKey("weekdays") ? `, on ${weekdaysLabel(rule)}` : "");
  else if (completion && tasks.includes(completion.name))
    return completionLabel(tasks.length === 1 ? "Task" : humaniseId(completion.name), completion);
  else return tests.length > 0 ? `If ${tests.join(" and ")}` : "Manual";
  return tests.length > 0 ? `${trigger}, if ${tests.join(" and ")}` : trigger;
}

/** "Set plan to pro". */
function customerChangeLabel(change: CustomerChange, body: Value | undefined): string {
  const [name, value] = attributeToSet(body) ?? [];
  if (name === undefined) return customerChanges[change].label;
  return `Set ${name} to ${fillWithSamples(textOf(value)) || BLANK_PLACEHOLDER}`;
}

/** "Email: Cart reminder". */
export function actionLabel(action: Value | undefined): string {
  const kind = actionKindOf(action);
  if (kind === undefined) return "Unknown action";
  const body = valueAt(action, [kind]);
  const text = (key: string) => textOf(valueAt(body, [key]));
  const change = kind === "signal" && customerChangeOf(body);
  if (change) return customerChangeLabel(change, body);
  let detail = text("to");
  if (isTagAction(kind)) detail = toStringList(isMap(body) ? body["tags"] : body).join(", ");
  else if (!isMap(body)) detail = textOf(body);
  else if (kind === "email") detail = text("subject") || humaniseId(text("template"));
  else if (kind === "task") detail = text("title") || text("to");
  else if (kind === "signal") detail = text("type");
  else if (kind === "log") detail = text("text");
  else if (kind === "webhook" && text("operation") === SEND_SMS_OPERATION) {
    const message = textOf(valueAt(body, ["body", "text"]));
    return message === "" ? "Send SMS" : `SMS: ${fillWithSamples(message)}`;
  } else if (kind === "webhook" && text("operation") !== "")
    return `${humaniseId(detail)}: ${humaniseId(text("operation"))}`;
  else if (kind !== "call" && text("record") !== "" && detail !== "") detail = `${text("record")} in ${detail}`;
  const { noun, verb } = actionKinds[kind];
  return detail === "" ? verb : `${noun}: ${fillWithSamples(detail)}`;
}
