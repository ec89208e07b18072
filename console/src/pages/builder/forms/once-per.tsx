// Chooses how often a customer or an order runs through the journey, and asks which field of each signal names the order.
import { useState } from "react";
import { hasPurchaseValues } from "../../../api/access/session";
import { useSignalTitles } from "../../../api/signals/signal-titles";
import { type Journey, type Value, valueAt } from "../../../document";
import { isField } from "../../../document/condition";
import { listTriggerSignals } from "../../../document/model";
import { useRoute } from "../../../routing";
import { setOrRemove } from "../edits";
import type { SignalKnowledge } from "../signal-data/meant-fields";
import { type ReceivedField, joinPath } from "../signal-data/received";
import { listRecordIds } from "../signal-data/record-ids";
import {
  type RecordKey,
  listKeyedSignals,
  meantKeyField,
  meantRecordOf,
  readRecordKey,
  recordName,
  runOncePerCustomer,
  runOncePerRecord,
  setRecordField,
} from "../signal-data/record-key";
import { entrySignals } from "../signal-data/sources";
import { useForm } from "./context";
import { CheckboxField, Field, ProblemMessages, useProblemsAt } from "./fields";
import style from "./forms.module.css";
import { CommittingInput, Select } from "./input";
import { DurationField } from "./wait";

const MAX_EXAMPLE_CHARACTERS = 24;
/** No field's path contains a bare space. */
const [NO_RECORD, OTHER_FIELD] = ["no record", "other field"];

const describeField = ({ path, example }: ReceivedField) =>
  example === "" || example.length > MAX_EXAMPLE_CHARACTERS ? path : `${path}: ${example}`;

/** Asks which field of one signal type identifies the record. */
function RecordField({ type, recordKey }: { type: string; recordKey: RecordKey }) {
  const { journey, signalData: known, act } = useForm();
  const { received } = known;
  const title = useSignalTitles(useRoute().workspace).of(type);
  const [isTyping, setTyping] = useState(false);
  const record = recordName(journey, recordKey, known);
  const chosen = recordKey.fields.get(type);
  const fields = (received.get(type) ?? []).filter(({ kind }) => !["object", "list", "boolean"].includes(kind));
  const meant = meantKeyField(journey, recordKey.fields, type, known);
  const canConcernAll = !entrySignals(journey).includes(type);

  const choose = (choice: string) => {
    setTyping(choice === OTHER_FIELD);
    if (choice !== OTHER_FIELD) act(setRecordField(type, choice === NO_RECORD ? null : choice, known));
  };
  return (
    <Field path={["instance_key", type]} label={`Which ${record} is ${title} about?`}>
      {(control) => (
        <>
          <Select
            {...control}
            value={isTyping ? OTHER_FIELD : chosen === null ? NO_RECORD : (chosen ?? "")}
            options={[
              ...(meant === undefined ? [] : [[meant, `Its own ${record}`] as const]),
              ...fields
                .filter(({ path }) => path !== meant)
                .map((field) => [field.path, describeField(field)] as const),
              [OTHER_FIELD, "Another field…"],
              ...(canConcernAll ? [[NO_RECORD, "All of the customer’s"] as const] : []),
            ]}
            choose={choose}
          />
          {isTyping && (
            <CommittingInput
              code
              whole
              aria-label={`Name of the field in ${title}`}
              placeholder="order_id"
              value=""
              validate={(path) => (isField(joinPath("signal.data", path)) ? undefined : "Enter only the field’s name.")}
              commit={(path) => choose(path.replace(/^signal\.data\.?/, ""))}
            />
          )}
        </>
      )}
    </Field>
  );
}

function isAnsweredByMeaning(journey: Journey, { fields }: RecordKey, type: string, known: SignalKnowledge): boolean {
  const meant = meantKeyField(journey, fields, type, known);
  return meant !== undefined && meant === fields.get(type);
}

/** The records that a trigger can be about, by the field that identifies each. A meaning leaves nothing to guess. */
function listRecordOptions(trigger: string | undefined, known: SignalKnowledge): (readonly [string, string])[] {
  if (trigger === undefined) return [];

  const meant = meantRecordOf(trigger, known);
  if (meant) return [[meant.field, `Once per ${meant.record}`]];
  return listRecordIds(trigger, known.received).map(({ field, record }) => [
    field.path,
    `Once per ${record} (${describeField(field)})`,
  ]);
}

/** Asks beside a step or an exit rule, so that its author need not find the question in the journey's settings. */
export function RecordFieldsOf({ types }: { types: readonly string[] }) {
  const { journey, value, signalData: known } = useForm();
  const recordKey = readRecordKey(journey, value);
  if (!recordKey) return null;

  return listKeyedSignals(journey, value, known)
    .filter((type) => types.includes(type) && !isAnsweredByMeaning(journey, recordKey, type, known))
    .map((type) => <RecordField key={type} type={type} recordKey={recordKey} />);
}

const customerChoices = {
  "one at a time": "Once per customer at a time",
  "after a pause": "Again only after a pause",
  "once ever": "Once per customer, ever",
  "any time": "Every time, in separate runs",
};
type CustomerChoice = keyof typeof customerChoices;
const [OTHER_RECORD, OWN_EXPRESSION] = ["other record", "own expression"];

const isCustomerChoice = (choice: string): choice is CustomerChoice => choice in customerChoices;

const RESTARTING = { mode: "after_exit", restart: true };

function reentryFor(choice: CustomerChoice): Value | undefined {
  if (choice === "one at a time") return hasPurchaseValues() ? RESTARTING : undefined;
  if (choice === "after a pause") return { mode: "after_exit", wait: "30d" };
  return { mode: choice === "once ever" ? "never" : "concurrent" };
}

function customerChoiceOf(reentry: Value | undefined): CustomerChoice {
  const mode = valueAt(reentry, ["mode"]);
  if (mode === "never" || mode === "concurrent") return mode === "never" ? "once ever" : "any time";
  return valueAt(reentry, ["wait"]) === undefined ? "one at a time" : "after a pause";
}

/** What follows from the choice of how often: the length of a pause, or what an ending signal does. */
function ReentryDetails() {
  const { journey, value, act } = useForm();
  const reentry = valueAt(value, ["reentry"]);
  const choice = customerChoiceOf(reentry);
  if (choice === "after a pause") return <DurationField keep path={["reentry", "wait"]} label="Pause after leaving" />;

  const later = listTriggerSignals({ ...journey, entry: [] });
  const canEndItself = entrySignals(journey).some((type) => later.includes(type));
  const canRestart = hasPurchaseValues() || valueAt(reentry, ["restart"]) !== undefined;
  return (
    choice === "one at a time" &&
    canEndItself &&
    canRestart && (
      <CheckboxField
        path={["reentry", "restart"]}
        label="If the trigger also ends the journey, start it again"
        toggle={(restarts) => act(setOrRemove(["reentry"], restarts ? RESTARTING : undefined))}
      />
    )
  );
}

/** With one run for each record, the rule for a customer applies to each record instead. */
export function RecordReentryField() {
  const { value, act } = useForm();
  if (valueAt(value, ["instance_key"]) === undefined) return null;

  return (
    <>
      <Field path={["reentry", "mode"]} problems={[]} label="Run again for the same record">
        {(control) => (
          <Select
            {...control}
            value={customerChoiceOf(valueAt(value, ["reentry"]))}
            options={[
              ["once ever", "Never"],
              ["one at a time", "After it has ended"],
              ["after a pause", "After a pause"],
              ["any time", "At any time"],
            ]}
            choose={(choice) => isCustomerChoice(choice) && act(setOrRemove(["reentry"], reentryFor(choice)))}
          />
        )}
      </Field>
      <ReentryDetails />
    </>
  );
}

export function OncePerField() {
  const { journey, value, signalData: known, act } = useForm();
  const problems = useProblemsAt(["instance_key"], false);
  const reentryProblems = [...useProblemsAt(["reentry"], false), ...useProblemsAt(["reentry", "mode"], true)];
  const [trigger] = entrySignals(journey);
  const recordKey = readRecordKey(journey, value);
  const hasKey = valueAt(value, ["instance_key"]) !== undefined;

  const records = listRecordOptions(trigger, known);
  const currentChoice = () => {
    if (recordKey) return records.find(([field]) => field === recordKey.fields.get(trigger ?? ""))?.[0] ?? OTHER_RECORD;
    return hasKey ? OWN_EXPRESSION : customerChoiceOf(valueAt(value, ["reentry"]));
  };
  const current = currentChoice();
  const choose = (choice: string) => {
    if (isCustomerChoice(choice)) act(runOncePerCustomer(reentryFor(choice)));
    else act(runOncePerRecord(choice === OTHER_RECORD ? undefined : choice, known));
  };
  const otherRecord = records.length > 0 ? "Once per other record…" : "Once per order or other record…";

  const record = recordKey ? recordName(journey, recordKey, known) : "record";
  const hint = hasKey
    ? `Each ${record} has its own run, which only signals about that ${record} can move or stop.`
    : current === "one at a time" &&
      trigger !== undefined &&
      "While a customer is in the journey, another trigger only updates its fields, unless it also ends it.";
  // The trigger's own field is part of the choice above.
  const asked = listKeyedSignals(journey, value, known)
    .filter((type) => type !== trigger || current === OTHER_RECORD)
    .filter((type) => recordKey && !isAnsweredByMeaning(journey, recordKey, type, known));
  return (
    <div className={style.fields} data-path="reentry">
      <Field path={["instance_key"]} problems={recordKey ? problems : []} label="How often" hint={hint}>
        {(control) => (
          <Select
            {...control}
            value={current}
            options={[
              ...Object.entries(customerChoices),
              ...records,
              ...(trigger !== undefined || recordKey ? [[OTHER_RECORD, otherRecord] as const] : []),
              ...(current === OWN_EXPRESSION ? [[OWN_EXPRESSION, "As set under More options"] as const] : []),
            ]}
            choose={choose}
          />
        )}
      </Field>
      <ProblemMessages problems={reentryProblems} />
      {!hasKey && <ReentryDetails />}
      {recordKey && asked.length > 0 && (
        <div className={style.inset}>
          <RecordFieldsOf types={asked} />
        </div>
      )}
    </div>
  );
}
