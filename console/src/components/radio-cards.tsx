import { type ReactNode, useId } from "react";
import style from "./radio-cards.module.css";

export interface RadioCard<T> {
  value: T;
  label: ReactNode;
  /** What choosing it does. */
  effect: ReactNode;
}

interface RadioCardsProps<T> {
  legend: string;
  value: T | undefined;
  options: readonly RadioCard<T>[];
  choose: (value: T) => void;
}

/** A single choice among options that each need a sentence. */
export function RadioCards<T extends string | number>({ legend, value, options, choose }: RadioCardsProps<T>) {
  const name = useId();
  return (
    <fieldset className={style.cards}>
      <legend>{legend}</legend>
      {options.map((option) => (
        <label key={option.value}>
          <input type="radio" name={name} checked={option.value === value} onChange={() => choose(option.value)} />
          <span>
            {option.label}
            <small>{option.effect}</small>
          </span>
        </label>
      ))}
    </fieldset>
  );
}
