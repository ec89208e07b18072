/** Short plain-English labels for the parts of a journey, as shown on cards and in the side panel. */
import { actionKinds, actionKindOf, isTagAction } from "./actions";
import {
  ASKED_PRODUCTS_ATTRIBUTE,
  type CustomerChange,
  attributeToSet,
  customerChangeOf,
  customerChanges,
} from "./customer-changes";
import { humaniseId } from "./ids";
import { describeTeamRecipient } from "./members";
import type { Value } from "./nodes";
import { NUDGE_CLAIMED_SIGNAL } from "./nudge";
import { fillWithSamples } from "./samples";
import { SEND_SMS_OPERATION } from "./sms";
import { isMap, textOf, toStringList, valueAt } from "./values";
import { conditionClause } from "./wording/conditions";
import { BLANK_PLACEHOLDER, fieldLabel } from "./wording/fields";
import { describeTrigger } from "./wording/triggers";
import { technicalWording } from "./wording/vocabulary";

export { fieldLabel, humaniseId };
export { dueLabel, isWeekdayWait, periodLabel, reminderLabel, repeatLabel, waitLabel } from "./wording/times";

/** A condition with its fields' own names, and any expression as it is. With `clause`, it is worded to follow "until". */
export const conditionLabel = (source: Value | undefined, clause = false) =>
  conditionClause(textOf(source), technicalWording, clause);

/** A rule with its signals' types. `tasks` are the result names of its stage's tasks. */
export const triggerLabel = (rule: Value | undefined, tasks: readonly string[] = []) =>
  describeTrigger(rule, technicalWording, { tasks });

/** "Set plan to pro". */
function customerChangeLabel(change: CustomerChange, body: Value | undefined): string {
  const [name, value] = attributeToSet(body) ?? [];
  if (name === undefined) return customerChanges[change].label;

  const words = name.replaceAll(/_+/g, " ").trim();
  if (name === ASKED_PRODUCTS_ATTRIBUTE) return "Note which products they are asked about";
  if (value === "{{ now }}") return `Note the time as their ${words}`;
  return `Set ${words} to ${fillWithSamples(textOf(value)) || BLANK_PLACEHOLDER}`;
}

/** "Email: Cart reminder". */
export function actionLabel(action: Value | undefined): string {
  const kind = actionKindOf(action);
  if (kind === undefined) return "Unknown action";
  const body = valueAt(action, [kind]);
  const text = (key: string) => textOf(valueAt(body, [key]));
  const change = kind === "signal" && customerChangeOf(body);
  if (change) return customerChangeLabel(change, body);
  if (kind === "signal" && text("type") === NUDGE_CLAIMED_SIGNAL) return "Keep other nudges from emailing them";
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
  const team = (kind === "email" || kind === "signal") && describeTeamRecipient(body);
  const recipient = team ? ` to ${team}` : "";
  return detail === "" ? verb + recipient : `${noun}${recipient}: ${fillWithSamples(detail)}`;
}
