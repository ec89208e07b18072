// Asks what counts as the journey's success: a signal, a stage or the outcome.
import { eventChoiceValue } from "../../../api/signals/signal-choices";
import { Checkbox } from "../../../components";
import { Combobox } from "../../../components/combobox";
import { fieldChoices, groupFields } from "../../../components/field-picker";
import { textOf, valueAt } from "../../../document";
import { isStripeSignal } from "../../../document/minor-units";
import { listTriggerSignals } from "../../../document/model";
import { canConvert, type GoalAmount, parseAmount, printAmount } from "../../../document/success";
import { capitalise, isInUse, noMeanings, recordOf } from "../../../document/wording/vocabulary";
import { setOrRemove } from "../edits";
import { chooseSignalGoal, chooseStageGoal, isPurchase, removeGoalAmount, revenueOf } from "../goal";
import { selectionAt } from "../selection";
import { meantFieldsOf, printMeantField } from "../signal-data/meant-fields";
import { readRecordKey, recordName } from "../signal-data/record-key";
import { ConditionsField } from "./conditions";
import { useForm, useValue } from "./context";
import { AdvancedFields, DropdownField, Field, type FieldProps, SignalsField, useProblemsAt } from "./fields";
import style from "./forms.module.css";
import { Select, controlClass } from "./input";
import { RecordFieldsOf } from "./once-per";
import { DurationField, WaitField } from "./wait";

/** The choice of a signal, which cannot be mistaken for a stage's ID. */
const SIGNAL_CHOICE = "@signal";
const STRIPE_CURRENCY_FIELD = "signal.data.currency";

function useGoalSelection() {
  const { value, signalData } = useForm();
  return selectionAt(value, ["goal", "on"], signalData.meanings ?? noMeanings);
}

interface GoalPropertyProps extends FieldProps {
  /** The label of the empty choice. */
  none: string;
  value: string;
  set: (expression: string, join?: boolean) => void;
}

/** A field of the goal's business events, one that its signals have arrived with, or else an expression. */
function PropertySelect({ none, value, set, ...field }: GoalPropertyProps) {
  const { journey, known, signalData } = useForm();
  const { events } = useGoalSelection();
  const types = journey.goalSignals ?? [];
  const [first] = events;
  const meant = meantFieldsOf(events, signalData.meanings)
    .filter(({ kind }) => kind !== "items" && kind !== "names")
    .map(({ name, title }) => ({
      title,
      expression: printMeantField(events, types, ({ fields }) => fields[name]) ?? "",
    }));
  const properties = [...new Set(types.flatMap((type) => known.properties.get(type) ?? []))];
  const groups = [
    ...(first ? [{ name: capitalise(recordOf(signalData.meanings ?? noMeanings, first)), fields: meant }] : []),
    ...groupFields(properties, known.values),
  ];
  return (
    <Field {...field}>
      {(control) => (
        <Combobox
          {...control}
          className={controlClass}
          placeholder={none}
          value={value}
          choices={[...(value === "" ? [] : [{ value: "", title: none }]), ...fieldChoices(groups)]}
          toValue={(text) => (/^\w+$/.test(text) ? `signal.data.${text}` : text)}
          choose={set}
        />
      )}
    </Field>
  );
}

function PropertyField(props: Omit<GoalPropertyProps, "value" | "set">) {
  const [value, setValue] = useValue(props.path);
  return <PropertySelect {...props} value={textOf(value)} set={(next, join) => setValue(next || undefined, join)} />;
}

function AmountFields() {
  const { journey, act } = useForm();
  const path = ["goal", "amount"];
  const [value, setValue] = useValue(path);
  const revenue = revenueOf(useGoalSelection());
  const isMeant = value !== undefined && value === revenue.amount;
  const amount = isMeant ? { field: textOf(value), inCents: false } : parseAmount(textOf(value));
  const isFromStripe = journey.goalSignals?.some(isStripeSignal) ?? false;
  const change = (part: Partial<GoalAmount>, join?: boolean) => {
    const source = printAmount({ ...amount, ...part }, isFromStripe ? STRIPE_CURRENCY_FIELD : undefined);
    if (source === "") act(removeGoalAmount, join);
    else setValue(source, join);
  };
  return (
    <>
      <PropertySelect
        path={path}
        label="Revenue"
        none="No revenue"
        hint={
          isMeant
            ? "For tests and experiments. The journey’s page shows revenue without it."
            : "The field with the amount, such as an order’s total."
        }
        value={amount.field}
        set={(field, join) => change({ field }, join)}
      />
      {!isMeant && amount.field !== "" && !amount.field.includes("(") && (
        <Checkbox
          label={isFromStripe ? "The amount is in the currency’s smallest unit" : "The amount is in cents"}
          hint={isFromStripe ? "Stripe sends $12.50 and ¥1,250 as 1250." : "For example, 12.50 is sent as 1250."}
          checked={amount.inCents}
          onChange={({ target }) => change({ inCents: target.checked })}
        />
      )}
    </>
  );
}

/** In a journey that runs once per record, says whether the signal must be about that record. */
function SameRecordField() {
  const { journey, value, signalData } = useForm();
  const path = ["goal", "same_instance"];
  const [instanceKey] = useValue(["instance_key"]);
  const [chosen, setChosen] = useValue(path);
  if (instanceKey === undefined && chosen === undefined) return null;

  const recordKey = readRecordKey(journey, value);
  const record = recordKey ? recordName(journey, recordKey, signalData) : "record";
  const awaited = listTriggerSignals({ ...journey, entry: [] });
  const isImplied = journey.goalSignals?.some((type) => awaited.includes(type));
  return (
    <>
      <DropdownField
        path={path}
        label="Which signals count?"
        fallback={isImplied ? "true" : ""}
        options={[
          ...(chosen === undefined && !isImplied ? [["", "Choose…"] as const] : []),
          ["true", `Only those about the same ${record}`],
          ["false", "Any from the customer, such as their next order"],
        ]}
        choose={(next) => setChosen(next === "true")}
      />
      {chosen === true && <RecordFieldsOf types={journey.goalSignals ?? []} />}
    </>
  );
}

function SignalGoalFields() {
  const [amount] = useValue(["goal", "amount"]);
  const [currency] = useValue(["goal", "currency"]);
  const [goal] = useValue(["goal"]);
  const selection = useGoalSelection();
  const revenue = revenueOf(selection);
  // The keys that came with a business event are no reason to expand the rarely needed fields.
  const ownKeys = [
    ...(selection.filter === "" ? [] : ["where"]),
    ...(["once_per", "currency"] as const).filter((key) => valueAt(goal, [key]) !== revenue[key] || !revenue[key]),
  ];
  return (
    <>
      <SignalsField
        path={["goal", "on"]}
        label="Goal signal"
        hint="It also counts after the customer has left the journey."
      />
      <DurationField
        path={["goal", "within"]}
        label="Reach the goal within"
        hint="Counted from the entry. Leave it empty for no limit."
      />
      <AmountFields />
      <SameRecordField />
      <AdvancedFields path={["goal"]} keys={ownKeys}>
        <ConditionsField
          path={["goal", "where"]}
          subject="signal.data"
          label="Goal filter"
          hint="Only count signals whose properties match."
        />
        <PropertyField
          path={["goal", "once_per"]}
          label="Count once for each"
          none="Signal"
          hint="Choose the order’s ID if several signals can report the same order."
        />
        {(amount ?? currency) !== undefined && (
          <PropertyField
            path={["goal", "currency"]}
            label="Revenue’s currency"
            none="Automatic"
            hint="By default, the signal’s “currency” field, or else the journey’s currency."
          />
        )}
      </AdvancedFields>
    </>
  );
}

export function GoalFields() {
  const { journey, signalData, act } = useForm();
  const { meanings = noMeanings } = signalData;
  const { goal, goalSignals, stages } = journey;
  const purchases = goalSignals ? [] : meanings.events.filter(isPurchase).filter(isInUse);
  const options = [
    ["", canConvert(journey) ? "Ending as converted" : "Nothing, so show no rate"] as const,
    ...purchases.map((event) => [eventChoiceValue(event), event.sentence] as const),
    [SIGNAL_CHOICE, "The customer does something, like ordering"] as const,
    ...stages.map(({ name, title }) => [name, `Reaching “${title}”`] as const),
  ];
  const choose = (choice: string) => {
    const purchase = purchases.find((event) => eventChoiceValue(event) === choice);
    if (choice === "") act(setOrRemove(["goal"], undefined));
    else act(purchase || choice === SIGNAL_CHOICE ? chooseSignalGoal(meanings, purchase) : chooseStageGoal(choice));
  };
  const problems = [...useProblemsAt(["goal"], false), ...useProblemsAt(["goal", "stage"], true)];
  return (
    <div className={style.fields} role="group" aria-label="Goal" data-path="goal">
      <Field path={["goal", "stage"]} label="What counts as success?" problems={problems}>
        {(control) => (
          <Select
            {...control}
            value={goalSignals ? SIGNAL_CHOICE : (goal?.stage ?? "")}
            options={options}
            choose={choose}
          />
        )}
      </Field>
      {goalSignals ? (
        <SignalGoalFields />
      ) : (
        goal && <WaitField optional path={["goal", "within"]} label="Reach the goal within" />
      )}
    </div>
  );
}
