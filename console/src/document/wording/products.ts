/** The names of an event's items, as a field of their own, so that a condition can ask for one product. */
import type { MeaningField, Meanings } from "./vocabulary";

export const productsField: MeaningField = { name: "products", title: "Products", kind: "names", key: false };

/** Gives the field to every meaning and event that has items. */
export function withProducts<T extends Meanings>(meanings: T): T {
  const kinds = meanings.kinds.map((kind) =>
    kind.fields.some(({ name }) => name === "items") ? { ...kind, fields: [...kind.fields, productsField] } : kind,
  );
  const events = meanings.events.map((event) => {
    const items = event.fields["items"];
    if (items === undefined) return event;
    return { ...event, fields: { ...event.fields, [productsField.name]: `(${items}).map(item, item.name)` } };
  });
  return { ...meanings, kinds, events };
}
