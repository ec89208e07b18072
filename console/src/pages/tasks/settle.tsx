// The dialogs that take over a task, and that complete it or close it as not done.
import { useRef, useState } from "react";
import { Link, ExternalLink } from "../../routing";
import {
  Checkbox,
  ChoiceGroup,
  ConfirmDialog,
  MutedText,
  Tag,
  TextArea,
  TextField,
  Time,
  useBatch,
  useActorFields,
} from "../../components";
import { newIdempotencyId } from "../../format/ids";
import { humaniseId } from "../../format/states";
import { nowMicros } from "../../format/times";
import { OperationError } from "../../format/api-error";
import { Executions, Journeys, readJson, refreshAll, formatPlainValue, useRead } from "../../api";
import { claimTask, completeTask, pendingActionOf, type Task } from "../../api/executions/tasks";
import { type TitleLookup, useTitleLookup } from "../../api/journeys/titles";
import { suggestedAnswers, parseResult } from "./answers";
import { NextStagePreview } from "./next-stage";
import { StaleTag } from "./stale";
import style from "./tasks.module.css";

interface Props {
  workspace: string;
  task: Task;
  close: () => void;
}

export const titleOfTask = ({ title, queue }: Task) => title || humaniseId(queue);
export const isOverdue = ({ due }: Task) => due !== undefined && due < nowMicros();

/** Assigns a task to the user, after asking for their name or confirming that it is taken from its assignee. */
export function ClaimTaskDialog({ workspace, task, close }: Props) {
  const who = useActorFields({ why: false, signed: true });
  const ids = useRef([newIdempotencyId(), newIdempotencyId()]);
  const submit = async () => {
    const [first = "", second = ""] = ids.current;
    const by = { workspace, actor: who.actor() };
    try {
      if (task.claimedBy !== "") await claimTask(task, "", { ...by, requestId: first });
      await claimTask(task, by.actor, { ...by, requestId: second });
    } catch (error) {
      // A refused request is retried under new IDs. After an unknown outcome, the same IDs are reused.
      if (error instanceof OperationError && !error.apiError.unknown)
        ids.current = [newIdempotencyId(), newIdempotencyId()];
      throw error;
    } finally {
      void refreshAll();
    }
  };
  return (
    <ConfirmDialog
      title={titleOfTask(task)}
      verb={task.claimedBy === "" ? "Assign to me" : "Reassign to me"}
      needs={who.needs}
      close={close}
      act={submit}
      done={`Assigned to you: ${titleOfTask(task)}`}
    >
      {task.claimedBy !== "" && <p>This task is assigned to {task.claimedBy}, who may be working on it.</p>}
      {who.fields}
    </ConfirmDialog>
  );
}

/** Standard task fields, which are left out of the task's details. */
const standardFields = ["title", "due", "opened", "to", "await", "cancel_on_leave"];

function TaskDetails({ task, titles }: { task: Task; titles: TitleLookup }) {
  const data = readJson(task.data);
  const more = typeof data === "object" && data !== null ? Object.entries(data) : [];
  return (
    <dl className={style.about}>
      <dt>Customer</dt>
      <dd>
        <Link to={{ page: "execution", id: task.execution }}>{task.customer?.value}</Link>{" "}
        <MutedText>in {titles.journey(task.journey)}</MutedText>
      </dd>
      {task.due !== undefined && (
        <>
          <dt>Due</dt>
          <dd>
            <Time at={task.due} />
          </dd>
        </>
      )}
      {more
        .filter(([key]) => !standardFields.includes(key) && !(key === "outcomes" && task.outcomes.length > 0))
        .map(([key, value]) => (
          <div key={key}>
            <dt>{humaniseId(key)}</dt>
            <dd>
              <ExternalLink url={formatPlainValue(value)} />
            </dd>
          </div>
        ))}
    </dl>
  );
}

const completionOptions = [
  ["done", "Done"],
  ["failed", "Can’t be done"],
] as const;

export function CompleteTaskDialog({ workspace, task, close }: Props) {
  const who = useActorFields({ why: false, signed: true });
  const [how, setHow] = useState<"done" | "failed">("done");
  const [text, setText] = useState("");
  const [custom, setCustom] = useState(false);
  const titles = useTitleLookup(workspace);
  const [because, setBecause] = useState("");
  const [notes, setNotes] = useState("");
  const execution = useRead(Executions.method.get, { execution: { workspace, id: task.execution } }).data?.execution;
  const owed = execution && pendingActionOf(task, execution);
  const awaited = owed?.action?.awaited;
  const fixed = task.outcomes.length > 0;
  const journey = useRead(
    Journeys.method.get,
    { workspace, journey: task.journey, version: execution?.version },
    { every: false, when: awaited !== undefined && !fixed },
  ).data;
  const has = owed?.claimedBy ?? task.claimedBy;
  const answers = fixed ? task.outcomes : suggestedAnswers(journey?.text ?? "", awaited ?? "");
  const result = parseResult(text, answers);
  const wrong = "wrong" in result;
  const json = new TextEncoder().encode(wrong ? "" : result.json);
  const { act } = useBatch([{ item: task, key: task.id, label: task.title }], (_, requestId) =>
    completeTask(task, how === "failed" ? { failed: because.trim() } : { result: json, reason: notes.trim() }, {
      workspace,
      requestId,
      actor: who.actor(),
    }),
  );
  const missing = how === "failed" ? because.trim() === "" : answers.length > 0 && text.trim() === "";
  // The wording of a reason does not change where the customer goes.
  const chosen = how === "failed" ? { failed: "preview" } : missing || wrong ? undefined : { result: json };
  return (
    <ConfirmDialog
      title={titleOfTask(task)}
      verb={how === "done" ? "Complete task" : "Close as not done"}
      danger={how === "failed"}
      ready={how === "failed" || !wrong}
      needs={[...who.needs, ...(missing ? [how === "failed" ? "a reason" : "an outcome"] : [])]}
      close={close}
      act={() => act().finally(refreshAll)}
      done={`${titleOfTask(task)}: ${how === "done" ? "completed" : "closed as not done"}`}
    >
      {execution && !owed && (
        <Tag tone="warn" icon="warning">
          Someone else has already closed this task
        </Tag>
      )}
      {has !== "" && has !== who.name && (
        <Tag tone="warn" icon="hand">
          Assigned to {has}
        </Tag>
      )}
      <StaleTag task={task} />
      <TaskDetails task={task} titles={titles} />
      <div>
        <ChoiceGroup label="Status" value={how} options={completionOptions} choose={setHow} />
      </div>
      {how === "failed" ? (
        <TextArea
          label="Reason"
          rows={2}
          required
          maxLength={1000}
          value={because}
          onChange={({ target }) => setBecause(target.value)}
        />
      ) : (
        <div className={style.result}>
          {answers.length > 0 && (
            <fieldset className={style.outcomes}>
              <legend>Outcome</legend>
              {answers.map((answer) => (
                <Checkbox
                  key={answer}
                  type="radio"
                  name="outcome"
                  label={answer}
                  checked={!custom && text === JSON.stringify(answer)}
                  onChange={() => {
                    setCustom(false);
                    setText(JSON.stringify(answer));
                  }}
                />
              ))}
              {!fixed && (
                <Checkbox
                  type="radio"
                  name="outcome"
                  label="Other"
                  checked={custom}
                  onChange={() => {
                    setCustom(true);
                    setText("");
                  }}
                />
              )}
            </fieldset>
          )}
          {custom && (
            <TextField
              label="Value"
              value={text}
              error={wrong ? result.wrong : undefined}
              hint={!wrong && result.words !== "" ? `The journey receives ${result.words}.` : "Text or JSON"}
              onChange={({ target }) => setText(target.value)}
            />
          )}
          {answers.length === 0 && awaited !== undefined && (
            <TextField
              label="Outcome (optional)"
              value={text}
              error={wrong ? result.wrong : undefined}
              onChange={({ target }) => setText(target.value)}
            />
          )}
          <TextArea
            label="Notes (optional)"
            rows={2}
            maxLength={1000}
            value={notes}
            onChange={({ target }) => setNotes(target.value)}
          />
        </div>
      )}
      <NextStagePreview workspace={workspace} task={task} completion={chosen} />
      {who.fields}
    </ConfirmDialog>
  );
}
