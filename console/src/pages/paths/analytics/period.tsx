// Chooses a period and a time zone.
import { SelectField, TextField } from "../../../components";
import { dayKey, now } from "../../../words/times";
import { periods } from "./cards";

interface FieldProps {
  label: string;
  /** The label of the empty choice. Without it, a value is required. */
  unset?: string;
  value: string | undefined;
  set: (value: string | undefined) => void;
}

export function PeriodFields({ label, unset, value = "", set }: FieldProps) {
  const days = value.includes("..") ? value.split("..") : undefined;
  const isListed = days !== undefined || value === "" || periods.some(([period]) => period === value);
  const today = dayKey(now());
  // Moving one end past the other takes the other along, so the range is never empty.
  const setDay = (end: number, day: string) => {
    const range = (days ?? []).with(end, day);
    const [first = "", last = ""] = range;
    set((first && last && first > last ? [day, day] : range).join(".."));
  };
  return (
    <>
      <SelectField
        label={label}
        value={days ? "custom" : value}
        onChange={({ target }) => set(target.value === "custom" ? `${today}..${today}` : target.value || undefined)}
      >
        {unset && <option value="">{unset}</option>}
        {periods.map(([period, words]) => (
          <option key={period} value={period}>
            {words}
          </option>
        ))}
        {!isListed && <option value={value}>{value.replace(/^(\d+)d$/, "Last $1 days")}</option>}
        <option value="custom">Custom range…</option>
      </SelectField>
      {days &&
        ["First day", "Last day"].map((name, end) => (
          <TextField
            key={`${name} ${days[end]}`}
            type="date"
            label={name}
            defaultValue={days[end]}
            // A date is incomplete while it is typed, so it counts once the field is left.
            onBlur={({ target }) => target.value !== days[end] && setDay(end, target.value)}
            onKeyDown={(event) => event.key === "Enter" && event.currentTarget.blur()}
          />
        ))}
    </>
  );
}

export function ZoneField({ label, unset, value = "", set }: FieldProps) {
  const zones = new Set(["UTC", ...Intl.supportedValuesOf("timeZone"), ...(value ? [value] : [])]);
  return (
    <SelectField label={label} value={value} onChange={({ target }) => set(target.value || undefined)}>
      {unset && <option value="">{unset}</option>}
      {[...zones].map((zone) => (
        <option key={zone}>{zone}</option>
      ))}
    </SelectField>
  );
}
