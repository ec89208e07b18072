// A menu that inserts a value such as {{ customer.name }} at the cursor, and the fields that pickers offer.
import { pathTitle } from "../document/field-paths";
import { describePurchaseValue } from "../document/purchases";
import { type Choice, Combobox } from "./combobox";
import style from "./combobox.module.css";

export type TextControl = HTMLInputElement | HTMLTextAreaElement;

export interface FieldOption {
  expression: string;
  example?: string;
  /** Shown instead of a name that is derived from the expression. */
  title?: string;
  /** The Liquid filters with which it is inserted. */
  format?: string;
  /** It repeats a field that a meaning gives, such as an order's total. */
  isRare?: boolean;
  /** Undefined if that is not known. */
  isList?: boolean;
  /** The fields of a list's items, whose expressions are relative to an item. */
  items?: readonly FieldOption[];
}

export interface FieldGroup {
  name: string;
  fields: readonly FieldOption[];
}

export const findField = (groups: readonly FieldGroup[], expression: string) =>
  groups.flatMap(({ fields }) => fields).find((field) => field.expression === expression);

const groupPatterns = {
  Customer: /^customer\b/,
  Account: /^account\./,
  Variables: /^vars\./,
  Signal: /^signal\./,
  Other: /^(?!customer\b|account\.|vars\.|signal\.)/,
};

/** Divides expressions by what they read, starting with the customer. `examples` has each field's known values. */
export const groupFields = (expressions: readonly string[], examples: ReadonlyMap<string, readonly string[]>) =>
  Object.entries(groupPatterns).map(([name, pattern]): FieldGroup => ({
    name,
    fields: expressions
      .filter((expression) => pattern.test(expression))
      .map((expression) => ({ expression, example: examples.get(expression)?.[0] })),
  }));

const MAX_EXAMPLE_CHARACTERS = 30;

const shorten = (example: string) =>
  example.length > MAX_EXAMPLE_CHARACTERS ? `${example.slice(0, MAX_EXAMPLE_CHARACTERS - 1)}…` : example;

/** A field that several groups have is offered by the first. A chosen field with a title shows its group: "Trigger: Total". */
export function fieldChoices(groups: readonly FieldGroup[]): Choice[] {
  const choices = groups.flatMap(({ name, fields }) =>
    fields.map(({ expression, title, example, isRare }) => ({
      value: expression,
      title: title ?? pathTitle(expression.replace(/^(?:customer|account|vars|signal\.data)\b/, "")),
      label: title && `${name}: ${title}`,
      detail: example && shorten(example),
      group: name,
      isRare,
    })),
  );
  const seen = new Set<string>();
  return choices.filter(({ value }) => !seen.has(value) && seen.add(value));
}

/** Replaces a range as typing would, so that the control reports the change and Ctrl Z undoes it. */
export function typeInto(control: TextControl, from: number, to: number, text: string) {
  control.focus();
  control.setSelectionRange(from, to);
  if (document.execCommand("insertText", false, text)) return;
  control.setRangeText(text, from, to, "end");
  control.dispatchEvent(new Event("input", { bubbles: true }));
}

/** Attributes and the dates of orders get a default, because a message fails for every customer who lacks one of its values. */
export function fieldPlaceholder(expression: string, groups: readonly FieldGroup[] = []): string {
  const format = findField(groups, expression)?.format;
  if (describePurchaseValue(expression)?.kind === "date") return `{{ ${expression} | date: "long" | default: "" }}`;
  if (format) return `{{ ${expression} | ${format} }}`;
  if (!/^(?:customer|account)\b/.test(expression) || /^customer\.(?:id|email)$/.test(expression))
    return `{{ ${expression} }}`;
  return `{{ ${expression} | default: "${/^customer\.(?:first_?)?name$/i.test(expression) ? "there" : ""}" }}`;
}

interface FieldPickerProps {
  groups: readonly FieldGroup[];
  target: () => TextControl | null | undefined;
  className?: string;
  /** The target holds a URL, so no space is added before the field. */
  url?: boolean;
  /** How the target shows a placeholder. */
  show?: (placeholder: string) => string;
}

export function FieldPicker({ groups, target, className, url, show = String }: FieldPickerProps) {
  const insert = (expression: string) => {
    const control = target();
    if (!control) return;
    const { value } = control;
    const from = control.selectionStart ?? value.length;
    const gap = !url && from === value.length && /[\p{L}\d,]$/u.test(value) ? " " : "";
    typeInto(control, from, control.selectionEnd ?? from, gap + show(fieldPlaceholder(expression, groups)));
  };
  return <FieldSelect groups={groups} className={className} insert={insert} />;
}

/** The menu alone, for editors that are not text controls. */
export function FieldSelect({
  groups,
  className,
  label = "Insert field",
  insert,
}: Pick<FieldPickerProps, "groups" | "className"> & { label?: string; insert: (expression: string) => void }) {
  return (
    <Combobox
      data-secondary
      className={`${style.inline} ${className ?? ""}`}
      aria-label={label}
      placeholder={label}
      value=""
      choices={fieldChoices(groups)}
      choose={insert}
    />
  );
}
