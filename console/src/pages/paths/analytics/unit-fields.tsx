// The part of the card editor that says how numbers are written.
import type { Unit } from "../../../api/analytics/dashboards";
import { SelectField, TextField } from "../../../components";
import { allowedUnits } from "./cards";
import { type FormProps, toOptions } from "./fields";

const unitKinds: readonly (readonly [kind: string, label: string, initial: Unit | undefined])[] = [
  ["number", "Number", undefined],
  ["suffix", "Number with a suffix", { suffix: "" }],
  ["currency", "Currency", { currency: "USD" }],
  ["percent", "Percentage", "percent"],
  ["duration", "Duration", "duration"],
];

const unitHints: Record<string, string> = {
  currency: "Amounts are not converted.",
  percent: "1 is shown as 100%.",
  duration: "The number counts seconds.",
};

function unitKindOf(unit: Unit): string {
  if (typeof unit === "string") return unit;
  if (unit.currency !== undefined) return "currency";
  return unit.suffix === undefined ? "number" : "suffix";
}

export function UnitFields({ card, change }: FormProps) {
  const allowed = allowedUnits(card);
  if (allowed === "none") return null;
  const { unit = {} } = card;
  const kind = unitKindOf(unit);
  const keys = typeof unit === "string" ? undefined : unit;
  const set = (next: typeof keys) => {
    const entries = Object.entries({ ...keys, ...next }).filter(([, value]) => value !== undefined);
    change({ unit: Object.fromEntries(entries) });
  };
  const currency = keys?.currency?.toUpperCase();
  return (
    <>
      <SelectField
        label="Unit"
        hint={unitHints[kind]}
        value={kind}
        onChange={({ target }) => change({ unit: unitKinds.find(([one]) => one === target.value)?.[2] })}
      >
        {toOptions(unitKinds.slice(0, allowed === "any" ? undefined : 2).map(([one, label]) => [one, label]))}
      </SelectField>
      {currency !== undefined && (
        <SelectField label="Currency" value={currency} onChange={({ target }) => set({ currency: target.value })}>
          {toOptions([...new Set([...Intl.supportedValuesOf("currency"), currency])].map((code) => [code, code]))}
        </SelectField>
      )}
      {keys?.suffix !== undefined && (
        <TextField
          label="Suffix"
          placeholder="kg"
          maxLength={32}
          value={keys.suffix}
          onChange={({ target }) => set({ suffix: target.value })}
        />
      )}
      {keys && (allowed === "any" || keys.decimals !== undefined) && (
        <SelectField
          label="Decimals"
          value={keys.decimals ?? ""}
          onChange={({ target }) => set({ decimals: target.value === "" ? undefined : Number(target.value) })}
        >
          <option value="">Automatic</option>
          {toOptions([..."0123456"].map((count) => [count, count]))}
        </SelectField>
      )}
    </>
  );
}
