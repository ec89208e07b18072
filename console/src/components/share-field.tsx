// The percentage of new entries that get a version.
import { TextField } from "./field";
import { bindInput } from "./submit";

/** The share that was typed, or undefined if it is not a whole number from 0 to 100. */
export const parseShare = (typed: string) =>
  /^\d{1,3}$/.test(typed.trim()) && Number(typed) <= 100 ? Number(typed) : undefined;

interface Props {
  value: string;
  set: (value: string) => void;
  /** The version that the other customers get. */
  otherwise: number;
}

export const ShareField = ({ value, set, otherwise }: Props) => (
  <TextField
    label="Share of new entries (%)"
    inputMode="numeric"
    hint={`Any remaining customers enter version ${otherwise}.`}
    error={parseShare(value) === undefined ? "Enter a whole number from 0 to 100." : undefined}
    {...bindInput(value, set)}
  />
);
