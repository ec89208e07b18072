// Says where completing a task takes the customer. The server works it out with the journey's own rules.
import { Status, useRead } from "../../api";
import { useReportedStageTitles } from "../../api/journeys/titles";
import { type TaskCompletion, type Task, Tasks } from "../../api/executions/tasks";

interface Props {
  workspace: string;
  task: Task;
  /** Missing until the form says enough to predict from. */
  completion: TaskCompletion | undefined;
}

export function NextStagePreview({ workspace, task, completion }: Props) {
  const request = { workspace, id: task.id, ...completion };
  const { data } = useRead(Tasks.method.preview, request, { when: completion !== undefined });
  const titleOf = useReportedStageTitles(workspace, task.journey, data ? [{ ...data, title: data.stageTitle }] : []);
  if (data?.outdated ?? task.outdated)
    return <p role="status">A newer action has replaced this task. Completing it does not move the customer.</p>;
  if (completion === undefined || !data) return <p role="status" />;
  const stage = <b>{titleOf(data.stage)}</b>;
  const ended = data.status !== Status.ACTIVE && data.status !== Status.HELD;
  const outcome = data.outcome === "" ? "" : ` as ${data.outcome.replaceAll("_", " ")}`;
  return (
    <p role="status">
      {data.status === Status.HELD ? (
        <>The customer is paused in {stage}, and the outcome takes effect when they are resumed.</>
      ) : !data.moves && ended ? (
        "The journey has already ended, so the customer does not move."
      ) : !data.moves ? (
        <>The customer stays in {stage}.</>
      ) : data.status === Status.EXITED ? (
        `The customer exits the journey${outcome}.`
      ) : (
        <>
          The customer moves to {stage}.{ended && ` The journey ends${outcome}.`}
        </>
      )}
    </p>
  );
}
