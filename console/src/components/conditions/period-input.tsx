// The period of a condition: "ever", or a number and a unit.
import { useState } from "react";
import { type PeriodUnit, offeredPeriodUnits, parsePeriod, printPeriod } from "../../document/period";
import { CommittingInput, Select, controlClass } from "./controls";
import controls from "./controls.module.css";
import style from "./rows.module.css";

const USUAL_PERIOD = "30d";

interface PeriodProps {
  /** `3d`, or blank. */
  text: string;
  commit: (text: string, join?: boolean) => void;
}

export function PeriodInput({ label, text, commit }: PeriodProps & { label: string }) {
  const [chosen, setChosen] = useState<PeriodUnit>();
  const period = parsePeriod(text, chosen);
  const unit = period?.unit ?? chosen ?? "days";
  const write = (count: number | undefined, next: PeriodUnit, join?: boolean) => {
    setChosen(next);
    if (count !== undefined) commit(printPeriod({ count, unit: next }), join);
  };
  return (
    <>
      <CommittingInput
        aria-label={label}
        className={controls.number}
        inputMode="numeric"
        value={period ? String(period.count) : ""}
        validate={(count) =>
          /^\d{1,6}$/.test(count) ? undefined : "Enter a whole number, and choose the unit beside it."
        }
        commit={(count, join) => write(Number(count), unit, join)}
      />
      <Select
        aria-label={`${label}: unit`}
        value={unit}
        options={offeredPeriodUnits.map((one) => [one, one])}
        choose={(next) => write(period?.count, next as PeriodUnit)}
      />
    </>
  );
}

/** With `isRequired`, "ever" is not offered. */
export const WhenInput = ({ text, commit, isRequired }: PeriodProps & { isRequired?: boolean }) => (
  <div className={`${style.line} ${style.wide}`}>
    <Select
      aria-label="When"
      className={`${controlClass} ${style.when}`}
      value={text === "" ? "ever" : "period"}
      options={[...(isRequired ? [] : [["ever", "ever"] as const]), ["period", "in the last"]]}
      choose={(next) => commit(next === "ever" ? "" : USUAL_PERIOD)}
    />
    {text !== "" && <PeriodInput label="In the last" text={text} commit={commit} />}
  </div>
);
