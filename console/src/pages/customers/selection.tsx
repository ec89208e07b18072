// Selecting customers in the list, and tagging them. The selection lasts across pages and searches.
import { useState } from "react";
import type { CustomerSummary } from "../../api";
import { changeCustomerTags, useTagSuggestions } from "../../api/customers/tags";
import { Button, Checkbox, type Column, MutedText } from "../../components";
import { ChangeTagsDialog, type TagOperation } from "../../components/tags";
import { formatList, formatNumber, pluralise } from "../../format/numbers";
import { customerKey } from "./columns";
import style from "./customers.module.css";

const MAX_CUSTOMERS_NAMED = 5;

export function useCustomerSelection() {
  const [selected, setSelected] = useState<ReadonlyMap<string, CustomerSummary>>(new Map());
  return {
    customers: [...selected.values()],
    has: (customer: CustomerSummary) => selected.has(customerKey(customer)),
    clear: () => setSelected(new Map()),
    set: (customers: readonly CustomerSummary[], isSelected: boolean) => {
      const next = new Map(selected);
      for (const customer of customers) {
        if (isSelected) next.set(customerKey(customer), customer);
        else next.delete(customerKey(customer));
      }
      setSelected(next);
    },
  };
}

type CustomerSelection = ReturnType<typeof useCustomerSelection>;

export const selectionColumn = (selection: CustomerSelection): Column<CustomerSummary> => ({
  key: "selected",
  title: "Selected",
  silent: true,
  render: (customer) => (
    <input
      type="checkbox"
      aria-label={`Select ${customer.identifiers[0]?.value}`}
      checked={selection.has(customer)}
      onChange={({ target }) => selection.set([customer], target.checked)}
    />
  ),
});

interface SelectionBarProps {
  workspace: string;
  selection: CustomerSelection;
  /** The customers on the current page. */
  shown: readonly CustomerSummary[];
}

export function SelectionBar({ workspace, selection, shown }: SelectionBarProps) {
  const [operation, setOperation] = useState<TagOperation>();
  const suggestions = useTagSuggestions(workspace, operation === "add");
  const keys = selection.customers.flatMap(({ identifiers }) => identifiers.slice(0, 1));
  const names = keys.slice(0, MAX_CUSTOMERS_NAMED).map(({ value }) => value);
  const unnamed = keys.length - names.length;
  return (
    <div className={style.selection}>
      <Checkbox
        label="Select this page"
        checked={shown.length > 0 && shown.every(selection.has)}
        onChange={({ target }) => selection.set(shown, target.checked)}
      />
      {keys.length > 0 && (
        <>
          <b role="status">{formatNumber(keys.length)} selected</b>
          <Button small onClick={() => setOperation("add")}>
            Add tag…
          </Button>
          <Button small onClick={() => setOperation("remove")}>
            Remove tag…
          </Button>
          <Button small look="quiet" onClick={selection.clear}>
            Clear selection
          </Button>
        </>
      )}
      {operation && (
        <ChangeTagsDialog
          operation={operation}
          whose={pluralise(keys.length, "customer")}
          suggestions={operation === "add" ? suggestions : selection.customers.flatMap(({ tags }) => tags)}
          apply={(change) => changeCustomerTags(workspace, keys, change).then(selection.clear)}
          close={() => setOperation(undefined)}
        >
          <MutedText>{formatList(unnamed > 0 ? [...names, pluralise(unnamed, "other")] : names)}</MutedText>
        </ChangeTagsDialog>
      )}
    </div>
  );
}
