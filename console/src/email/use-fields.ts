// The fields that a template can show: the customer's, and those of the journeys that can send it.
import { createContext, use } from "react";
import type { FieldGroup } from "../components/field-picker";
import { hasPurchaseValues } from "../api/access/session";
import { useCatalogue } from "../api/signals/catalogue";
import { customerFields } from "../api/customers/customer-fields";
import { purchaseValues } from "../document/purchases";
import { useJourneys } from "./use-journeys";

const purchaseFormats = { number: undefined, amount: "money", date: 'date: "long"' };

const orderFields: FieldGroup = {
  name: "Orders",
  fields: Object.entries(purchaseValues).map(([name, { title, kind }]) => ({
    expression: `purchases.${name}`,
    title,
    format: purchaseFormats[kind],
    isList: false,
  })),
};

/** The fields of the journey whose email is being edited. Elsewhere, the variables of every live journey are offered. */
export const JourneyFieldsContext = createContext<readonly FieldGroup[] | undefined>(undefined);

export function usePersonalisationFields(workspace: string): FieldGroup[] {
  const catalogue = useCatalogue(workspace, 60_000).data;
  const own = use(JourneyFieldsContext);
  const live = useJourneys(workspace).map(({ title, fields }) => ({ name: `Variables of ${title}`, fields }));
  return [
    { name: "Customer", fields: customerFields(catalogue) },
    ...(own ?? live),
    ...(hasPurchaseValues() ? [orderFields] : []),
    { name: "Repeats and reminders", fields: [{ expression: "round" }] },
  ];
}
