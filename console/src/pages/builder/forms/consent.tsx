// A journey's own requirement of consent.
import { CheckboxField } from "./fields";

export function RequireConsentField() {
  return (
    <CheckboxField
      path={["require_consent"]}
      label="Send only to subscribers"
      hint="People who were never asked still enter, but get only its transactional messages."
    />
  );
}
