// A migration of the customers in progress: the user's choices, their plan, and the batch that carries it out.
import { useRef, useState } from "react";
import { OperationError } from "../../format/api-error";
import { newIdempotencyId } from "../../format/ids";
import { startBatch } from "../executions/batches";
import { useCan } from "../access/can";
import { call } from "../core/client";
import { Journeys } from "../generated/sojourn/v1/journeys_pb";
import { queryKeyOf, useApiQuery } from "../core/read";

/** The server examines as many executions as it can in this time. */
const PLAN_TIMEOUT_MS = 30_000;

export interface MigrationChoices {
  isOn: boolean;
  /** The version to migrate from; the first of `sources` unless the user chooses another. */
  from?: number;
  stages: Record<string, string>;
  recompute: boolean;
}

interface MigrationOptions {
  workspace: string;
  journey: string;
  /** The versions that have customers in progress, the preferred one first. */
  sources: readonly number[];
  to: number;
  /** The definition of `to`, if that version is not published yet. */
  text?: string;
  /** The percentage of customers to migrate; all if absent. */
  share?: number;
  initiallyOn?: boolean;
}

export function useCanMigrate() {
  const [read, act, override] = [useCan("executions.read"), useCan("executions.act"), useCan("executions.override")];
  return useCan("journeys.publish") && read && act && override;
}

export function useMigration({ workspace, journey, sources, to, text, share, initiallyOn = false }: MigrationOptions) {
  const [choices, choose] = useState<MigrationChoices>({ isOn: initiallyOn, stages: {}, recompute: false });
  const canMigrate = useCanMigrate();
  const from = choices.from ?? sources[0];
  const isOffered = from !== undefined && canMigrate;
  const isOn = isOffered && choices.isOn;
  const migration = {
    fromVersion: from,
    toVersion: to,
    stages: choices.stages,
    recomputeTimers: choices.recompute,
    share,
  };
  const request = { workspace, journey, migration, text };
  const [service, method, content] = queryKeyOf(Journeys.method.planMigration, request);
  // The previous plan stays visible while a changed one loads, so that the stage map keeps its place and focus.
  const read = useApiQuery(
    [service, method, from, content],
    async (signal) => ({ content, plan: await call(Journeys.method.planMigration, request, signal, PLAN_TIMEOUT_MS) }),
    { when: isOn, every: false, keep: 3 },
  );
  const plan = read.data?.plan;
  const isCurrent = read.data?.content === content;
  const isBlocked = plan?.stages.some(({ problem }) => problem !== "") ?? false;
  const attempt = useRef({ content: "", id: "" });

  /** Starts the batch and returns its number. `done` tells the user what has already happened, in case this fails. */
  const start = async (actor: string, reason: string, done?: string) => {
    if (attempt.current.content !== content) attempt.current = { content, id: newIdempotencyId() };
    try {
      return await startBatch({
        workspace,
        id: attempt.current.id,
        actor,
        reason,
        operation: { operation: { case: "migrate", value: migration } },
        filter: { journeys: [journey] },
      });
    } catch (error) {
      if (!(error instanceof OperationError) || done === undefined) throw error;
      throw new OperationError({ ...error.apiError, advice: `${done} ${error.apiError.advice}` });
    }
  };
  return {
    isOffered,
    isOn,
    isReady: !isOn || isCurrent,
    needs: isOn && isBlocked ? ["a new stage for all customers"] : [],
    start,
    form: { choices, choose, sources, from, to, plan, isCurrent, error: read.error, again: read.again },
  };
}
