// A menu that inserts a value such as {{ customer.name }} at the cursor.

export type TextControl = HTMLInputElement | HTMLTextAreaElement;

export interface FieldGroup {
  name: string;
  fields: readonly { expression: string; example?: string }[];
}

/** Replaces a range as typing would, so that the control reports the change and Ctrl Z undoes it. */
export function typeInto(control: TextControl, from: number, to: number, text: string) {
  control.focus();
  control.setSelectionRange(from, to);
  if (document.execCommand("insertText", false, text)) return;
  control.setRangeText(text, from, to, "end");
  control.dispatchEvent(new Event("input", { bubbles: true }));
}

/** Attributes get a default, because a message fails for every customer who lacks one of its values. */
export function fieldPlaceholder(expression: string): string {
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
    typeInto(control, from, control.selectionEnd ?? from, gap + fieldPlaceholder(expression));
  };
  return <FieldSelect groups={groups} className={className} insert={insert} />;
}

/** The menu alone, for editors that are not text controls. */
export function FieldSelect({
  groups,
  className,
  insert,
}: Pick<FieldPickerProps, "groups" | "className"> & { insert: (expression: string) => void }) {
  return (
    <select
      data-secondary
      className={className}
      aria-label="Insert field"
      value=""
      onChange={(event) => insert(event.target.value)}
    >
      <option value="">Insert field</option>
      {groups
        .filter(({ fields }) => fields.length > 0)
        .map(({ name, fields }) => (
          <optgroup key={name} label={name}>
            {fields.map(({ expression, example }) => (
              <option key={expression} value={expression}>
                {expression.replace(/^(?:customer|vars|signal\.data)\./, "")}
                {example && ` (${example.length > 30 ? `${example.slice(0, 29)}…` : example})`}
              </option>
            ))}
          </optgroup>
        ))}
    </select>
  );
}
