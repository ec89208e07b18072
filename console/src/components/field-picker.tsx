// A menu that inserts a value such as {{ customer.name }} at the cursor.

export type TextControl = HTMLInputElement | HTMLTextAreaElement;

export interface FieldOption {
  expression: string;
  example?: string;
  /** Shown instead of a name that is derived from the expression. */
  title?: string;
  /** The Liquid filters with which it is inserted. */
  format?: string;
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

/** What an input shows in place of each titled field's expression, such as "Trigger: Total". */
export const fieldTitles = (groups: readonly FieldGroup[]) =>
  new Map(
    groups.flatMap(({ name, fields }) =>
      fields.flatMap(({ expression, title }) => (title ? [[expression, `${name}: ${title}`] as const] : [])),
    ),
  );

export const findTitledField = (titles: ReadonlyMap<string, string>, typed: string) =>
  [...titles].find(([, title]) => title === typed)?.[0];

/** Replaces a range as typing would, so that the control reports the change and Ctrl Z undoes it. */
export function typeInto(control: TextControl, from: number, to: number, text: string) {
  control.focus();
  control.setSelectionRange(from, to);
  if (document.execCommand("insertText", false, text)) return;
  control.setRangeText(text, from, to, "end");
  control.dispatchEvent(new Event("input", { bubbles: true }));
}

/** Attributes get a default, because a message fails for every customer who lacks one of its values. */
export function fieldPlaceholder(expression: string, groups: readonly FieldGroup[] = []): string {
  const format = findField(groups, expression)?.format;
  if (format) return `{{ ${expression} | ${format} }}`;
  if (!/^customer\b/.test(expression) || /^customer\.(?:id|email)$/.test(expression)) return `{{ ${expression} }}`;
  return `{{ ${expression} | default: "${/^customer\.(?:first_?)?name$/i.test(expression) ? "there" : ""}" }}`;
}

interface FieldPickerProps {
  groups: readonly FieldGroup[];
  target: () => TextControl | null | undefined;
  className?: string;
  /** The target holds a URL, so no space is added before the field. */
  url?: boolean;
}

export function FieldPicker({ groups, target, className, url }: FieldPickerProps) {
  const insert = (expression: string) => {
    const control = target();
    if (!control) return;
    const { value } = control;
    const from = control.selectionStart ?? value.length;
    const gap = !url && from === value.length && /[\p{L}\d,]$/u.test(value) ? " " : "";
    typeInto(control, from, control.selectionEnd ?? from, gap + fieldPlaceholder(expression, groups));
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
    <select
      data-secondary
      className={className}
      aria-label={label}
      value=""
      onChange={(event) => insert(event.target.value)}
    >
      <option value="">{label}</option>
      {groups
        .filter(({ fields }) => fields.length > 0)
        .map(({ name, fields }) => (
          <optgroup key={name} label={name}>
            {fields.map(({ expression, example, title }) => (
              <option key={expression} value={expression}>
                {title ?? expression.replace(/^(?:customer|vars|signal\.data)\./, "")}
                {example && ` (${example.length > 30 ? `${example.slice(0, 29)}…` : example})`}
              </option>
            ))}
          </optgroup>
        ))}
    </select>
  );
}
