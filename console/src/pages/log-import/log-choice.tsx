// The fields that put a file into a new log, or add it to an earlier one.
import { Button, Notice, SelectField, TextField } from "../../components";
import type { EventLogPreview } from "../../api/signals/event-logs";
import style from "./log-import.module.css";
import { rewordForConsole } from "./messages";
import type { LogChoices, LogPlan } from "./plan";

interface LogFieldsProps {
  preview: EventLogPreview;
  plan: LogPlan;
  choices: LogChoices;
  choose: (changed: LogChoices) => void;
}

export function LogFields({ preview, plan, choices, choose }: LogFieldsProps) {
  const { earlierLogs, definitionExists, definitionProblem } = preview;
  const earlier = choices.earlier ?? (plan.isNew ? "" : plan.definition);
  const error = definitionProblem === "" ? undefined : rewordForConsole(definitionProblem);
  const similar = earlierLogs.find(({ sameColumns }) => sameColumns);
  return (
    <>
      {similar && earlier === "" && choices.earlier === undefined && (
        <Notice tone="warn">
          This file has the same columns as the log “{similar.name}”, but will be kept apart from it.{" "}
          <Button small onClick={() => choose({ earlier: similar.name })}>
            Add it to {similar.name}
          </Button>
        </Notice>
      )}
      <div className={style.fields}>
        {earlierLogs.length > 0 && (
          <SelectField
            label="Add to"
            hint={earlier === "" ? "Its figures cover only this file." : "Its figures will cover this file too."}
            error={earlier === "" ? undefined : error}
            value={earlier}
            onChange={({ target }) => choose({ earlier: target.value })}
          >
            <option value="">A new log</option>
            {earlierLogs.map(({ name }) => (
              <option key={name}>{name}</option>
            ))}
          </SelectField>
        )}
        {earlier === "" && (
          <TextField
            label="Path definition"
            hint={
              definitionExists
                ? "This definition exists, and the events will be added to it."
                : "Path Finder lists the log under this name."
            }
            error={error}
            value={choices.name ?? plan.definition}
            onChange={({ target }) => choose({ earlier: "", name: target.value })}
          />
        )}
      </div>
    </>
  );
}
