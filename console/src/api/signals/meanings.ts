// What the workspace's signal types mean, such as "an order was placed". Revenue follows the meanings of purchases.
// Pages use the others only to write an ordinary journey, goal or card.
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { useState } from "react";
import { type ApiError, OperationError } from "../../format/api-error";
import { currentUserName } from "../../format/me";
import { useCan } from "../access/can";
import { callWrite } from "../core/client";
import { toApiError } from "../core/errors";
import { type ReadState, refreshAll, useRead } from "../core/read";
import {
  type BusinessEvent,
  type ListMeaningsResponse,
  Meanings,
  PutMeaningsRequestSchema,
} from "../generated/sojourn/v1/meanings_pb";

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

/** Changes the workspace's own meanings, its choice of purchases or its main currency, and reloads the page's data. */
export async function saveMeanings(workspace: string, change: MessageInitShape<typeof PutMeaningsRequestSchema>) {
  const request = create(PutMeaningsRequestSchema, change);
  const saved = await callWrite(Meanings.method.put, { ...request, workspace, actor: currentUserName() });
  await refreshAll();
  return saved;
}

/**
 * The workspace's purchase, and a select that asks for it if several applications report purchases. The answer is saved for
 * everyone. If the user may not do that, it lasts as long as their form.
 */
export function usePurchaseChoice(workspace: string) {
  const read = useMeanings(workspace);
  const { purchase, purchaseChoices = [], sources = [] } = read.data ?? {};
  const maySave = useCan("signals.define");
  const [picked, setPicked] = useState<string>();
  const [error, setError] = useState<ApiError>();

  const choose = (source: string) => {
    setPicked(source);
    setError(undefined);
    if (!maySave) return;
    saveMeanings(workspace, { purchases: source }).catch((thrown: unknown) => setError(toWriteError(thrown)));
  };

  const current = purchaseChoices.find(({ source }) => source === picked) ?? purchase;
  // A choice that comes from a goal belongs to no application.
  const titleOf = ({ source, sentence }: BusinessEvent) =>
    sources.find(({ name }) => name === source)?.title ?? sentence;
  return {
    purchase: current,
    isLoaded: read.data !== undefined || read.error !== undefined,
    /** Whether the workspace had not chosen when the form opened. */
    isUndecided: purchaseChoices.length > 1 && (purchase === undefined || picked !== undefined),
    select: {
      label: "Count purchases from",
      hint: "Several applications report purchases. Choose one, so that no sale is added twice.",
      value: current?.source,
      options: purchaseChoices.map((choice) => ({ value: choice.source, label: titleOf(choice) })),
      set: choose,
    },
    // Without its meanings, a form would guess the purchase, and might count an order twice.
    error: read.data ? error : read.error,
  };
}

const toWriteError = (thrown: unknown) => (thrown instanceof OperationError ? thrown.apiError : toApiError(thrown));
