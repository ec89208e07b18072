// The picker for signals and fields, with a label like any other field of a page or dialog.
import { Combobox, type ComboboxProps } from "./combobox";
import { type LabelProps, LabelledControl, inputClass } from "./field";

export function ComboboxField({ label, hint, error, ...others }: LabelProps & ComboboxProps) {
  return (
    <LabelledControl label={label} hint={hint} error={error}>
      {(control) => <Combobox {...others} {...control} className={inputClass()} />}
    </LabelledControl>
  );
}
