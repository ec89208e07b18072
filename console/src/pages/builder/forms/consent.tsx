// A journey's own requirement of consent.
import { CONSENT_RULES_FEATURE_LEVEL } from "../../../document/feature-levels";
import { useForm, useValue } from "./context";
import { CheckboxField } from "./fields";

export function RequireConsentField() {
  const { featureLevel } = useForm().known;
  const [required] = useValue(["require_consent"]);
  if (required === undefined && featureLevel < CONSENT_RULES_FEATURE_LEVEL) return null;
  return (
    <CheckboxField
      path={["require_consent"]}
      label="Send only to subscribers"
      hint="People who were never asked still enter, but get only its transactional messages."
    />
  );
}
