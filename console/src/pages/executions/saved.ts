// The file that Activity saves: every execution that matches the filter.
import type { Filter } from "../../routing";
import { nextDeadline, type Execution, isInProgress, listExecutions, toStatusKeyword } from "../../api";
import { toApiError } from "../../api/core/errors";
import { startDownload } from "../../api/customers/start-download";
import type { Cell } from "../../components/csv";
import { OperationError } from "../../format/api-error";
import { toDate } from "../../format/times";

const optionalDate = (at: bigint | undefined) => (at === undefined ? undefined : toDate(at));
const yesOrNo = (value: boolean) => (value ? "yes" : "no");

const exportColumns: readonly (readonly [title: string, value: (row: Execution) => Cell])[] = [
  ["Customer", (row) => row.customer?.value],
  ["Identifier", (row) => row.customer?.name],
  ["Journey", (row) => row.journey],
  ["Version", (row) => row.version],
  ["Instance", (row) => row.instance],
  ["Stage", (row) => row.stage],
  ["Status", (row) => toStatusKeyword(row.status)],
  ["Outcome", (row) => row.outcome],
  ["Started (UTC)", (row) => optionalDate(row.startedOccurred)],
  ["Entered stage (UTC)", (row) => optionalDate(row.enteredOccurred)],
  ["Exited (UTC)", (row) => optionalDate(row.endedOccurred ?? row.endedAt)],
  ["Deadline (UTC)", (row) => optionalDate(isInProgress(row) ? nextDeadline(row) : undefined)],
  ["Overdue", (row) => yesOrNo(row.overdue)],
  ["Stalled", (row) => yesOrNo(row.stalled)],
  ["Incident", (row) => row.incident?.message],
  ["Execution ID", (row) => row.id],
];

/** The headings and rows, newest first. Fails, rather than omit rows, while a shard is unavailable. */
export async function fetchExecutionExportRows(workspace: string, filter: Filter): Promise<Cell[][]> {
  await startDownload(workspace, "EXECUTIONS");
  const { executions } = await listExecutions(workspace, filter, Number.POSITIVE_INFINITY).catch((error: unknown) => {
    throw new OperationError(toApiError(error));
  });
  // An execution is listed twice while its customer is being merged.
  const rows = [...new Map(executions.map((row) => [row.id, row])).values()];
  rows.sort((a, b) => Number(b.startedOccurred - a.startedOccurred));
  return [exportColumns.map(([title]) => title), ...rows.map((row) => exportColumns.map(([, value]) => value(row)))];
}
