// The fields that put a file into a new log, or add it to an earlier one.
import { Button, Notice, SelectField, TextField } from "../../../components";
import type { EventLogPreview } from "../../../api/signals/event-logs";
import style from "../imports.module.css";
import { rewordForConsole } from "../messages";
import type { LogChoices, LogPlan } from "./plan";

interface LogFieldsProps {
  preview: EventLogPreview;
  plan: LogPlan;
  choices: LogChoices;
  choose: (changed: LogChoices) => void;
}

export function LogFields({ preview, plan, choices, choose }: LogFieldsProps) {
  const { earlierLogs, definitionExists, definitionProblem } = preview;
  const chosen = earlierLogs.find(({ name }) => name === choices.earlier)?.name;
  const earlier = chosen ?? (choices.earlier === "" || plan.isNew ? "" : plan.definition);
  const error = definitionProblem === "" ? undefined : rewordForConsole(definitionProblem);
  const similar = earlierLogs.find(({ sameColumns }) => sameColumns);
  if (plan.needsChoice) {
    const lists = earlierLogs.filter(({ sameColumns, activity }) => sameColumns && activity !== "");
    return (
      <Notice tone="warn">
        <div className={style.buttons}>
          <span>An earlier file had the same columns. Does this one record the same thing?</span>
          {lists.map(({ name, activity }) => (
            <Button key={name} small onClick={() => choose({ earlier: name })}>
              Add it to {name}, as “{activity}”
            </Button>
          ))}
          <Button small onClick={() => choose({ earlier: "" })}>
            Keep it apart
          </Button>
        </div>
      </Notice>
    );
  }
  return (
    <>
      {similar && earlier === "" && choices.earlier !== "" && (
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
