// Revenue, from the sums that the server keeps, and the orders behind each amount.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { useState } from "react";
import type { Money } from "../../format/money";
import { call } from "../core/client";
import { queryKeyOf, useApiQuery } from "../core/read";
import {
  type CurrencyResults,
  type GetResultsRequestSchema,
  type GetResultsResponse,
  type ListOrdersRequestSchema,
  type Order,
  OrderPart,
  Results,
  type ResultsPeriod,
} from "../generated/sojourn/v1/results_pb";
import { waitForReport } from "./long-reports";

export type { CurrencyResults, GetResultsResponse, Order, ResultsPeriod };

const REFRESH_MS = 10_000;
const REFRESH_WHILE_COUNTING_MS = 2_000;

type ResultsRequest = Omit<MessageInitShape<typeof GetResultsRequestSchema>, "$typeName">;
type OrdersRequest = Omit<MessageInitShape<typeof ListOrdersRequestSchema>, "$typeName">;

const orderParts = {
  total: OrderPart.UNSPECIFIED,
  credited: OrderPart.CREDITED,
  uncredited: OrderPart.UNCREDITED,
  engaged: OrderPart.ENGAGED,
  recovered: OrderPart.RECOVERED,
  sentOnly: OrderPart.SENT_ONLY,
};

export type RevenuePart = keyof typeof orderParts;

/** The parts that add up to the credited revenue. */
export const creditedParts = [
  { part: "engaged", title: "After a click or open", words: "after a click or open" },
  { part: "recovered", title: "Recovered", words: "recovered" },
  { part: "sentOnly", title: "After sending only", words: "after sending only" },
] as const;

/** Which orders an amount counts. */
export type OrderSelection = Pick<
  OrdersRequest,
  "customer" | "journey" | "broadcast" | "version" | "email" | "currency" | "period"
> & { part?: RevenuePart };

export interface Amount extends Money {
  orders: bigint;
}

/** One part of the revenue, in each currency in which it has orders. */
export const amountsOf = (revenue: readonly CurrencyResults[] | undefined, part: RevenuePart): Amount[] =>
  (revenue ?? []).flatMap((results) => {
    const { amount = 0, orders = 0n } = results[part] ?? {};
    return orders > 0n ? [{ currency: results.currency, amount, orders }] : [];
  });

/** The orders of one part whose total is unknown, so that they add nothing. */
export const countWithoutAmount = (revenue: readonly CurrencyResults[] | undefined, part: RevenuePart) =>
  (revenue ?? []).reduce((sum, results) => sum + (results[part]?.withoutAmount ?? 0n), 0n);

export const countOrders = (amounts: readonly Amount[]) => amounts.reduce((sum, { orders }) => sum + orders, 0n);

/** Undefined for all time. */
export const spanOf = ({ from, to }: ResultsPeriod) =>
  from === undefined || to === undefined ? undefined : { from, to };

/** Whether the response has revenue to show. Otherwise it is still being counted, or nothing counts as a purchase. */
export const hasRevenue = (results: GetResultsResponse | undefined): results is GetResultsResponse =>
  results !== undefined && results.countsPurchases && !results.progress;

/** A period that starts before the kept sums is no base for a comparison. */
export const ifComplete = ({ completeSince }: GetResultsResponse, period: ResultsPeriod | undefined) =>
  period?.from !== undefined && period.from >= completeSince ? period : undefined;

/** The ends of `periods` move with the clock, so only their starts are in the query's key. */
export function useResults(request: ResultsRequest, when = true) {
  const [isCounting, setCounting] = useState(false);
  const starts = request.periods?.map(({ from }) => ({ from }));
  const read = useApiQuery(
    queryKeyOf(Results.method.get, { ...request, periods: starts }),
    (signal) => call(Results.method.get, request, signal),
    { when, every: isCounting ? REFRESH_WHILE_COUNTING_MS : REFRESH_MS },
  );
  if (isCounting !== (read.data?.progress?.awaitsUpgrade === false)) setCounting(!isCounting);
  return read;
}

/** The subscribers now, and those who were gained and lost in each period. It waits until there are periods. */
export function useSubscribers(workspace: string, periods: { from: bigint; to: bigint }[]) {
  const [isCounting, setCounting] = useState(false);
  const read = useApiQuery(
    ["subscribers", workspace, periods.map(({ from }) => from).join(" ")],
    (signal) => call(Results.method.getSubscribers, { workspace, periods }, signal),
    { when: periods.length > 0, every: isCounting ? REFRESH_WHILE_COUNTING_MS : REFRESH_MS },
  );
  if (isCounting !== (read.data?.progress?.awaitsUpgrade === false)) setCounting(!isCounting);
  return read;
}

/** The page that starts at the token `from`. */
export function useOrders(
  workspace: string,
  { part = "total", ...selection }: OrderSelection,
  { from, pageSize, every }: { from: string; pageSize: number; every: number | false },
) {
  const request = { ...selection, workspace, part: orderParts[part], pageSize };
  const key = queryKeyOf(Results.method.listOrders, request);
  const readPage = async (signal: AbortSignal) => {
    const page = await waitForReport(Results.method.listOrders, { ...request, pageToken: from }, { signal });
    return { ...page, from };
  };
  return useApiQuery([...key, from], readPage, { every, keep: key.length });
}
