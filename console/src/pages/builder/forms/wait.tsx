// Waits: a number and a unit, or one of the calendar forms.
import { Suspense, lazy } from "react";
import { type Value, isMap, textOf } from "../../../document";
import type { DurationUnit } from "../../../document/duration";
import { isWeekdayWait } from "../../../document/labels";
import { useValue } from "./context";
import { Field, type FieldProps, ProblemMessages, useProblemsAt } from "./fields";
import style from "./forms.module.css";
import { DurationInput, Select } from "./input";

const WaitFields = lazy(() => import("./wait-fields"));

/** An exact duration. With `keep`, clearing it leaves the key in the journey. */
export function DurationField({
  keep,
  initialUnit,
  ...field
}: FieldProps & { keep?: boolean; initialUnit?: DurationUnit }) {
  const [value, setValue] = useValue(field.path);
  return (
    <Field {...field}>
      {(control) => (
        <DurationInput
          control={control}
          label={field.label}
          text={textOf(value)}
          initialUnit={initialUnit}
          commit={(text, join) => setValue(text === "" && !keep ? undefined : text, join)}
        />
      )}
    </Field>
  );
}

const waitKinds = {
  duration: { label: "Duration", blank: "" },
  field: { label: "Date from a field", blank: { field: "" } },
  date: { label: "Specific date", blank: { date: "" } },
  calendar: { label: "Calendar period", blank: { days: "" } },
  weekday: { label: "Day of the week", blank: { weekdays: ["mon"], at: "09:00" } },
  business: { label: "Business hours", blank: { business: "" } },
} satisfies Record<string, { label: string; blank: Value }>;

export type WaitKind = keyof typeof waitKinds;

function waitKindOf(wait: Value | undefined): WaitKind {
  if (!isMap(wait)) return "duration";
  if (isWeekdayWait(wait)) return "weekday";
  return (["field", "date", "business"] as const).find((key) => key in wait) ?? "calendar";
}

interface WaitFieldProps extends FieldProps {
  optional?: boolean;
  /** The wait is the interval of a repeat, so it cannot be a date. */
  interval?: boolean;
  /** The wait is the period of an inactivity trigger, so it must be a length of time. */
  period?: boolean;
  /** The wait is a reminder's lead time: a duration, or days, weeks or months with a time of day. */
  lead?: boolean;
}

export function WaitField({ optional, interval, period, lead, ...field }: WaitFieldProps) {
  const { path, label } = field;
  const [wait, setWait] = useValue(path);
  const kind = waitKindOf(wait);
  const isOffered: Record<string, boolean> = {
    field: !(lead || period || interval),
    date: !(lead || period || interval),
    weekday: !(lead || period),
    business: !lead,
  };
  const kinds = Object.entries(waitKinds).filter(([name]) => isOffered[name] ?? true);
  const picker = (
    <Select
      data-secondary
      className={style.picker}
      aria-label={`${label}: type`}
      value={kind}
      rare={["date", "calendar", "business"]}
      options={kinds.map(([name, about]) => [name, about.label])}
      choose={(next) => setWait(next === "duration" && optional ? undefined : waitKinds[next as WaitKind].blank)}
    />
  );
  const problems = useProblemsAt(path, false);
  if (!isMap(wait)) {
    return (
      <Field {...field} beside={picker}>
        {(control) => (
          <DurationInput
            control={control}
            label={label}
            text={textOf(wait)}
            commit={(text, join) => setWait(text === "" && optional ? undefined : text, join)}
          />
        )}
      </Field>
    );
  }
  return (
    <div className={style.field} role="group" aria-label={label} data-path={path.join(".")}>
      <div className={style.label}>
        {label}
        {picker}
      </div>
      <Suspense>
        <WaitFields path={path} wait={wait} kind={kind} lead={lead} />
      </Suspense>
      <ProblemMessages problems={problems} />
    </div>
  );
}
