// Chooses between one run per customer and one per order, and asks which field of each signal names the order.
import { useState } from "react";
import { useSignalTitles } from "../../../api/signals/signal-titles";
import { type Journey, valueAt } from "../../../document";
import { isField } from "../../../document/condition";
import { useRoute } from "../../../routing";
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
import { Field, useProblemsAt } from "./fields";
import style from "./forms.module.css";
import { CommittingInput, Select } from "./input";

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
  "customer at a time": "Once per customer at a time",
  "customer ever": "Once per customer, ever",
};
const [ANY_TIME, OTHER_RECORD, OWN_EXPRESSION] = ["any time", "other record", "own expression"];

export function OncePerField() {
  const { journey, value, signalData: known, act } = useForm();
  const problems = useProblemsAt(["instance_key"], false);
  const [trigger] = entrySignals(journey);
  const recordKey = readRecordKey(journey, value);
  const hasKey = valueAt(value, ["instance_key"]) !== undefined;
  if (trigger === undefined && !hasKey) return null;

  const records = listRecordOptions(trigger, known);
  const mode = valueAt(value, ["reentry", "mode"]);
  const currentChoice = () => {
    if (recordKey) return records.find(([field]) => field === recordKey.fields.get(trigger ?? ""))?.[0] ?? OTHER_RECORD;
    if (hasKey) return OWN_EXPRESSION;
    return mode === "concurrent" ? ANY_TIME : mode === "never" ? "customer ever" : "customer at a time";
  };
  const current = currentChoice();
  const choose = (choice: string) => {
    if (choice in customerChoices) act(runOncePerCustomer(choice === "customer at a time"));
    else act(runOncePerRecord(choice === OTHER_RECORD ? undefined : choice, known));
  };

  const record = recordKey ? recordName(journey, recordKey, known) : "record";
  const hint = hasKey
    ? `Each ${record} has its own run, which only signals about that ${record} can move or stop.`
    : current === "customer at a time" &&
      "While a customer is in the journey, another trigger only updates its fields.";
  // The trigger's own field is part of the choice above.
  const asked = listKeyedSignals(journey, value, known)
    .filter((type) => type !== trigger || current === OTHER_RECORD)
    .filter((type) => recordKey && !isAnsweredByMeaning(journey, recordKey, type, known));
  return (
    <div className={style.fields}>
      <Field path={["instance_key"]} problems={recordKey ? problems : []} label="How often" hint={hint}>
        {(control) => (
          <Select
            {...control}
            value={current}
            options={[
              ...Object.entries(customerChoices),
              ...records,
              [OTHER_RECORD, records.length > 0 ? "Once per other record…" : "Once per order or other record…"],
              ...(current === ANY_TIME ? [[ANY_TIME, "Every time"] as const] : []),
              ...(current === OWN_EXPRESSION ? [[OWN_EXPRESSION, "As set under More options"] as const] : []),
            ]}
            choose={choose}
          />
        )}
      </Field>
      {recordKey && asked.length > 0 && (
        <div className={style.inset}>
          <RecordFieldsOf types={asked} />
        </div>
      )}
    </div>
  );
}
