// The choice of why an address is suppressed.
import { SelectField } from "../components";
import { SuppressionReason, suppressionReasons } from "../api/messaging/suppressions";

export function ReasonField({
  label,
  value,
  set,
}: {
  label: string;
  value: SuppressionReason;
  set: (reason: SuppressionReason) => void;
}) {
  return (
    <SelectField
      label={label}
      value={value}
      hint={
        value === SuppressionReason.UNSUBSCRIBED
          ? "An email address opts its customer out of every channel. Required messages, such as receipts, are still sent."
          : "Blocks every message to the address, including required ones."
      }
      onChange={({ target }) => set(Number(target.value))}
    >
      {suppressionReasons.map(({ reason, label: name }) => (
        <option key={reason} value={reason}>
          {name}
        </option>
      ))}
    </SelectField>
  );
}
