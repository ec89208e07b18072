// The transactional emails that applications have sent with one call.
import { call } from "../core/client";
import { useApiQuery, useRead } from "../core/read";
import { type MessageTemplateCounts, Messages } from "../generated/sojourn/v1/messages_pb";
import { type MessageRecord, MessageStatus, statusTitle } from "./messages";

export type { MessageTemplateCounts };

const PAGE_SIZE = 25;
/** A filter reads one history for each email, so a page with few matches stops after this many requests. */
const MAX_REQUESTS_PER_PAGE = 8;

export const useMessageTemplates = (workspace: string, every: number) =>
  useRead(Messages.method.listTemplates, { workspace }, { every });

/** The page that starts at the token `from`. A filtered page can be short or empty without being the last. */
export function useTransactionalMessages(
  query: { workspace: string; template?: string; only: MessageStatus },
  from: string,
) {
  const isFiltered = query.only !== MessageStatus.UNSPECIFIED;
  return useApiQuery(
    ["transactional messages", JSON.stringify(query), from],
    async (signal) => {
      const items: MessageRecord[] = [];
      let next = from;
      for (let requests = 0; requests < MAX_REQUESTS_PER_PAGE; requests++) {
        const request = { ...query, pageToken: next, pageSize: isFiltered ? 0 : PAGE_SIZE };
        const page = await call(Messages.method.list, request, signal);
        items.push(...page.messages);
        next = page.nextPageToken;
        if (next === "" || items.length >= PAGE_SIZE) break;
      }
      return { from, next, items: items.map((one) => Object.assign(one, { result: statusTitle(one.status) })) };
    },
    { every: !isFiltered && 5_000, keep: 2 },
  );
}
