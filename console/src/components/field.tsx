import { type ComponentProps, type MouseEvent, type ReactNode, useId } from "react";
import style from "./field.module.css";

export interface LabelProps {
  label: string;
  hint?: ReactNode;
  /** A validation error, shown in place of the hint. */
  error?: string;
}

type ControlProps = Pick<ComponentProps<"input">, "id" | "aria-describedby" | "aria-invalid">;

export function LabelledControl({
  label,
  hint,
  error,
  children,
}: LabelProps & { children: (control: ControlProps) => ReactNode }) {
  const id = useId();
  return (
    <div className={style.field}>
      <label className={style.label} htmlFor={id}>
        {label}
      </label>
      {children({
        id,
        "aria-describedby": error || hint ? `${id}-hint` : undefined,
        ...(error && { "aria-invalid": true }),
      })}
      {error ? (
        <span key="error" className={style.error} id={`${id}-hint`} role="alert">
          {error}
        </span>
      ) : (
        hint && (
          <span className={style.hint} id={`${id}-hint`}>
            {hint}
          </span>
        )
      )}
    </div>
  );
}

export const inputClass = (code?: boolean) => `${style.input} ${code ? style.code : ""}`;

/**
 * Browsers report no change when a file is selected again, even if the user has corrected it since. So the input is
 * emptied while the picker is open.
 */
function allowSameFile({ currentTarget: input }: MouseEvent<HTMLInputElement>) {
  const selected = new DataTransfer();
  for (const file of input.files ?? []) selected.items.add(file);
  input.value = "";
  input.addEventListener("cancel", () => (input.files = selected.files), { once: true });
}

export function TextField({
  label,
  hint,
  error,
  code,
  ...others
}: LabelProps & { code?: boolean } & ComponentProps<"input">) {
  return (
    <LabelledControl label={label} hint={hint} error={error}>
      {(control) => (
        <input
          autoComplete="off"
          spellCheck={false}
          onClick={others.type === "file" ? allowSameFile : undefined}
          {...others}
          {...control}
          className={inputClass(code)}
        />
      )}
    </LabelledControl>
  );
}

export function TextArea({
  label,
  hint,
  error,
  code,
  ...others
}: LabelProps & { code?: boolean } & ComponentProps<"textarea">) {
  return (
    <LabelledControl label={label} hint={hint} error={error}>
      {(control) => <textarea spellCheck={false} {...others} {...control} className={inputClass(code)} />}
    </LabelledControl>
  );
}

export function SelectField({ label, hint, error, ...others }: LabelProps & ComponentProps<"select">) {
  return (
    <LabelledControl label={label} hint={hint} error={error}>
      {(control) => <select {...others} {...control} className={inputClass()} />}
    </LabelledControl>
  );
}

/** A search box whose label is its placeholder. */
export function SearchField({ label, value, set }: { label: string; value: string; set: (value: string) => void }) {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      autoComplete="off"
      spellCheck={false}
      className={`${style.input} ${style.search}`}
      value={value}
      onChange={({ target }) => set(target.value)}
    />
  );
}

export function Checkbox({ label, hint, ...others }: { label: ReactNode; hint?: ReactNode } & ComponentProps<"input">) {
  return (
    <label className={style.check}>
      <input type="checkbox" {...others} />
      <span>
        {label}
        {hint && <span className={style.hint}> {hint}</span>}
      </span>
    </label>
  );
}

/** A single choice among a few options, which are all visible. */
export function ChoiceGroup<T extends string>({
  label,
  value,
  options,
  choose,
}: {
  label: string;
  value: T;
  options: readonly (readonly [T, string])[];
  choose: (value: T) => void;
}) {
  return (
    <fieldset className={style.tabs} aria-label={label}>
      {options.map(([option, words]) => (
        <button key={option} type="button" aria-pressed={option === value} onClick={() => choose(option)}>
          {words}
        </button>
      ))}
    </fieldset>
  );
}
