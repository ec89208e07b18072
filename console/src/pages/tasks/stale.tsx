// Flags open tasks whose customer has moved on since the task was created.
import { Tag } from "../../parts";
import { placeOf } from "../../words/states";
import { call, type Execution, Executions, isInside, Status, useAnswer } from "../../wire";
import { owedOf, type Task } from "../../wire/tasks";

export function staleReason(task: Task, execution: Execution): string | undefined {
  const place = owedOf(task, execution)?.action?.place;
  if (place === undefined) return undefined;
  const { stage, part } = placeOf(place);
  // A task created on entering the final stage is meant to be done after the journey.
  if (stage === execution.stage && (isInside(execution) || execution.status === Status.COMPLETED)) return undefined;
  if (!isInside(execution) && task.opened < (execution.endedAt ?? 0n))
    return `Journey ended${execution.outcome ? ` as ${execution.outcome.replaceAll("_", " ")}` : ""}`;
  return isInside(execution) && (part === "enter" || part === "repeat") ? "Customer left the stage" : undefined;
}

export function useStaleness(workspace: string, tasks: readonly Task[]): (task: Task) => string | undefined {
  const { data } = useAnswer(
    ["task executions", workspace, tasks.map(({ execution }) => execution).join()],
    (signal) => {
      const filter = {
        journeys: [...new Set(tasks.map(({ journey }) => journey))],
        customers: tasks.flatMap(({ customer }) => customer ?? []),
      };
      return call(Executions.method.list, { workspace, filter, pageSize: 1_000 }, signal);
    },
    { when: tasks.length > 0, every: 15_000, keep: 2 },
  );
  const executions = new Map(data?.executions.map((execution) => [execution.id, execution]));
  return (task) => {
    const execution = executions.get(task.execution);
    return execution && staleReason(task, execution);
  };
}

export const StaleTag = ({ reason }: { reason: string | undefined }) =>
  reason !== undefined && (
    <Tag tone="warn" icon="flag">
      {reason}
    </Tag>
  );
