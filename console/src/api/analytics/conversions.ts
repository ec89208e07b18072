// The signals behind the figures of a journey's goal.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { queryKeyOf, useApiQuery } from "../core/read";
import { type Conversion, Goals, type ListConversionsRequestSchema } from "../generated/sojourn/v1/goals_pb";
import { waitForReport } from "./long-reports";

export type { Conversion };

const PAGE_SIZE = 25;

type ConversionsRequest = Omit<MessageInitShape<typeof ListConversionsRequestSchema>, "$typeName">;

/** The page that starts at the token `from`. */
export function useConversions(request: ConversionsRequest, from: string) {
  const key = queryKeyOf(Goals.method.listConversions, request);
  const readPage = async (signal: AbortSignal) => {
    const paged = { ...request, pageSize: PAGE_SIZE, pageToken: from };
    const { conversions, nextPageToken } = await waitForReport(Goals.method.listConversions, paged, { signal });
    return { from, next: nextPageToken, items: conversions };
  };
  return useApiQuery([...key, from], readPage, { every: false, keep: key.length });
}
