// The tasks that journeys have created, and their assignees.
import { useState } from "react";
import { navigate, Link, type WorkspaceRoute } from "../../routing";
import {
  announce,
  CliEquivalent,
  Button,
  ChoiceGroup,
  type Column,
  EmptyState,
  Page,
  Panel,
  Picker,
  MutedText,
  ReadResult,
  Table,
  Tag,
  Time,
  useWrite,
  ErrorBox,
} from "../../components";
import { newIdempotencyId } from "../../format/ids";
import { currentUserName } from "../../format/me";
import { pluralise } from "../../format/numbers";
import { shellQuote } from "../../format/shell";
import { humaniseId } from "../../format/states";
import { refreshAll, useRead } from "../../api";
import { claimTask, type Task, Tasks } from "../../api/executions/tasks";
import { CompleteTaskDialog, isOverdue, ClaimTaskDialog, titleOfTask } from "./settle";
import { StaleTag } from "./stale";
import style from "./tasks.module.css";

/** The most tasks to list, earliest due first. */
const MAX_TASKS = 200;

interface Claim {
  task: Task;
  to: string;
  id: string;
}

/** Assigns or unassigns a task without a dialog. Errors are shown above the list. */
function useClaim(workspace: string) {
  const { run, input, error, reset } = useWrite(async ({ task, to, id }: Claim) => {
    await claimTask(task, to, { workspace, requestId: id, actor: currentUserName() }).finally(() => void refreshAll());
    announce(to === "" ? `Unassigned: ${titleOfTask(task)}` : `Assigned to you: ${titleOfTask(task)}`);
  });
  const failure = error && input && (
    <ErrorBox error={error} again={error.unknown ? () => run(input) : undefined}>
      {!error.unknown && (
        <Button small onClick={reset}>
          Close
        </Button>
      )}
    </ErrorBox>
  );
  return { error: failure, start: (task: Task, to: string) => run({ task, to, id: newIdempotencyId() }) };
}

type TasksRoute = Extract<WorkspaceRoute, { page: "tasks" }>;

function NoTasks({ place }: { place: TasksRoute }) {
  if (place.queue !== undefined || place.mine) {
    return (
      <EmptyState
        title={place.mine ? "You have no open tasks" : "No open tasks in this queue"}
        action={<Button onClick={() => navigate({ page: "tasks" })}>Show all open tasks</Button>}
      />
    );
  }
  return <EmptyState title="No open tasks">Tasks appear here when a journey runs a Create task action.</EmptyState>;
}

export default function TasksPage({ place }: { place: TasksRoute }) {
  const { workspace, queue, mine = false } = place;
  const me = currentUserName();
  const read = useRead(
    Tasks.method.list,
    { workspace, queue, claimedBy: mine ? me : "", limit: MAX_TASKS },
    { when: !mine || me !== "", keep: 2 },
  );
  const all = useRead(Tasks.method.list, { workspace, limit: 1_000 }, { every: 60_000 }).data?.tasks ?? [];
  const queues = [...new Set([...all.map((task) => task.queue), ...(queue === undefined ? [] : [queue])])].toSorted();
  const { error, start } = useClaim(workspace);
  const [taking, setTaking] = useState<Task>();
  const [settling, setSettling] = useState<Task>();
  const tasks = read.data?.tasks ?? [];
  const missing = read.data?.missingShards.length ?? 0;
  const overdue = tasks.filter(isOverdue).length;

  const columns: Column<Task>[] = [
    {
      key: "title",
      title: "Task",
      main: true,
      render: (task) => (
        <span className={style.due}>
          {titleOfTask(task)} <StaleTag task={task} />
        </span>
      ),
    },
    {
      key: "customer",
      title: "Customer",
      render: ({ customer, execution }) => <Link to={{ page: "execution", id: execution }}>{customer?.value}</Link>,
    },
    { key: "queue", title: "Queue", render: (task) => humaniseId(task.queue) },
    {
      key: "due",
      title: "Due",
      render: (task) =>
        task.due !== undefined && (
          <span className={style.due}>
            <Time at={task.due} />
            {isOverdue(task) && (
              <Tag tone="warn" icon="clock">
                overdue
              </Tag>
            )}
          </span>
        ),
    },
    {
      key: "has",
      title: "Assignee",
      render: ({ claimedBy }) =>
        claimedBy === "" ? <MutedText>Unassigned</MutedText> : claimedBy === me ? <b>You</b> : claimedBy,
    },
    {
      key: "deeds",
      title: "Actions",
      silent: true,
      render: (task) => (
        <span className={style.buttons}>
          {task.claimedBy === me && me !== "" ? (
            <Button needs="executions.act" small onClick={() => start(task, "")}>
              Unassign
            </Button>
          ) : (
            <Button
              needs="executions.act"
              small
              onClick={() => (me === "" || task.claimedBy !== "" ? setTaking(task) : start(task, me))}
            >
              {me === "" || task.claimedBy !== "" ? "Assign to me…" : "Assign to me"}
            </Button>
          )}
          <Button needs="executions.act" small onClick={() => setSettling(task)}>
            Complete…
          </Button>
        </span>
      ),
    },
  ];

  return (
    <Page
      title="Tasks"
      named="Tasks"
      beside={
        tasks.length > 0 &&
        `${read.data?.more ? `first ${tasks.length}` : pluralise(tasks.length, "open task")}${overdue > 0 ? `, ${overdue} overdue` : ""}`
      }
      actions={
        <>
          {queues.length > 0 && (
            <Picker
              label="Queue"
              value={queue ?? ""}
              options={[
                { value: "", label: "All queues" },
                ...queues.map((name) => ({ value: name, label: humaniseId(name) })),
              ]}
              choose={(next) => navigate({ ...place, queue: next || undefined })}
            />
          )}
          {(me !== "" || mine) && (
            <ChoiceGroup
              label="Show"
              value={mine ? "mine" : "all"}
              options={[
                ["all", "All tasks"],
                ["mine", "My tasks"],
              ]}
              choose={(next) => navigate({ ...place, mine: next === "mine" || undefined })}
            />
          )}
        </>
      }
    >
      {error}
      <Panel flush>
        {missing > 0 && (
          <p className={style.note}>
            <Tag tone="warn" icon="warning">
              Incomplete: {pluralise(missing, "shard")} unavailable
            </Tag>
          </p>
        )}
        {mine && me === "" ? (
          <NoTasks place={place} />
        ) : (
          <ReadResult read={read} lines={8}>
            {() =>
              tasks.length === 0 ? (
                <NoTasks place={place} />
              ) : (
                <Table caption="Open tasks" columns={columns} rows={tasks} keyOf={({ id }) => id} />
              )
            }
          </ReadResult>
        )}
      </Panel>
      <CliEquivalent>
        {[
          "sojourn task list",
          ...(queue ? [`--queue ${shellQuote(queue)}`] : []),
          ...(mine ? [`--of ${shellQuote(me)}`] : []),
        ].join(" ")}
      </CliEquivalent>
      {taking && <ClaimTaskDialog workspace={workspace} task={taking} close={() => setTaking(undefined)} />}
      {settling && (
        <CompleteTaskDialog
          workspace={workspace}
          task={tasks.find(({ id }) => id === settling.id) ?? settling}
          close={() => setSettling(undefined)}
        />
      )}
    </Page>
  );
}
