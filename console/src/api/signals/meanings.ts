// What the workspace's signal types mean, such as "an order was placed". Pages use a meaning only to write an ordinary
// journey, goal or card.
import { type BusinessEvent, type ListMeaningsResponse, Meanings } from "../generated/sojourn/v1/meanings_pb";
import { type ReadState, useRead } from "../core/read";

export * from "../generated/sojourn/v1/meanings_pb";

/** The source of the signal types that belong to no application. */
export const OWN_SOURCE = "@own";

export const useMeanings = (workspace: string, every = 30_000): ReadState<ListMeaningsResponse> =>
  useRead(Meanings.method.list, { workspace }, { every });

const NO_EVENTS: BusinessEvent[] = [];

/** Everything that customers are known to do, such as "Places an order in Shopify". Empty while loading. */
export const useBusinessEvents = (workspace: string) => useMeanings(workspace).data?.events ?? NO_EVENTS;

/** The event that counts as revenue. There is none while loading, or while someone has to choose between applications. */
export const usePurchase = (workspace: string) => useMeanings(workspace).data?.purchase;

const KEY_FIELDS = ["order", "invoice", "subscription", "booking", "deal", "ticket"];

/** The expression that identifies the event's order, invoice or other record. A checkout has none. */
export const keyOf = ({ fields }: Pick<BusinessEvent, "fields">) =>
  KEY_FIELDS.map((name) => fields[name]).find((expression) => expression !== undefined);

/** The expression for the event's amount, in the currency's main unit. */
export const amountOf = ({ fields }: Pick<BusinessEvent, "fields">): string | undefined =>
  fields["total"] ?? fields["amount"];
