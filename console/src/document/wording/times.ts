/** Puts waits, dates and timers into words. */
import { isField } from "../condition";
import { spellOutDuration } from "../duration";
import { humaniseId } from "../ids";
import type { Value } from "../nodes";
import { isMap, listOf, textOf, toStringList, valueAt } from "../values";
import { conditionClause, dateLabel } from "./conditions";
import { BLANK_PLACEHOLDER, describeField, fieldLabel } from "./fields";
import { type Wording, capitalise, technicalWording } from "./vocabulary";

/** A date from a field, which may be moved by a duration. */
const POINT_PATTERN = /^(?:timestamp\()?([\w.]+)\)?(?:\s*([+-])\s*duration\(["']((?:\d+[smhdw])+)["']\))?$/;

/** A field that holds a date. Its own name is often a verb, such as "starts", so it is quoted. */
function dateFieldLabel(field: string, wording: Wording): string {
  if (!isField(field)) return wording.isTechnical || field === "" ? fieldLabel(field) : "a custom date";
  if (!wording.isTechnical && field === "customer.birthday") return "their birthday";

  const { name, kind } = describeField(field, wording);
  return kind === undefined ? `“${name}”` : name;
}

function onDateIn(label: string): string {
  if (label.startsWith("“")) return `on the date in ${label}`;
  return `${label.startsWith("the ") ? "at" : "on"} ${label}`;
}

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
export function waitLabel(wait: Value | undefined, wording = technicalWording): string {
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
  if ("field" in wait) parts.push(dateFieldLabel(text("field"), wording));
  if (text("date") !== "") parts.push(dateLabel(text("date")) ?? text("date"));
  const days = "business" in wait ? "" : weekdaysLabel(wait);
  if (days !== "") parts.push(parts.length > 0 ? `on ${days}` : days);
  if (text("at") !== "") parts.push(`at ${text("at")}${localZoneLabel(wait)}`);
  return parts.join(" ") || BLANK_PLACEHOLDER;
}

/** When a wait ends: "after 3 days", "1 day before starts", "on 24 Dec 2026". */
export function dueLabel(wait: Value | undefined, wording = technicalWording): string {
  const label = waitLabel(wait, wording);
  if (isMap(wait) && "field" in wait) return textOf(wait["offset"]) === "" ? onDateIn(label) : label;
  return `${(isMap(wait) && "date" in wait) || isWeekdayWait(wait) ? "on" : "after"} ${label}`;
}

function ifClauseLabel(owner: Value | undefined, wording: Wording): string {
  const when = valueAt(owner, ["when"]);
  return when === undefined ? "" : `, if ${conditionClause(textOf(when), wording)}`;
}

/** "1 day and 1 hour before starts". */
export function reminderLabel(reminder: Value | undefined, wording = technicalWording): string {
  const leads = listOf(valueAt(reminder, ["by"])).map((lead) => waitLabel(lead));
  const all = [leads.slice(0, -1).join(", "), leads.at(-1) ?? BLANK_PLACEHOLDER].filter(Boolean).join(" and ");
  return `${all} before ${dateFieldLabel(textOf(valueAt(reminder, ["before"])), wording)}${ifClauseLabel(reminder, wording)}`;
}

/** When an entry trigger applies: "from 1 Mar 2027 until 31 Mar 2027". */
export const periodLabel = (entry: Value | undefined) =>
  ["from", "until"]
    .flatMap((key) => {
      const text = textOf(valueAt(entry, [key]));
      return text === "" ? [] : `${key} ${dateLabel(text) ?? text}`;
    })
    .join(" ");

/** "Every year 3 days before “birthday” at 09:00". */
export function dateEntryLabel(rule: Value | undefined, wording: Wording): string {
  const text = (key: string) => textOf(valueAt(rule, [key]));
  const due = dueLabel({ field: text("date"), offset: text("offset"), at: text("at") }, wording);
  return text("every") === "" ? due.replace(/^on/, "On") : `Every ${text("every")} ${due}`;
}

export function repeatLabel(repeat: Value | undefined, wording = technicalWording): string {
  const most = textOf(valueAt(repeat, ["at_most"]));
  const every = `every ${waitLabel(valueAt(repeat, ["every"])).replace(/^1 (?=[a-z]+$)|^a /, "")}`;
  const limit = most && `, ${most === "1" ? "once" : `up to ${most} times`}`;
  return every + limit + ifClauseLabel(repeat, wording);
}

/** The moment of an `at` trigger, which is given or read from a field. Undefined if it is any other expression. */
function describePoint(point: string, wording: Wording): string | undefined {
  if (isField(point)) return dateFieldLabel(point, wording);

  const [, field = "", sign, offset = ""] = POINT_PATTERN.exec(point) ?? [];
  if (wording.isTechnical || !isField(field)) return dateLabel(point);
  const date = dateFieldLabel(field, wording);
  return sign ? `${spellOutDuration(offset)} ${sign === "-" ? "before" : "after"} ${date}` : date;
}

/** When an `at` trigger fires: "On 24 Dec 2026", "1 day before the appointment's start". `moment` follows "until". */
export function atLabel(rule: Value | undefined, wording: Wording): { sentence: string; moment: string } {
  const point = textOf(valueAt(rule, ["at"]));
  const known = describePoint(point, wording);
  const fallback = wording.isTechnical || point === "" ? point || BLANK_PLACEHOLDER : "a custom time";
  const days = valueAt(rule, ["weekdays"]) === undefined ? "" : `, on ${weekdaysLabel(rule)}`;
  const moment = (known ?? fallback) + localZoneLabel(rule) + days;

  if (known === undefined) return { sentence: `At ${moment}`, moment };
  if (dateLabel(point) !== undefined) return { sentence: `On ${moment}`, moment };
  return { sentence: /^\d/.test(moment) ? moment : capitalise(onDateIn(moment)), moment };
}
