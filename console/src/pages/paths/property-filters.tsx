// Path Finder's conditions on properties, which are those of a card.
import { type PropertyConditions, parsePropertyConditions } from "../../routing/conditions";
import { routeToCard } from "./analytics/places";
import { undeclaredProperties, useProperties } from "./analytics/properties";
import { AddPropertyCondition, WhereRows } from "./analytics/where-fields";
import type { ViewProps } from "./view";

/** `part` is the menu that adds a condition, or the conditions themselves. */
export default function PropertyFilters({
  place,
  change,
  part,
}: Pick<ViewProps, "place" | "change"> & { part: "menu" | "rows" }) {
  const { workspace } = place;
  const card = routeToCard("Values", { ...place, view: undefined });
  const where = {
    known: { workspace, properties: undeclaredProperties(useProperties(workspace, [card])) },
    value: parsePropertyConditions(place),
    set: (next?: PropertyConditions) => change({ where: next && JSON.stringify(next) }),
  };
  return part === "menu" ? <AddPropertyCondition inToolbar {...where} /> : <WhereRows card={card} {...where} />;
}
