// Chooses a product by name. It suggests those that have been ordered, the most popular first.
import { type Card, CardHeadingKind, useCards } from "../api/analytics/dashboards";
import { PURCHASE_ACTIVITY, purchaseRuleOf } from "../api/analytics/purchase";
import { usePurchase } from "../api/signals/meanings";
import { Combobox, type ComboboxProps } from "../components/combobox";
import { controlClass } from "../components/conditions/controls";
import style from "../components/conditions/rows.module.css";
import { useCan, useRoute } from "../routing";

/** A card combines the rest as "Others". */
const MAX_PRODUCTS = 200;

/** Undefined until they are known. */
function useProductNames(workspace: string): string[] | undefined {
  const purchase = usePurchase(workspace);
  const items = purchase?.fields["items"];
  const card: Card = {
    title: "Products",
    type: "bar",
    metric: "events",
    purchase: purchase && purchaseRuleOf(purchase),
    activities: [PURCHASE_ACTIVITY],
    items,
    by: "item.name",
  };
  const when = useCan("reports.read") && items !== undefined;
  const result = useCards({ workspace, cards: [card], period: "365d" }, { every: false, when }).data?.result.cards[0];
  if (!result || result.error) return undefined;

  return result.rows.flatMap(({ heading }) => (heading?.kind === CardHeadingKind.VALUE ? heading.label : []));
}

export default function ProductInput({ value, ...input }: Omit<ComboboxProps, "choices">) {
  const ordered = useProductNames(useRoute().workspace);
  const names = [...new Set([...(ordered ?? []), value])].filter(Boolean);
  const isOrdered = ordered?.some((name) => name.toLowerCase() === value.toLowerCase());
  const isUnknown = value !== "" && ordered !== undefined && ordered.length < MAX_PRODUCTS - 1 && !isOrdered;
  return (
    <>
      <Combobox
        className={`${controlClass} ${style.verb}`}
        aria-label={input.id ? undefined : "Product"}
        placeholder="Choose a product"
        {...input}
        value={value}
        choices={names.map((name) => ({ value: name, title: name }))}
        toValue={String}
      />
      {isUnknown && (
        <p className={style.note} role="status">
          Nobody has ordered a product with this name in the last year.
        </p>
      )}
    </>
  );
}
