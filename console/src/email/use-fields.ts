// The fields that a template can show: the customer's, and the variables of each journey.
import type { FieldGroup } from "../components/field-picker";
import { useCatalogue } from "../api/signals/catalogue";
import { customerFields } from "../api/customers/customer-fields";
import { useJourneys } from "./use-journeys";

export function useFields(workspace: string): FieldGroup[] {
  const catalogue = useCatalogue(workspace, 60_000).data;
  const variables = useJourneys(workspace).map((journey) => ({
    name: `Variables of ${journey.title}`,
    fields: journey.variables.map((name) => ({ expression: `vars.${name}` })),
  }));
  return [
    { name: "Customer", fields: customerFields(catalogue) },
    ...variables,
    { name: "Repeats and reminders", fields: [{ expression: "round" }] },
  ];
}
