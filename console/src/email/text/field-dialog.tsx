// Inserts a field at the cursor, or changes the selected one.
import { type Editor, isNodeSelection } from "@tiptap/core";
import { use, useState } from "react";
import { Checkbox, SelectField, TextField } from "../../components";
import { fieldPlaceholder, findField } from "../../components/field-picker";
import { printDivision, splitDivision } from "../../document/minor-units";
import { describePurchaseValue } from "../../document/purchases";
import { type Field, isValuePath, parseField, printField, quotingProblem } from "../blocks/field";
import { EditDialog } from "./edit-dialog";
import { AvailableFields, FieldChooser } from "./field-chooser";

const formatTitles = new Map([
  ["", "As it is"],
  ["capitalize", "With a capital first letter"],
  ['split: " " | first', "First word only"],
  ['date: "long"', "Date"],
  ['date: "time"', "Time of day"],
  ["number", "Number"],
  ["money", "Amount in the journey’s currency"],
  ['money: "USD"', "Amount in US dollars"],
  ['money: "EUR"', "Amount in euros"],
  ['money: "GBP"', "Amount in pounds"],
]);

function formatTitle(filters: string): string {
  const { division, rest } = splitDivision(filters);
  if (division === printDivision()) return `${formatTitle(rest)}, sent in cents`;
  if (division !== "") return `${formatTitle(rest)}, sent in its smallest unit`;
  return filters.startsWith("money: vars.")
    ? "Amount in the signal’s currency"
    : (formatTitles.get(filters) ?? filters);
}

/** A signal does not say whether its amounts are in cents, so both readings are offered. */
function withBothUnits(filters: string): string[] {
  const { division, rest } = splitDivision(filters);
  return rest.startsWith("money") ? [rest, (division || printDivision()) + rest] : [filters];
}

const defaultFallbackText = (expression: string) =>
  expression ? parseField(fieldPlaceholder(expression)).fallback : "";

function selectedField({ state: { selection } }: Editor): Field | undefined {
  const source: unknown = isNodeSelection(selection) && selection.node.attrs.source;
  return typeof source === "string" ? parseField(source) : undefined;
}

interface FieldDialogProps {
  editor: Editor;
  /** An address with a gap leads nowhere, so its fields start without a fallback. */
  isInAddress?: boolean;
  close: () => void;
}

export function FieldDialog({ editor, isInAddress, close }: FieldDialogProps) {
  const [original] = useState(() => selectedField(editor));
  const [field, setField] = useState<Field>(
    original ?? { expression: "", format: "", fallback: isInAddress ? undefined : "" },
  );
  const { expression, format, fallback } = field;
  const problem = quotingProblem(fallback ?? "");
  const groups = use(AvailableFields);
  const defaultFormat = (of: string) => (isInAddress ? undefined : findField(groups, of)?.format) ?? "";
  const isOfOrders = describePurchaseValue(expression) !== undefined;
  const formats = new Set([
    ...formatTitles.keys(),
    ...(isOfOrders ? [] : withBothUnits(defaultFormat(expression))),
    original?.format ?? "",
    format,
  ]);

  const choose = (next: string) => {
    const isUsual = !original && !isInAddress && fallback === defaultFallbackText(expression);
    setField({
      expression: next,
      format: format === defaultFormat(expression) ? defaultFormat(next) : format,
      fallback: isUsual ? defaultFallbackText(next) : fallback,
    });
  };
  const insert = () => {
    editor.view.dispatch(
      editor.state.tr.replaceSelectionWith(editor.schema.node("field", { source: printField(field) })),
    );
    editor.view.focus();
  };

  return (
    <EditDialog
      title={original ? "Edit field" : "Insert field"}
      verb={original ? "Update field" : "Insert field"}
      isReady={!problem && (isValuePath(expression) || expression === original?.expression)}
      apply={insert}
      close={close}
    >
      <FieldChooser label="Field" value={expression} choose={choose} fits={({ items }) => !items} />
      <SelectField
        label="Format"
        value={format}
        onChange={({ target }) => setField({ ...field, format: target.value })}
      >
        {[...formats].map((filters) => (
          <option key={filters} value={filters}>
            {isOfOrders && filters === "money" ? "Amount in your main currency" : formatTitle(filters)}
          </option>
        ))}
      </SelectField>
      <TextField
        label="Fallback"
        hint="Shown to customers who have no value."
        spellCheck
        value={fallback ?? ""}
        error={problem}
        onChange={({ target }) => setField({ ...field, fallback: target.value })}
      />
      <Checkbox
        label="Don’t send the email if the value is missing"
        checked={fallback === undefined}
        onChange={({ target }) => setField({ ...field, fallback: target.checked ? undefined : "" })}
      />
    </EditDialog>
  );
}
