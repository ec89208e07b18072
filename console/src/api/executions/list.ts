// Lists and counts executions. The server does the filtering and sorting.
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Filter, SortOrder } from "../../routing/filter";
import { parseTimeSpan } from "../../format/spans";
import { call } from "../core/client";
import { toApiError } from "../core/errors";
import {
  type CountExecutionsResponse,
  type Execution,
  type ExecutionFilterSchema,
  ExecutionOrder,
  Executions,
} from "../generated/sojourn/v1/executions_pb";
import { Status, TimerKind } from "../generated/sojourn/v1/types_pb";
import { collectPages } from "../core/pages";
import { type ReadState, useApiQuery } from "../core/read";

export const statusesByKeyword = {
  active: Status.ACTIVE,
  held: Status.HELD,
  completed: Status.COMPLETED,
  exited: Status.EXITED,
  expired: Status.EXPIRED,
  stopped: Status.STOPPED,
} as const;
export type StatusKeyword = keyof typeof statusesByKeyword;

const isStatusKeyword = (word: string): word is StatusKeyword => word in statusesByKeyword;
export const toStatusKeyword = (status: Status): StatusKeyword | "" =>
  (Object.keys(statusesByKeyword) as StatusKeyword[]).find((word) => statusesByKeyword[word] === status) ?? "";

/** The label of a status. The API and URLs say "held" where the console says "paused". */
export const statusLabel = (word: string) => (word === "held" ? "paused" : word);

export const isInProgress = (execution: Execution) =>
  execution.status === Status.ACTIVE || execution.status === Status.HELD;

/** When the stage or the journey runs out of time, whichever is first. */
export function nextDeadline(execution: Execution): bigint | undefined {
  const deadlines = execution.timers.filter(
    ({ kind, visit }) =>
      (kind === TimerKind.STAGE_DEADLINE && visit === execution.visit) || kind === TimerKind.JOURNEY_DEADLINE,
  );
  return deadlines
    .map((timer) => timer.due)
    .reduce<bigint | undefined>((a, b) => (a === undefined || b < a ? b : a), undefined);
}

const parseYesNo = (values: string[] | undefined) => (values?.length === 1 ? values[0] !== "no" : undefined);

const parseTimeRanges = (spans: string[] | undefined, ahead = false) =>
  (spans ?? []).map((span) => parseTimeSpan(span, new Date(), ahead)).filter((range) => range !== undefined);

const joinConditions = (conditions: string[], operator: "&&" | "||") =>
  conditions.length > 1 ? conditions.map((condition) => `(${condition})`).join(` ${operator} `) : conditions[0];

/**
 * Converts a filter to its API form. Relative periods are resolved against the current time, so call it for each
 * request.
 */
export function toApiFilter(filter: Filter): MessageInitShape<typeof ExecutionFilterSchema> {
  const applications = filter.application?.map((name) => `execution.application == ${JSON.stringify(name)}`);
  const conditions = [filter.where, applications].flatMap((any) => joinConditions(any ?? [], "||") ?? []);
  return {
    journeys: filter.journey,
    stages: filter.stage,
    versions: filter.version?.filter((version) => /^\d{1,9}$/.test(version)).map(Number),
    statuses: filter.status?.filter(isStatusKeyword).map((word) => statusesByKeyword[word]),
    outcomes: filter.outcome,
    audiences: filter.audience,
    customers: filter.customer?.flatMap((customer) => {
      const cut = customer.indexOf("=");
      return cut > 0 ? [{ name: customer.slice(0, cut), value: customer.slice(cut + 1) }] : [];
    }),
    incident: parseYesNo(filter.incident),
    overdue: parseYesNo(filter.overdue),
    stalled: parseYesNo(filter.stalled),
    started: parseTimeRanges(filter.started),
    entered: parseTimeRanges(filter.entered),
    ended: parseTimeRanges(filter.ended),
    // The list must match the counts on Home, which use event time.
    ...(filter.ended && { endedByEventTime: true }),
    due: parseTimeRanges(filter.due, true),
    visited: filter.visited,
    moved: filter.moved?.flatMap((move) => {
      const [from, to] = move.split(":");
      return from && to ? [{ from, to }] : [];
    }),
    where: joinConditions(conditions, "&&"),
  };
}

const apiOrders: Record<SortOrder, ExecutionOrder> = {
  started: ExecutionOrder.STARTED,
  entered: ExecutionOrder.ENTERED,
  ended: ExecutionOrder.ENDED,
  due: ExecutionOrder.DUE,
};

export interface ExecutionList {
  executions: Execution[];
  /** There are more than were fetched. */
  more: boolean;
  /** False if there were too many executions for the server to sort. */
  ordered: boolean;
  /** Shards without an owner: their executions are left out. */
  missing: number[];
}

export interface Sorting {
  order: SortOrder;
  newest: boolean;
}

const PAGE_SIZE = 1_000;

/** Fetches the first `most` executions that match the filter. */
export async function listExecutions(
  workspace: string,
  filter: Filter,
  most: number,
  sorting?: Sorting,
  signal?: AbortSignal,
): Promise<ExecutionList> {
  const request = {
    workspace,
    filter: toApiFilter(filter),
    ...(sorting && { order: apiOrders[sorting.order], descending: sorting.newest, partial: true }),
  };
  const missing = new Set<number>();
  try {
    const { items, next } = await collectPages(most, async (pageToken, wanted) => {
      const answer = await call(
        Executions.method.list,
        { ...request, pageSize: Math.min(PAGE_SIZE, wanted), pageToken },
        signal,
      );
      for (const shard of answer.missingShards) missing.add(shard);
      return { items: answer.executions, next: answer.nextPageToken };
    });
    return { executions: items, more: next !== "", ordered: sorting !== undefined, missing: [...missing] };
  } catch (error) {
    if (sorting && toApiError(error).cause === "too_many_to_order")
      return listExecutions(workspace, filter, most, undefined, signal);
    throw error;
  }
}

/** How many executions pass a filter. */
export const useCount = (
  workspace: string,
  filter: Filter,
  { when = true, every = 15_000 }: { when?: boolean; every?: number } = {},
): ReadState<CountExecutionsResponse> =>
  useApiQuery(
    ["count", workspace, JSON.stringify(filter)],
    (signal) => call(Executions.method.count, { workspace, filter: toApiFilter(filter) }, signal),
    { when, every },
  );
