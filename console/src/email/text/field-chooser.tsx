// Chooses one of the fields that the workspace knows, or takes the name of another.
import { createContext, use, useState } from "react";
import { SelectField, TextField } from "../../components";
import type { FieldGroup, FieldOption } from "../../components/field-picker";
import { fieldTitle } from "../blocks/field";

/** The fields that the selected part of the email can show. */
export const AvailableFields = createContext<readonly FieldGroup[]>([]);

const MAX_EXAMPLE_CHARACTERS = 30;
const OTHER_FIELD = "other field";

const shorten = (example: string) =>
  example.length > MAX_EXAMPLE_CHARACTERS ? `${example.slice(0, MAX_EXAMPLE_CHARACTERS - 1)}…` : example;

interface FieldChooserProps {
  label: string;
  value: string;
  choose: (expression: string) => void;
  /** Leaves out the fields that make no sense here. */
  fits?: (field: FieldOption) => boolean;
}

export function FieldChooser({ label, value, choose, fits = () => true }: FieldChooserProps) {
  const groups = use(AvailableFields)
    .map(({ name, fields }) => ({ name, fields: fields.filter(fits) }))
    .filter(({ fields }) => fields.length > 0);
  const [isTyping, setTyping] = useState(false);
  const isListed = groups.some(({ fields }) => fields.some(({ expression }) => expression === value));
  return (
    <>
      <SelectField
        label={label}
        data-first
        value={isTyping ? OTHER_FIELD : value}
        onChange={({ target }) => {
          setTyping(target.value === OTHER_FIELD);
          if (target.value !== OTHER_FIELD) choose(target.value);
        }}
      >
        {!isListed && !isTyping && <option value={value}>{fieldTitle(value) || "Choose a field"}</option>}
        {groups.map(({ name, fields }) => (
          <optgroup key={name} label={name}>
            {fields.map(({ expression, example, title }) => (
              <option key={expression} value={expression}>
                {title ?? fieldTitle(expression)}
                {example && ` (${shorten(example)})`}
              </option>
            ))}
          </optgroup>
        ))}
        <option value={OTHER_FIELD}>Another field…</option>
      </SelectField>
      {isTyping && (
        <TextField
          code
          label="Name of the field"
          hint="customer.city is an attribute, vars.total a value that the journey keeps, and item.sku part of a repeated item."
          value={value}
          onChange={({ target }) => choose(target.value)}
        />
      )}
    </>
  );
}
