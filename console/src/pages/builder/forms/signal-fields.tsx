// The fields in which signals are chosen. A business event is written as its real types and condition.
import { type SignalChoice, eventChoiceValue, onlyTypes, useSignalChoices } from "../../../api/signals/signal-choices";
import { Combobox, type ComboboxProps } from "../../../components/combobox";
import { type Value, textOf, toStringList } from "../../../document";
import { validateSignalType } from "../../../document/signal-type";
import { type SignalSelection, forRevenue } from "../../../document/wording/events";
import { describeSelection } from "../../../document/wording/signals";
import { emptyVocabulary, noMeanings } from "../../../document/wording/vocabulary";
import { useRoute } from "../../../routing";
import { combineEdits } from "../edits";
import { setGoalSelection } from "../goal";
import { isEngagement } from "../own-email";
import { isGoalPath, selectionAt, selectionKeys, setSelection } from "../selection";
import { carryFilter } from "../signal-data/carried-filter";
import { useForm, useValue } from "./context";
import { Field, type FieldProps, RemovableChip, useProblemsAt } from "./field";
import style from "./forms.module.css";
import { SIGNAL_PLACEHOLDER, controlClass } from "./input";

export const useFormSignalChoices = () => useSignalChoices(useRoute().workspace, useForm().known.signals);

type SignalInputProps = Omit<ComboboxProps, "choices"> & { choices?: readonly SignalChoice[] };

/** Chooses one signal type, unless `choices` has business events too. */
export function SignalInput({ choices, ...props }: SignalInputProps) {
  const all = useFormSignalChoices();
  return (
    <Combobox
      className={controlClass}
      placeholder={SIGNAL_PLACEHOLDER}
      toValue={String}
      validate={validateSignalType}
      {...props}
      choices={choices ?? onlyTypes(all)}
    />
  );
}

export function SignalField({ keep, ...field }: FieldProps & { keep?: boolean }) {
  const [value, setValue] = useValue(field.path);
  return (
    <Field {...field}>
      {(control) => (
        <SignalInput
          {...control}
          value={textOf(value)}
          choose={(type) => setValue(type === "" && !keep ? undefined : type)}
        />
      )}
    </Field>
  );
}

interface SignalChipsProps extends FieldProps {
  /** The values of the chosen choices. */
  chosen: readonly string[];
  choices: readonly SignalChoice[];
  placeholder?: string;
  add: (value: string) => void;
  remove: (value: string) => void;
}

function SignalChips({ chosen, choices, placeholder = SIGNAL_PLACEHOLDER, add, remove, ...field }: SignalChipsProps) {
  return (
    <Field {...field}>
      {(control) => (
        <div className={`${controlClass} ${style.chips}`}>
          {chosen.map((value) => {
            const title = choices.find((choice) => choice.value === value)?.title ?? value;
            return <RemovableChip key={value} text={title} isCode={title === value} remove={() => remove(value)} />;
          })}
          <SignalInput
            {...control}
            className={undefined}
            placeholder={chosen.length > 0 ? "Add another" : placeholder}
            value=""
            choices={choices.filter(({ value }) => !chosen.includes(value))}
            choose={(value) => !chosen.includes(value) && add(value)}
          />
        </div>
      )}
    </Field>
  );
}

/** Signal types without a condition, such as those that update a variable. Without any, the key is removed. */
export function SignalTypesField(props: FieldProps & { placeholder?: string }) {
  const [value, setValue] = useValue(props.path);
  const types = [...new Set(toStringList(value))];
  const write = (next: string[]) => setValue(next.length > 1 ? next : next[0]);
  return (
    <SignalChips
      {...props}
      chosen={types}
      choices={onlyTypes(useFormSignalChoices())}
      add={(type) => write([...types, type])}
      remove={(type) => write(types.filter((other) => other !== type))}
    />
  );
}

/** A filter that selects an email would shut out a business event. */
function withoutEmailFilter(selection: SignalSelection, root: Value): string {
  const waitsForEmail = selection.types.length > 0 && selection.types.every(isEngagement);
  return waitsForEmail ? describeSelection(selection, { vocabulary: emptyVocabulary, root }).filter : selection.filter;
}

/** The `on` or `idle` of a rule, a goal or a metric. One signal is always written without brackets. */
export function SignalsField({ hint, ...field }: FieldProps) {
  const { value, signalData, act } = useForm();
  const { path } = field;
  const meanings = (selectionKeys.includes(String(path.at(-1))) && signalData.meanings) || noMeanings;
  const choices = useFormSignalChoices();
  const isGoal = isGoalPath(path.slice(0, -1));
  const selection = selectionAt(value, path, meanings);
  const { events, types } = selection;
  // The hint takes the place of "Enter a signal", so that the form doesn't shift under the click that leaves the field.
  const isBlank = useProblemsAt(path, true).some((problem) => problem.blank);

  const write = (change: Partial<SignalSelection>) => {
    const changed = { ...selection, ...change };
    const { filter, notice } = carryFilter(changed, signalData.received, meanings);
    const next = { ...changed, filter };
    const edit = isGoal ? setGoalSelection(next, meanings) : setSelection(path, next);
    act(notice === undefined ? edit : combineEdits(edit, () => ({ changes: [], notice })));
  };
  const add = (chosen: string) => {
    const event = choices.find((choice) => choice.value === chosen)?.event;
    if (!event) return write({ types: [...types, chosen] });
    write({
      events: [...events, ...(isGoal ? forRevenue([event]) : [event])],
      types: types.filter((type) => !event.on.includes(type)),
      filter: withoutEmailFilter(selection, value),
    });
  };
  const remove = (chosen: string) =>
    write({
      events: events.filter((event) => eventChoiceValue(event) !== chosen),
      types: types.filter((type) => type !== chosen),
    });

  const chosenEvents = events.map((event) => ({ value: eventChoiceValue(event), title: event.sentence, group: "" }));
  return (
    <SignalChips
      {...field}
      hint={!isBlank && hint}
      chosen={[...chosenEvents.map((choice) => choice.value), ...new Set(types)]}
      choices={[...chosenEvents, ...choices]}
      add={add}
      remove={remove}
    />
  );
}
