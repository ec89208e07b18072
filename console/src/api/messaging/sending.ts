// Pauses of outgoing messages. A scope is the name of a workspace, or `CLUSTER_SCOPE`.
import { OperationError, clientSideError } from "../../format/api-error";
import { pluralise } from "../../format/numbers";
import { call, callWrite } from "../core/client";
import { Sending, type SendingPause, type SendingStatus } from "../generated/sojourn/v1/sending_pb";
import { type ApiQueryOptions, refreshAll, useApiQuery } from "../core/read";

export type { SendingPause, SendingStatus };

export const CLUSTER_SCOPE = "*";

const { method } = Sending;

/** Counting reads every shard, so ask for it only where the number is shown. */
export const useSendingStatus = (scope: string, count: boolean, options?: ApiQueryOptions & { after?: string }) =>
  useApiQuery(
    [Sending.typeName, scope, count, options?.after],
    (signal) =>
      scope === CLUSTER_SCOPE
        ? call(method.getCluster, { count }, signal)
        : call(method.get, { workspace: scope, count }, signal),
    options,
  );

/** "3 messages", for all journeys or for one. */
export function formatWaitingMessages({ waiting, partial }: SendingStatus, journey = "") {
  const total = waiting.reduce((sum, row) => (journey === "" || row.journey === journey ? sum + row.count : sum), 0n);
  return `${partial ? "at least " : ""}${pluralise(total, "message")}`;
}

export async function pauseSending(scope: string, actor: string, reason: string) {
  const { unconfirmedShards } = await (scope === CLUSTER_SCOPE
    ? callWrite(method.pauseCluster, { actor, reason })
    : callWrite(method.pause, { workspace: scope, actor, reason }));
  void refreshAll();
  if (unconfirmedShards.length > 0) {
    const missing = pluralise(unconfirmedShards.length, "shard has", "shards have");
    throw new OperationError(
      clientSideError(`Sending is paused, but ${missing} not confirmed it`, "Check the cluster, then try again."),
    );
  }
}

export async function resumeSending({ workspace }: SendingPause, actor: string) {
  await (workspace === CLUSTER_SCOPE
    ? callWrite(method.resumeCluster, { actor })
    : callWrite(method.resume, { workspace, actor }));
  void refreshAll();
}

export async function releaseOverdueMessages(actor: string) {
  await callWrite(method.resumeCluster, { actor, onlyHold: true });
  void refreshAll();
}

export async function discardMessages({ workspace, revision }: SendingPause, actor: string, journey: string) {
  await (workspace === CLUSTER_SCOPE
    ? callWrite(method.discardCluster, { actor, revision })
    : callWrite(method.discard, { workspace, actor, revision, journey }));
  void refreshAll();
}
