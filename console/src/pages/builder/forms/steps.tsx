// The signals of `all` and `sequence`, each with a filter of its own.
import { type Path, type Value, isMap, listOf, stepSignal } from "../../../document";
import { IconButton } from "../../../components";
import { type SignalChoice, eventChoiceValue } from "../../../api/signals/signal-choices";
import { printSelection } from "../../../document/wording/events";
import { moveItem, setOrRemove } from "../edits";
import { selectionFilteredAt } from "../selection";
import { ConditionsField } from "./conditions";
import { useForm, useValue } from "./context";
import {
  Field,
  type FieldProps,
  ProblemMessages,
  SIGNAL_PLACEHOLDER,
  validateSignalType,
  useProblemsAt,
} from "./fields";
import style from "./forms.module.css";
import { AddAudienceStep, AudienceField } from "./on-demand";
import { SignalInput, useFormSignalChoices } from "./signal-fields";

/** A step has one type, so an event with several cannot be a step. */
const useStepChoices = () => useFormSignalChoices().filter(({ event }) => !event || event.on.length === 1);

function toStep(value: string, choices: readonly SignalChoice[], filter = ""): Value {
  const event = choices.find((choice) => choice.value === value)?.event;
  const { on, where } = printSelection({ events: event ? [event] : [], types: event ? [] : [value], filter });
  const [type = ""] = on;
  return where === "" ? type : { on: type, where };
}

interface SignalStepFieldsProps {
  path: Path;
  step: Value;
  number: number;
  ordered: boolean;
  remove: () => void;
}

function SignalStepFields({ path, step, number, ordered, remove }: SignalStepFieldsProps) {
  const { act, value: root, signalData } = useForm();
  const choices = useStepChoices();
  const selection = selectionFilteredAt(root, [...path, "where"], signalData.meanings);
  const [event] = selection?.events ?? [];
  const on = stepSignal(step);
  const problems = [...useProblemsAt(path, false), ...useProblemsAt([...path, "on"], true)];
  const filter = (where: string | undefined, join?: boolean) =>
    act(
      isMap(step) && where !== undefined
        ? setOrRemove([...path, "where"], where)
        : setOrRemove(path, where === undefined ? on : { on, where }),
      join,
    );
  const change = ["joins", "leaves"].find((key) => isMap(step) && key in step);
  const buttons = (
    <>
      {ordered && number > 1 && (
        <IconButton small icon="up" label={`Move signal ${number} up`} onClick={() => act(moveItem(path, -1))} />
      )}
      <IconButton small icon="close" label={`Remove signal ${number}`} onClick={remove} />
    </>
  );
  if (change) {
    return (
      <div className={style.inset} role="group" aria-label={`Step ${number}`} data-path={path.join(".")}>
        <AudienceField path={[...path, change]} label={`Step ${number}: ${change} the audience`} buttons={buttons} />
      </div>
    );
  }
  return (
    <div className={style.inset} role="group" aria-label={`Step ${number}`} data-path={path.join(".")}>
      <Field path={[...path, "on"]} label={`Signal ${number}`} problems={problems}>
        {(control) => (
          <>
            <SignalInput
              {...control}
              choices={choices}
              value={event ? eventChoiceValue(event) : on}
              validate={(type) => (type === "" ? "Enter a signal, or remove this one." : validateSignalType(type))}
              choose={(value) => act(setOrRemove(path, toStep(value, choices, selection?.filter)))}
            />
            {buttons}
          </>
        )}
      </Field>
      <ConditionsField
        path={[...path, "where"]}
        subject="signal.data"
        label={`Filter for signal ${number}`}
        commit={filter}
      />
    </div>
  );
}

export function SignalStepsField({ path, label, hint, ordered = false }: FieldProps & { ordered?: boolean }) {
  const choices = useStepChoices();
  const [value, setValue] = useValue(path);
  const steps = listOf(value);
  const problems = useProblemsAt(path, false);
  return (
    <div
      className={style.plain}
      role="group"
      aria-label={label}
      data-path={path.join(".")}
      data-blank={steps.length === 0 || undefined}
    >
      <p className={style.hint}>{hint}</p>
      {steps.map((step, index) => (
        // Steps have no identity other than their position.
        // oxlint-disable-next-line react/no-array-index-key
        <SignalStepFields
          key={index}
          path={[...path, index]}
          step={step}
          number={index + 1}
          ordered={ordered}
          remove={() => setValue(steps.toSpliced(index, 1))}
        />
      ))}
      <div className={style.line}>
        <SignalInput
          aria-label="Add a signal"
          placeholder={steps.length === 0 ? SIGNAL_PLACEHOLDER : "Add another signal"}
          choices={choices}
          value=""
          choose={(value) => setValue([...steps, toStep(value, choices)])}
        />
        <AddAudienceStep add={(step) => setValue([...steps, step])} />
      </div>
      <ProblemMessages problems={problems} />
    </div>
  );
}
