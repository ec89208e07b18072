// Form fields that every kind of hook has.
import { TextField } from "../../components";
import { bindInput } from "../../components/submit";

/** Splits a comma-separated list. */
export const splitCommaList = (text: string) =>
  text
    .split(",")
    .map((one) => one.trim())
    .filter((one) => one !== "");

export const unmetNameRequirements = (name: string, taken: readonly string[]) =>
  name.trim() === "" ? ["a name"] : taken.includes(name.trim()) ? ["an unused name"] : [];

interface NameFieldProps {
  name: string;
  set: (name: string) => void;
  taken: readonly string[];
}

export const NameField = ({ name, set, taken }: NameFieldProps) => (
  <TextField
    label="Name"
    hint="Lowercase letters, digits, underscores"
    error={taken.includes(name.trim()) ? "A webhook, form or write key with this name already exists." : undefined}
    data-first
    {...bindInput(name, set)}
  />
);
