// Pauses of outgoing messages. A scope is the name of a workspace, or `CLUSTER`.
import { Failed, refusal } from "../../format/api-error";
import { many } from "../../format/numbers";
import { call, change } from "../core/client";
import { Sending, type SendingPause, type SendingStatus } from "../generated/sojourn/v1/sending_pb";
import { type AskOptions, refreshAll, useAnswer } from "../core/read";

export type { SendingPause, SendingStatus };

export const CLUSTER = "*";

const { method } = Sending;

/** Counting reads every shard, so ask for it only where the number is shown. */
export const useSending = (scope: string, count: boolean, options?: AskOptions & { after?: string }) =>
  useAnswer(
    [Sending.typeName, scope, count, options?.after],
    (signal) =>
      scope === CLUSTER
        ? call(method.getCluster, { count }, signal)
        : call(method.get, { workspace: scope, count }, signal),
    options,
  );

/** "3 messages", for all journeys or for one. */
export function waitingIn({ waiting, partial }: SendingStatus, journey = "") {
  const total = waiting.reduce((sum, row) => (journey === "" || row.journey === journey ? sum + row.count : sum), 0n);
  return `${partial ? "at least " : ""}${many(total, "message")}`;
}

export async function pauseSending(scope: string, actor: string, reason: string) {
  const { unconfirmedShards } = await (scope === CLUSTER
    ? change(method.pauseCluster, { actor, reason })
    : change(method.pause, { workspace: scope, actor, reason }));
  void refreshAll();
  if (unconfirmedShards.length > 0) {
    const missing = many(unconfirmedShards.length, "shard has", "shards have");
    throw new Failed(
      refusal(`Sending is paused, but ${missing} not confirmed it`, "Check the cluster, then try again."),
    );
  }
}

export async function resumeSending({ workspace }: SendingPause, actor: string) {
  await (workspace === CLUSTER ? change(method.resumeCluster, { actor }) : change(method.resume, { workspace, actor }));
  void refreshAll();
}

export async function discardMessages({ workspace, revision }: SendingPause, actor: string, journey: string) {
  await (workspace === CLUSTER
    ? change(method.discardCluster, { actor, revision })
    : change(method.discard, { workspace, actor, revision, journey }));
  void refreshAll();
}
