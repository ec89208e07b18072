// The filters of Activity that select a period.
import { useState } from "react";
import type { Filter, FilterKey } from "../../routing";
import { Button } from "../../components";
import { bindInput } from "../../components/submit";
import { parseTimeSpan } from "../../format/spans";
import { formatDate, toMicros, formatDateTime, parseDay, toDate } from "../../format/times";
import style from "./periods.module.css";

const periodTitles = { started: "Started", entered: "Entered stage", ended: "Exited", due: "Deadline" } as const;
type PeriodKey = keyof typeof periodTitles;
const periodKeys = Object.keys(periodTitles) as PeriodKey[];

const isPeriod = (key: FilterKey): key is PeriodKey => key in periodTitles;

/** Describes a range of days or times; `undefined` for any other filter. */
export function periodLabel(key: FilterKey, value: string): string | undefined {
  if (!isPeriod(key)) return undefined;
  if (!parseTimeSpan(value)) return `${value} (invalid period, ignored)`;
  if (!value.includes("..")) return undefined;
  const [from, to] = value.split("..").map((text) => {
    const day = parseDay(text);
    return text && (day ? formatDate(toMicros(day)) : formatDateTime(toMicros(Date.parse(text))));
  });
  if (from && to) return from === to ? from : `${from} to ${to}`;
  return from ? `since ${from}` : to ? `until ${to}` : "any time";
}

/** The periods of a filter as flags of `sojourn execution list`, whose days would be in UTC. */
export const periodCliFlags = (filter: Filter): string[] =>
  periodKeys.flatMap((key) =>
    (filter[key] ?? []).flatMap((value) => {
      const range = parseTimeSpan(value);
      if (!range) return [];
      if (/^\d+[hd]$/.test(value)) return [`--${key} ${value}`];
      const { from, to } = parseTimeSpan(value, new Date(), key === "due") ?? range;
      const start = from === 0n ? "" : toDate(from).toISOString();
      const isOpen = value.endsWith("..") || /^[a-z]/.test(value);
      return [`--${key} ${start}..${isOpen ? "" : toDate(to).toISOString()}`];
    }),
  );

export function PeriodForm({ add, close }: { add: (key: FilterKey, value: string) => void; close: () => void }) {
  const [key, setKey] = useState("started");
  const [first, setFirst] = useState("");
  const [last, setLast] = useState("");
  return (
    <form
      className={style.period}
      onSubmit={(event) => {
        event.preventDefault();
        add(key as PeriodKey, `${first}..${last}`);
      }}
    >
      <select aria-label="Date to filter by" {...bindInput(key, setKey)}>
        {periodKeys.map((one) => (
          <option key={one} value={one}>
            {periodTitles[one]}
          </option>
        ))}
      </select>
      <input type="date" aria-label="First day" {...bindInput(first, setFirst)} />
      <input type="date" aria-label="Last day" min={first} {...bindInput(last, setLast)} />
      <Button small type="submit" disabled={first + last === ""}>
        Add period
      </Button>
      <Button small look="quiet" onClick={close}>
        Cancel
      </Button>
    </form>
  );
}
