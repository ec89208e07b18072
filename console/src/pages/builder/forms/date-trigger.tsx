// The fields of the trigger "Wait until date".
import { useState } from "react";
import { type Path, textOf } from "../../../document";
import { useValue } from "./context";
import { ExpressionField, DropdownField, TextValueField } from "./fields";
import style from "./forms.module.css";
import { Select } from "./input";
import { WaitZoneField, WeekdaysField } from "./local-time";

const isLocalTime = (text: string) => /^\d{4,6}-\d\d-\d\dT\d\d:\d\d$/.test(text);

export default function DateTrigger({ transition }: { transition: Path }) {
  const path = [...transition, "at"];
  const ifPast = [...transition, "if_past"];
  const [value, setValue] = useValue(path);
  const [, setIfPast] = useValue(ifPast);
  const zone = textOf(useValue(["zone"])[0]) || "UTC";
  const hasOwnZone = useValue([...transition, "zone"])[0] !== undefined;
  const text = textOf(value);
  // The choice between a date and a field is kept in state, because blank or half-typed text does not reveal it.
  const [chosen, setChosen] = useState(text === "" || isLocalTime(text) ? "date" : "field");
  const type = text === "" || isLocalTime(text) ? chosen : "field";
  const picker = (
    <Select
      data-secondary
      className={style.picker}
      aria-label="Date: type"
      value={type}
      options={[
        ["date", "Specific date"],
        ["field", "Date from a field"],
      ]}
      choose={(next) => {
        setChosen(next);
        setValue("");
      }}
    />
  );
  return (
    <>
      {type === "date" ? (
        <TextValueField
          keep
          type="datetime-local"
          path={path}
          label="Date and time"
          beside={picker}
          hint={!hasOwnZone && `In the journey’s time zone, ${zone}.`}
        />
      ) : (
        <ExpressionField
          isDate
          keep
          path={path}
          label="Date field"
          beside={picker}
          hint={!hasOwnZone && `A time without a zone is read in ${zone}.`}
        />
      )}
      <WeekdaysField path={[...transition, "weekdays"]} />
      <WaitZoneField path={[...transition, "zone"]} />
      <DropdownField
        path={ifPast}
        label="If the date has already passed"
        fallback="fire"
        options={[
          ["fire", "Take this transition immediately"],
          ["skip", "Skip this transition"],
        ]}
        choose={(next) => setIfPast(next === "fire" ? undefined : next)}
      />
    </>
  );
}
