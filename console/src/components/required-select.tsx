import { SelectField } from "./field";

interface RequiredSelectProps {
  label: string;
  hint?: string;
  value: string | undefined;
  options: readonly { value: string; label: string }[];
  set: (value: string) => void;
}

/** A select that may start empty, but cannot be cleared. */
export const RequiredSelect = ({ label, hint, value, options, set }: RequiredSelectProps) => (
  <SelectField label={label} hint={hint} value={value ?? ""} onChange={({ target }) => set(target.value)}>
    {value === undefined && <option value="">{options.length > 0 ? "Choose…" : "None found"}</option>}
    {options.map((option) => (
      <option key={option.value} value={option.value}>
        {option.label}
      </option>
    ))}
  </SelectField>
);
