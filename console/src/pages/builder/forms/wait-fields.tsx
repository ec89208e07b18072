// The fields of a wait that is more than a number and a unit.
import { type Path, type ValueMap, isMap, textOf } from "../../../document";
import { setOrRemove, combineEdits } from "../edits";
import { useForm, useValue } from "./context";
import { ChipsField, DateField, ExpressionField, Field, TextValueField, checkCount } from "./fields";
import style from "./forms.module.css";
import { CommittingInput, Select } from "./input";
import { WaitZoneField, WeekdaysField } from "./local-time";
import { OffsetField } from "./offset";
import { DurationField, type WaitKind } from "./wait";

const calendarUnits = ["days", "weeks", "months", "years"] as const;

function CalendarPeriodFields({ path, unit, choices }: { path: Path; unit: string; choices: readonly string[] }) {
  const { act } = useForm();
  const [wait] = useValue(path);
  const [count, setCount] = useValue([...path, unit]);
  const free = choices.filter((other) => other === unit || !(isMap(wait) && other in wait));
  return (
    <Field path={[...path, unit]} label="Period">
      {(control) => (
        <>
          <CommittingInput
            {...control}
            className={style.number}
            inputMode="numeric"
            value={textOf(count)}
            validate={checkCount}
            commit={(text, join) => setCount(text === "" ? "" : Number(text), join)}
          />
          <Select
            aria-label="Period: unit"
            value={unit}
            options={free.map((other) => [other, other])}
            choose={(next) =>
              act(combineEdits(setOrRemove([...path, next], count ?? ""), setOrRemove([...path, unit], undefined)))
            }
          />
        </>
      )}
    </Field>
  );
}

const isDate = (text: string) => /^\d{4}-\d\d-\d\d$/.test(text);

interface WaitFieldsProps {
  path: Path;
  wait: ValueMap;
  kind: WaitKind;
  lead: boolean | undefined;
}

export default function WaitFields({ path, wait, kind, lead }: WaitFieldsProps) {
  const keyPath = (name: string) => [...path, name];
  return (
    <div className={style.inset}>
      {calendarUnits.map(
        (unit) =>
          unit in wait && (
            <CalendarPeriodFields
              key={unit}
              path={path}
              unit={unit}
              choices={lead ? calendarUnits.slice(0, 3) : calendarUnits}
            />
          ),
      )}
      {kind === "date" && <DateField keep path={keyPath("date")} label="Date" />}
      {kind === "field" && (
        <>
          <ExpressionField keep isDate path={keyPath("field")} label="Date field" />
          <OffsetField path={keyPath("offset")} />
        </>
      )}
      {kind === "business" && (
        <>
          <DurationField keep initialUnit="h" path={keyPath("business")} label="Business time" />
          <TextValueField whole path={keyPath("hours")} label="Opening hours" placeholder="09:00-17:00" />
          <WeekdaysField business path={keyPath("weekdays")} />
          <ChipsField
            path={keyPath("holidays")}
            label="Holidays"
            placeholder="YYYY-MM-DD"
            validate={(text) => (isDate(text) ? undefined : "Enter a date as YYYY-MM-DD.")}
          />
        </>
      )}
      {kind !== "business" && !lead && <WeekdaysField required={kind === "weekday"} path={keyPath("weekdays")} />}
      {kind !== "business" && <TextValueField path={keyPath("at")} label="Time of day" type="time" />}
      {!lead && <WaitZoneField path={keyPath("zone")} />}
    </div>
  );
}
