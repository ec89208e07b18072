// Inputs for forms that edit a document. A text input commits after a pause in typing, and all edits between focus and
// blur form one undo step.
import { type ComponentProps, type KeyboardEvent, useEffect, useEffectEvent, useId, useRef, useState } from "react";
import { type DurationUnit, parseDuration, durationUnits } from "../../document/duration";
import { announce } from "../announce";
import { MORE_OPTION, useExpandableOptions } from "../short-list";
import style from "./controls.module.css";

export const controlClass = style.control;
export const SIGNAL_PLACEHOLDER = "Search, or enter a name";

export interface CommittingInputProps extends Omit<ComponentProps<"input">, "value" | "onChange" | "ref"> {
  value: string;
  /** `join` is true if the edit continues what was typed a moment ago. */
  commit: (value: string, join: boolean) => void;
  /** Returns why a value is refused. A refused value stays in the input and is not committed. */
  validate?: (value: string) => string | undefined;
  /** Commit only on blur or Enter, for values that make no sense half typed. */
  whole?: boolean;
  code?: boolean;
  /** Makes it a text area. */
  rows?: number;
  suggestions?: readonly string[];
}

const COMMIT_DELAY_MS = 400;

/** Says so if a refused value disappears with its form, for example when another step is selected. */
export function useRefusalNotice(findRefusal: () => string | undefined) {
  const report = useEffectEvent(() => {
    const refusal = findRefusal();
    if (refusal !== undefined) announce(`Your last change was not saved. ${refusal}`);
  });
  useEffect(() => () => report(), []);
}

export function CommittingInput({
  value,
  commit,
  validate,
  whole,
  code,
  rows,
  suggestions,
  className,
  ...others
}: CommittingInputProps) {
  const id = useId();
  const [draft, setDraft] = useState<string>();
  const [error, setError] = useState<string>();
  const started = useRef(false);
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);

  const save = (typed: string): string | undefined => {
    clearTimeout(timer.current);
    const text = typed.trim();
    if (text === value) return undefined;
    const refusal = validate?.(text);
    if (refusal !== undefined) return refusal;
    commit(text, started.current);
    started.current = true;
    return undefined;
  };
  const latestSave = useRef(save);
  useEffect(() => {
    latestSave.current = save;
  });
  useEffect(() => () => clearTimeout(timer.current), []);
  useRefusalNotice(() => (draft === undefined || draft.trim() === value ? undefined : validate?.(draft.trim())));

  const finish = (refusal?: string) => {
    clearTimeout(timer.current);
    started.current = false;
    setError(refusal);
    if (refusal === undefined) setDraft(undefined);
  };
  const commitDraft = () => finish(draft === undefined ? undefined : save(draft));
  const props = {
    autoComplete: "off",
    spellCheck: false,
    ...others,
    ...(error !== undefined && { "aria-invalid": true, "aria-describedby": `${id}-error` }),
    className: [style.control, code && style.code, className].filter(Boolean).join(" "),
    value: draft ?? value,
    onChange: ({ target }: { target: { value: string } }) => {
      const typed = target.value;
      setDraft(typed);
      setError(undefined);
      clearTimeout(timer.current);
      if (!whole) timer.current = setTimeout(() => latestSave.current(typed), COMMIT_DELAY_MS);
    },
    onBlur: commitDraft,
    onKeyDown: (event: KeyboardEvent) => {
      const undo = (event.ctrlKey || event.metaKey) && event.key.toLowerCase() === "z";
      if (event.key === "Enter" && rows === undefined) commitDraft();
      else if (event.key === "Escape" || undo) {
        // Undoing what was never committed must not also undo the previous edit.
        if (undo && draft !== undefined && !started.current) event.stopPropagation();
        finish();
      }
    },
  };
  return (
    <>
      {rows === undefined ? (
        <input {...props} list={suggestions && `${id}-list`} />
      ) : (
        <textarea {...(props as ComponentProps<"textarea">)} rows={rows} />
      )}
      {suggestions && <Suggestions id={`${id}-list`} values={suggestions} />}
      {error !== undefined && (
        <p id={`${id}-error`} className={style.message} role="alert">
          {error}
        </p>
      )}
    </>
  );
}

export const Suggestions = ({ id, values }: { id: string; values: readonly string[] }) => (
  <datalist id={id}>
    {values.map((value) => (
      <option key={value} value={value} />
    ))}
  </datalist>
);

interface SelectProps extends Omit<ComponentProps<"select">, "value" | "onChange"> {
  value: string;
  /** Labels by value, in order. */
  options: readonly (readonly [string, string])[];
  /** The values that are listed only after "More…" is chosen. */
  rare?: readonly string[];
  choose: (value: string) => void;
}

/** A value that is not among the options is shown as it is written, so it is never replaced unnoticed. */
export function Select({ value, options, rare, choose, className = style.control, ...others }: SelectProps) {
  const all = options.map(([option, label]) => ({ value: option, label, isRare: rare?.includes(option) }));
  const { listed, hasMore, expand } = useExpandableOptions(all, value);
  return (
    <select
      {...others}
      className={className}
      value={value}
      onChange={({ target }) => (target.value === MORE_OPTION.value ? expand(target) : choose(target.value))}
    >
      {!options.some(([option]) => option === value) && <option value={value}>{value || "Choose…"}</option>}
      {(hasMore ? [...listed, MORE_OPTION] : listed).map((option) => (
        <option key={option.value} value={option.value}>
          {option.label}
        </option>
      ))}
    </select>
  );
}

const unitOptions = Object.entries(durationUnits).map(([unit, { name }]) => [unit, `${name}s`] as const);

interface DurationInputProps {
  control: Pick<CommittingInputProps, "id" | "placeholder" | "aria-label" | "aria-describedby" | "aria-invalid">;
  label: string;
  /** `3d`, or blank. */
  text: string;
  commit: (text: string, join?: boolean) => void;
  initialUnit?: DurationUnit;
}

export function DurationInput({ control, label, text, commit, initialUnit = "d" }: DurationInputProps) {
  // A blank duration has no unit in the document.
  const [blankUnit, setBlankUnit] = useState<string>(initialUnit);
  const duration = parseDuration(text);
  if (!duration && text !== "") return <CommittingInput {...control} code whole value={text} commit={commit} />;
  const unit = duration?.unit ?? blankUnit;
  return (
    <>
      <CommittingInput
        {...control}
        className={style.number}
        inputMode="numeric"
        value={duration ? String(duration.count) : ""}
        validate={(count) =>
          /^\d{0,9}$/.test(count) ? undefined : "Enter a whole number, and choose the unit beside it."
        }
        commit={(count, join) => {
          setBlankUnit(unit);
          commit(count === "" ? "" : `${Number(count)}${unit}`, join);
        }}
      />
      <Select
        aria-label={`${label}: unit`}
        value={unit}
        options={unitOptions}
        choose={(next) => {
          setBlankUnit(next);
          if (duration) commit(`${duration.count}${next}`);
        }}
      />
    </>
  );
}
