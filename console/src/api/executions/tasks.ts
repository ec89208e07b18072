// Tasks of people: what is done with them, and what somebody else did with them meanwhile.
import { Failed } from "../../format/api-error";
import { call, change } from "../core/client";
import { type Execution, Executions, type OwedInfo } from "../generated/sojourn/v1/executions_pb";
import { type Task, Tasks } from "../generated/sojourn/v1/tasks_pb";

export { type Task, Tasks } from "../generated/sojourn/v1/tasks_pb";

/** The action that a task is, as long as it is open: its id ends with the number of the action. */
export const owedOf = ({ id }: Task, execution: Execution): OwedInfo | undefined =>
  execution.owed.find(({ number }) => id.endsWith(`.${number}`));

/** Whether it was refused because somebody else was sooner; `claims`: it was to be taken. */
async function sooner(workspace: string, task: Task, claims: boolean): Promise<string | undefined> {
  try {
    const { execution } = await call(Executions.method.get, { execution: { workspace, id: task.execution } });
    const owed = execution && owedOf(task, execution);
    if (!owed) return "Someone else has already closed this task";
    return claims && owed.claimedBy !== "" ? `This task is now assigned to ${owed.claimedBy}` : undefined;
  } catch {
    return undefined;
  }
}

interface By {
  workspace: string;
  requestId: string;
  actor: string;
}

async function reportOutcome(task: Task, by: By, done: Promise<unknown>, claims = false) {
  try {
    await done;
  } catch (error) {
    if (!(error instanceof Failed) || error.apiError.cause !== "refused") throw error;
    const title = await sooner(by.workspace, task, claims);
    throw title === undefined
      ? error
      : new Failed({ ...error.apiError, title, detail: undefined, advice: "Nothing was changed." });
  }
}

/** Gives a task to somebody; to nobody, if `to` is empty. */
export const claimTask = (task: Task, to: string, by: By) =>
  reportOutcome(task, by, change(Tasks.method.claim, { ...by, id: task.id, to }), to !== "");

/** A result as JSON, with optional notes, or the reason why the task cannot be done. */
export type Completion = { result: Uint8Array; reason?: string } | { failed: string };

export const completeTask = (task: Task, what: Completion, by: By) =>
  reportOutcome(task, by, change(Tasks.method.complete, { ...by, id: task.id, ...what }));
