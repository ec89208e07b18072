// How long before or after a date something happens.
import { useState } from "react";
import { type Path, textOf } from "../../../document";
import { useValue } from "./context";
import { Field } from "./fields";
import { DurationInput, Select } from "./input";

export function OffsetField({ path }: { path: Path }) {
  const [value, setValue] = useValue(path);
  const [blankSign, setBlankSign] = useState("-");
  const amount = textOf(value).replace(/^[+-]/, "");
  const sign = amount === "" ? blankSign : textOf(value).startsWith("-") ? "-" : "";
  return (
    <Field path={path} label="Offset">
      {(control) => (
        <>
          <DurationInput
            control={control}
            label="Offset"
            text={amount}
            commit={(text, join) => {
              setBlankSign(sign);
              setValue(text === "" ? undefined : sign + text, join);
            }}
          />
          <Select
            aria-label="Offset: direction"
            value={sign}
            options={[
              ["-", "before"],
              ["", "after"],
            ]}
            choose={(next) => {
              setBlankSign(next);
              if (amount !== "") setValue(next + amount);
            }}
          />
        </>
      )}
    </Field>
  );
}
