// Labelled fields that are bound to a path in the journey and show its problems.
import { type ReactNode, useId, useState } from "react";
import { type Path, textOf, toStringList, valueAt, isWithinPath } from "../../../document";
import { ID_FORMAT_HINT, isId, slugify } from "../../../document/ids";
import { usualOutcomes } from "../../../document/outcomes";
import { humaniseId } from "../../../document/labels";
import { validateSignalType } from "../../../document/signal-type";
import { Checkbox, useDeveloperMode } from "../../../components";
import { Combobox } from "../../../components/combobox";
import { FieldPicker, type TextControl, fieldChoices, groupFields } from "../../../components/field-picker";
import { useForm, useValue } from "./context";
import { Field, type FieldProps, ProblemMessages, RemovableChip, useProblemsAt } from "./field";
import style from "./forms.module.css";
import {
  CommittingInput,
  type CommittingInputProps,
  SIGNAL_PLACEHOLDER,
  Select,
  Suggestions,
  controlClass,
  useRefusalNotice,
} from "./input";
import { type NamedSubject, nameSubjectFields } from "./step/subject-fields";
import { customerLinkGroup, isForColleagues, useAvailableFields, useSignalFields } from "./use-fields";

export { type ControlAttributes, Field, type FieldProps, ProblemMessages, useProblemsAt } from "./field";
export { SignalField, SignalsField } from "./signal-fields";

interface TextProps extends FieldProps, Partial<CommittingInputProps> {
  /** Clearing the field leaves the key in the journey, with a blank value. */
  keep?: boolean;
  beside?: ReactNode;
}

export function TextValueField({ path, label, hint, keep, beside, ...input }: TextProps) {
  const [value, setValue] = useValue(path);
  return (
    <Field path={path} label={label} hint={hint} beside={beside}>
      {(control) => (
        <CommittingInput
          commit={(text, join) => setValue(text === "" && !keep ? undefined : text, join)}
          value={textOf(value)}
          {...input}
          {...control}
        />
      )}
    </Field>
  );
}

/** Only a developer sees a field as Liquid. Others see its name, and it keeps that name while the form is open. */
function useFieldNames(isWritten: boolean) {
  const [sources] = useState(() => new Map<string, string>());
  const isDeveloper = useDeveloperMode();
  return (text: string): NamedSubject =>
    isDeveloper || isWritten ? { shown: text, restore: String } : nameSubjectFields(text, sources);
}

/** A text that can contain {{ … }}, with a menu of the fields to insert. */
export function PersonalisedText({ unformatted, ...props }: TextProps & { unformatted?: boolean }) {
  const id = useId();
  const { value: root, known } = useForm();
  const [customer, ...others] = groupFields(useAvailableFields(props.path), known.values);
  const ofSignals = useSignalFields(props.path).map(({ name, fields: own }) => ({
    name,
    fields: own
      .filter(({ items }) => !items)
      .map((field) => (unformatted ? Object.assign({}, field, { format: "" }) : field)),
  }));
  const links = isForColleagues(root, props.path) ? [customerLinkGroup] : [];
  const groups = [...links, ...(customer ? [customer] : []), ...ofSignals, ...others];
  const target = () => document.querySelector<TextControl>(`[name="${id}"]`);

  const [value, setValue] = useValue(props.path);
  const nameFields = useFieldNames(unformatted === true);
  const text = props.value ?? textOf(value);
  const { shown, restore } = nameFields(text);
  const write = props.commit ?? ((next, join) => setValue(next === "" && !props.keep ? undefined : next, join));
  const show = (placeholder: string) => nameFields(text + placeholder).shown.slice(shown.length);
  return (
    <TextValueField
      {...props}
      name={id}
      value={shown}
      commit={(typed, join) => write(restore(typed), join)}
      beside={<FieldPicker className={style.picker} groups={groups} target={target} show={show} />}
    />
  );
}

export const checkId = (id: string) => (isId(id) ? undefined : ID_FORMAT_HINT);
export const checkCount = (text: string) =>
  /^(?:[1-9]\d{0,5})?$/.test(text) ? undefined : "Enter a whole number, 1 or more.";

export function CountField(props: FieldProps & { placeholder?: string }) {
  const [, setValue] = useValue(props.path);
  return (
    <TextValueField
      {...props}
      inputMode="numeric"
      validate={checkCount}
      commit={(text, join) => setValue(text === "" ? undefined : Number(text), join)}
    />
  );
}

interface DropdownFieldProps extends FieldProps {
  options: readonly (readonly [string, string])[];
  /** The value that applies while the key is absent. */
  fallback?: string;
  choose?: (value: string) => void;
}

/** A drop-down. The empty option removes the key. */
export function DropdownField({ options, fallback = "", choose, ...field }: DropdownFieldProps) {
  const [value, setValue] = useValue(field.path);
  return (
    <Field {...field}>
      {(control) => (
        <Select
          {...control}
          value={textOf(value) || fallback}
          options={options}
          choose={choose ?? ((next) => setValue(next || undefined))}
        />
      )}
    </Field>
  );
}

/** A checkbox. The key is only written while it differs from its default. `on` is its value when ticked, and `toggle` replaces that edit. */
export function CheckboxField({
  path,
  label,
  hint,
  fallback = false,
  on = true,
  toggle,
}: FieldProps & { fallback?: boolean; on?: string | true; toggle?: (isChecked: boolean) => void }) {
  const [value, setValue] = useValue(path);
  return (
    <div className={style.flag} data-path={path.join(".")}>
      <Checkbox
        label={label}
        hint={hint}
        checked={value === undefined ? fallback : value !== false}
        onChange={({ target: { checked } }) =>
          toggle ? toggle(checked) : setValue(checked === fallback ? undefined : checked && on)
        }
      />
      <ProblemMessages problems={useProblemsAt(path, true)} />
    </div>
  );
}

export const useStageOptions = () => useForm().journey.stages.map(({ name, title }) => [name, title] as const);

/** An outcome: a usual one, one that the journey already has, or a new one. */
export function OutcomeField({ path, fallback }: { path: Path; fallback?: string }) {
  const { journey } = useForm();
  const [value, setValue] = useValue(path);
  const [custom, setCustom] = useState(false);
  const used = [...journey.stages.map((s) => s.end), ...journey.exit.map((rule) => rule.outcome)];
  const outcomes = [...new Set([fallback, ...usualOutcomes, ...used])].flatMap((outcome) => outcome || []);
  return (
    <Field
      path={path}
      label="Outcome"
      hint="Converted counts as a success, and Neutral as neither success nor loss. Any other outcome is a drop-off."
    >
      {(control) => (
        <>
          <Select
            {...control}
            value={custom ? "+" : textOf(value) || (fallback ?? "")}
            options={[...outcomes.map((outcome) => [outcome, humaniseId(outcome)] as const), ["+", "Custom…"]]}
            choose={(next) => {
              setCustom(next === "+");
              if (next !== "+") setValue(next);
            }}
          />
          {custom && (
            <CommittingInput
              whole
              aria-label="Custom outcome"
              placeholder="Name"
              value=""
              validate={(name) => (/[a-z]/i.test(name) ? undefined : "Use at least one letter from A to Z.")}
              commit={(name) => {
                setValue(slugify(name, "outcome"));
                setCustom(false);
              }}
            />
          )}
        </>
      )}
    </Field>
  );
}

interface ChipsFieldProps extends FieldProps {
  suggestions?: readonly string[];
  placeholder?: string;
  validate?: (value: string) => string | undefined;
  /** `one`: a single value is written without brackets. */
  one?: boolean;
  /** Removing the last value leaves an empty list instead of removing the key. */
  keep?: boolean;
}

/** A list of short values. Whatever is typed becomes exactly one value. */
export function ChipsField({ suggestions = [], placeholder, validate, one, keep, ...field }: ChipsFieldProps) {
  const [value, setValue] = useValue(field.path);
  const [draft, setDraft] = useState("");
  const [error, setError] = useState<string>();
  useRefusalNotice(() => error);
  const values = toStringList(value);
  const write = (next: string[]) =>
    setValue(next.length === 0 && !keep ? undefined : one && next.length === 1 ? next[0] : next);
  const add = () => {
    const typed = draft.trim();
    const refusal = typed === "" ? undefined : validate?.(typed);
    setError(refusal);
    if (refusal !== undefined) return;
    if (typed !== "" && !values.includes(typed)) write([...values, typed]);
    setDraft("");
  };
  return (
    <Field {...field}>
      {(control) => (
        <>
          <div className={`${controlClass} ${style.chips}`}>
            {values.map((text, index) => (
              <RemovableChip
                isCode
                key={`${index} ${text}`}
                text={text}
                remove={() => write(values.filter((_, other) => other !== index))}
              />
            ))}
            <input
              {...control}
              {...(error !== undefined && { "aria-invalid": true, "aria-describedby": `${control.id}-error` })}
              list={`${control.id}-list`}
              value={draft}
              autoComplete="off"
              spellCheck={false}
              placeholder={values.length > 0 ? "Add another" : placeholder}
              onChange={({ target }) => {
                setDraft(target.value);
                setError(undefined);
              }}
              onBlur={add}
              onKeyDown={(event) => {
                if (event.key !== "Enter" && event.key !== ",") return;
                event.preventDefault();
                add();
              }}
            />
            <Suggestions id={`${control.id}-list`} values={suggestions.filter((text) => !values.includes(text))} />
          </div>
          {error !== undefined && (
            <p id={`${control.id}-error`} className={style.message} role="alert">
              {error}
            </p>
          )}
        </>
      )}
    </Field>
  );
}

export { SIGNAL_PLACEHOLDER, validateSignalType };

interface ExpressionFieldProps extends FieldProps {
  placeholder?: string;
  /** Clearing the field leaves the key in the journey, with a blank value. */
  keep?: boolean;
  beside?: ReactNode;
  isDate?: boolean;
  /** Overrides the default handler, which writes the expression to `path`. */
  commit?: (expression: string) => void;
}

/** An expression that yields a value, usually just a field. */
export function ExpressionField({ isDate, keep, commit, placeholder, ...field }: ExpressionFieldProps) {
  const [value, setValue] = useValue(field.path);
  const ofSignals = useSignalFields(field.path).map(({ name, fields }) => ({
    name,
    fields: fields.filter(({ type, isList }) => !isList && (!isDate || (type ?? "date") === "date")),
  }));
  const others = groupFields(useAvailableFields(field.path), useForm().known.values);
  return (
    <Field {...field}>
      {(control) => (
        <Combobox
          {...control}
          className={controlClass}
          placeholder={placeholder ?? "Search for a field"}
          value={textOf(value)}
          choices={fieldChoices([...ofSignals, ...others])}
          toValue={String}
          choose={commit ?? ((text) => setValue(text === "" && !keep ? undefined : text))}
        />
      )}
    </Field>
  );
}

/** A date, with a calendar. A value that also has a time is edited as text. */
export function DateField(props: FieldProps & { keep?: boolean }) {
  const [value] = useValue(props.path);
  return <TextValueField {...props} type={/^(?:\d{4,6}-\d\d-\d\d)?$/.test(textOf(value)) ? "date" : "text"} />;
}

const timeZones = ["UTC", ...Intl.supportedValuesOf("timeZone").filter((zone) => zone !== "UTC")];

/** With `fields`, the zone can also be read from one of those. */
export const ZoneField = ({
  fields = [],
  ...props
}: FieldProps & { placeholder: string; fields?: readonly string[] }) => (
  <TextValueField {...props} whole suggestions={[...fields, ...timeZones]} />
);

interface AdvancedFieldsProps {
  path: Path;
  keys: readonly string[];
  /** A value is no reason to expand the fields. */
  startsFolded?: boolean;
  children: ReactNode;
}

/** Rarely needed fields. They are expanded while one of the keys has a problem, or had a value when the form opened. */
export function AdvancedFields({ path, keys, startsFolded, children }: AdvancedFieldsProps) {
  const { value, problems } = useForm();
  const [open, setOpen] = useState(!startsFolded && keys.some((key) => valueAt(value, [...path, key]) !== undefined));
  const hasProblems = keys.some((key) => problems.some((problem) => isWithinPath(problem.path, [...path, key])));
  return (
    <details className={style.more} open={open || hasProblems} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>More options</summary>
      <div className={style.fields}>{children}</div>
    </details>
  );
}
