// Lists the customers for whom one message of a journey had a given result.
import { type Execution, Executions, call, useApiQuery } from "../api";
import { toApiFilter } from "../api/executions/list";
import { type MessageRecord, MessageStatus, listMessages, statusTitle } from "../api/messaging/messages";
import { type Column, ReadResult, usePager } from "../components";
import { PeopleDialog } from "../components/people-dialog";
import { MessageTable } from "../components/message-table";
import { parsePlace } from "../document/place";
import { membersJourneyOf } from "../format/states";
import { Link, useRoute } from "../routing";
import type { JourneyResults, MessageCounts, MessageResult } from "./results";

const MIN_ROWS_PER_PAGE = 25;
/** Message records are read by customer, for this many executions at a time. */
const EXECUTIONS_PER_BATCH = 12;
const MAX_MESSAGES_PER_CUSTOMER = 10_000;

const statuses: Record<MessageResult, MessageStatus> = {
  sent: MessageStatus.SENT,
  clicked: MessageStatus.CLICKED,
  skipped: MessageStatus.SKIPPED,
  failed: MessageStatus.FAILED,
};

interface RecipientsProps {
  results: JourneyResults;
  counts: MessageCounts;
  result: MessageResult;
  isToMembers: boolean;
  title: string;
  close: () => void;
}

/** Like reports, this recognises an email of an earlier version by its template, and else by its place. */
function isCountedIn(counts: MessageCounts, all: readonly MessageCounts[], message: MessageRecord): boolean {
  if (parsePlace(message.place).stage !== counts.stage) return false;

  const alike = all.filter(({ stage, label }) => stage === counts.stage && label === message.template);
  const row = alike.find(({ place }) => place === message.place) ?? alike[0];
  return (row ?? message).place === counts.place;
}

async function readPage(
  workspace: string,
  { results, counts, result, isToMembers }: RecipientsProps,
  from: string,
  signal: AbortSignal,
) {
  // A message counts in the version that sent it, even if its execution has been migrated since.
  const filter = toApiFilter(
    isToMembers
      ? { journey: [membersJourneyOf(results.journey)] }
      : { journey: [results.journey], visited: [counts.stage] },
  );
  const isListed = (message: MessageRecord) =>
    (results.version ?? message.version) === message.version && isCountedIn(counts, results.report.messages, message);
  const readMessages = async ({ id, customer }: Execution) => {
    const query = { workspace, customer, only: statuses[result] };
    const { items } = await listMessages(query, MAX_MESSAGES_PER_CUSTOMER, "", signal);
    return items.filter((one) => one.execution === id && isListed(one));
  };

  const found: MessageRecord[] = [];
  let next = from;
  /* oxlint-disable no-await-in-loop -- each batch needs the token of the one before it */
  do {
    const request = { workspace, filter, pageSize: EXECUTIONS_PER_BATCH, pageToken: next };
    const page = await call(Executions.method.list, request, signal);
    found.push(...(await Promise.all(page.executions.map(readMessages))).flat());
    next = page.nextPageToken;
  } while (next !== "" && found.length < MIN_ROWS_PER_PAGE);
  /* oxlint-enable no-await-in-loop */
  return { from, next, items: found.map((one) => Object.assign(one, { result: statusTitle(one.status) })) };
}

const columns: Column<MessageRecord>[] = [
  {
    key: "customer",
    title: "Customer",
    main: true,
    render: ({ customer, address, execution }) => (
      <Link to={{ page: "execution", id: execution }}>{address || customer?.value}</Link>
    ),
  },
];

export default function RecipientsDialog(props: RecipientsProps) {
  const { results, counts, result, title, close } = props;
  const { workspace } = useRoute();
  const key = ["recipients", workspace, results.journey, results.version, counts.place, result];
  const pager = usePager();
  const read = useApiQuery([...key, pager.token], (signal) => readPage(workspace, props, pager.token, signal), {
    every: false,
    keep: key.length,
  });
  return (
    <PeopleDialog title={title} close={close}>
      <ReadResult read={read} lines={6}>
        {(page) => <MessageTable page={page} pager={pager} caption="Recipients" columns={columns} />}
      </ReadResult>
    </PeopleDialog>
  );
}
