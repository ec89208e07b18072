// Chooses one of the fields that the workspace knows, or takes the name of another.
import { createContext, use } from "react";
import { ComboboxField } from "../../components/combobox-field";
import { type FieldGroup, type FieldOption, fieldChoices } from "../../components/field-picker";
import { isValuePath } from "../blocks/field";

/** The fields that the selected part of the email can show. */
export const AvailableFields = createContext<readonly FieldGroup[]>([]);

interface FieldChooserProps {
  label: string;
  value: string;
  choose: (expression: string) => void;
  /** Leaves out the fields that make no sense here. */
  fits?: (field: FieldOption) => boolean;
}

/** A single word is an attribute. */
const toExpression = (name: string) => (/^\w+$/.test(name) ? `customer.${name}` : name);

const validateName = (expression: string) =>
  expression === "" || isValuePath(expression) ? undefined : "Enter a name such as customer.city or item.sku.";

export function FieldChooser({ label, value, choose, fits = () => true }: FieldChooserProps) {
  const groups = use(AvailableFields).map(({ name, fields }) => ({ name, fields: fields.filter(fits) }));
  return (
    <ComboboxField
      label={label}
      data-first
      placeholder="Search, or enter a name"
      value={value}
      choices={fieldChoices(groups)}
      toValue={toExpression}
      validate={validateName}
      choose={choose}
    />
  );
}
