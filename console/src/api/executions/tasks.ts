// Claims and completes tasks, and explains a refusal when another user acted first.
import { OperationError } from "../../format/api-error";
import { call, callWrite } from "../core/client";
import { type Execution, Executions, type OwedInfo } from "../generated/sojourn/v1/executions_pb";
import { type Task, Tasks } from "../generated/sojourn/v1/tasks_pb";

export { type Task, Tasks } from "../generated/sojourn/v1/tasks_pb";

/** The pending action of an open task. A task's ID ends with the number of its action. */
export const pendingActionOf = ({ id }: Task, execution: Execution): OwedInfo | undefined =>
  execution.owed.find(({ number }) => id.endsWith(`.${number}`));

/**
 * Explains a refusal if another user closed or claimed the task first. `claims` is true if the refused call was a
 * claim.
 */
async function explainTaskConflict(workspace: string, task: Task, claims: boolean): Promise<string | undefined> {
  try {
    const { execution } = await call(Executions.method.get, { execution: { workspace, id: task.execution } });
    const owed = execution && pendingActionOf(task, execution);
    if (!owed) return "Someone else has already closed this task";
    return claims && owed.claimedBy !== "" ? `This task is now assigned to ${owed.claimedBy}` : undefined;
  } catch {
    return undefined;
  }
}

interface RequestContext {
  workspace: string;
  requestId: string;
  actor: string;
}

async function reportOutcome(task: Task, by: RequestContext, done: Promise<unknown>, claims = false) {
  try {
    await done;
  } catch (error) {
    if (!(error instanceof OperationError) || error.apiError.cause !== "refused") throw error;
    const title = await explainTaskConflict(by.workspace, task, claims);
    throw title === undefined
      ? error
      : new OperationError({ ...error.apiError, title, detail: undefined, advice: "Nothing was changed." });
  }
}

/** Assigns a task to `to`, or unassigns it if `to` is empty. */
export const claimTask = (task: Task, to: string, by: RequestContext) =>
  reportOutcome(task, by, callWrite(Tasks.method.claim, { ...by, id: task.id, to }), to !== "");

/** A result as JSON, with optional notes, or the reason why the task cannot be done. */
export type TaskCompletion = { result: Uint8Array; reason?: string } | { failed: string };

export const completeTask = (task: Task, what: TaskCompletion, by: RequestContext) =>
  reportOutcome(task, by, callWrite(Tasks.method.complete, { ...by, id: task.id, ...what }));
