// Every row of a list of paths, for saving it as a file.
import { Code, ConnectError } from "@connectrpc/connect";
import { OperationError } from "../../format/api-error";
import { toApiError } from "../core/errors";
import { Paths } from "../generated/sojourn/v1/paths_pb";
import type { Case, Reports } from "../path-reports";
import { waitForReport } from "./long-reports";
import { reportRequest, type PathSource } from "./paths";

/** Paths per request, which keeps a report well below the server's size limit. */
const PATHS_PER_REQUEST = 10_000;
/** A limit that no list reaches. */
export const NO_ROW_LIMIT = 1_000_000_000;

/** One report, which unlike those on a page fails if a shard is unavailable. Rejects with `OperationError`. */
export async function fetchCompleteReport<K extends keyof Reports>(whose: PathSource, name: K, config: object) {
  try {
    const answer = await waitForReport(Paths.method.report, reportRequest(whose, [name], config));
    if (answer.missingShards.length > 0)
      throw new ConnectError("some shards are unavailable, so the file would be incomplete", Code.Unavailable);
    return JSON.parse(answer.report) as Reports[K];
  } catch (error) {
    throw new OperationError(toApiError(error));
  }
}

/** All paths, most recently active first. Each customer is in one part, so live changes cannot repeat or skip a path. */
export async function fetchAllCases(whose: PathSource, expected: number): Promise<Case[]> {
  const count = Math.max(1, Math.ceil(expected / PATHS_PER_REQUEST));
  const parts: Case[][] = [];
  for (let part = 0; part < count; part++) {
    const config = { cases_top: NO_ROW_LIMIT, ...(count > 1 && { cases_part: [part, count] }) };
    parts.push((await fetchCompleteReport(whose, "cases", config)).cases);
  }
  return parts
    .flat()
    .map((row) => [row.last_event === null ? 0 : Date.parse(row.last_event), row] as const)
    .toSorted(([a], [b]) => b - a)
    .map(([, row]) => row);
}
