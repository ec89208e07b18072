// The choice to record every signal, which is offered wherever a workspace is set up.
import { Checkbox } from ".";

interface Props {
  checked: boolean;
  disabled?: boolean;
  set: (checked: boolean) => void;
}

export function RecordingCheckbox({ checked, disabled, set }: Props) {
  return (
    <Checkbox
      label="Record every signal"
      hint="Audiences and reports that you create later can then count them. Otherwise, signals from unknown customers are discarded unless something already uses their type."
      checked={checked}
      disabled={disabled}
      onChange={({ target }) => set(target.checked)}
    />
  );
}
