// Conditions as rows of field, operator and value. Any condition can also be edited as an expression.
import { useState } from "react";
import { textOf } from "../../../document";
import { blankRow, printCondition } from "../../../document/condition-edit";
import { printSelection } from "../../../document/wording/events";
import { withMeantAliases, withoutMeantAliases } from "../../../document/wording/fields";
import { Button } from "../../../components";
import type { FieldScope } from "../../../components/conditions/rows";
import { selectionFilteredAt } from "../selection";
import { useForm, useValue } from "./context";
import { type FieldProps, ProblemMessages, useProblemsAt } from "./fields";
import style from "./forms.module.css";
import { CommittingInput } from "./input";
import { JourneyConditionRows } from "./on-demand";

interface ConditionsFieldProps extends FieldProps {
  subject: FieldScope;
  /** The condition is the trigger, so removing the last row leaves a blank one. */
  required?: boolean;
  /** Overrides the default handler, which writes the condition to `path`. */
  commit?: (condition: string | undefined, join?: boolean) => void;
}

export function ConditionsField({ path, label, hint, subject, required, commit }: ConditionsFieldProps) {
  const [value, setValue] = useValue(path);
  const [asExpression, setAsExpression] = useState(false);
  const problems = useProblemsAt(path, true);
  const source = textOf(value);
  const { value: root, signalData } = useForm();
  const selection = selectionFilteredAt(root, path, signalData.meanings);
  const events = selection?.events ?? [];
  const write = (text: string, join?: boolean) =>
    (commit ?? setValue)(text || (required ? printCondition(blankRow) : undefined), join);
  // The rows leave out the condition that is part of a business event. The expression has it all.
  const rows = selection ? withMeantAliases(selection.filter, events) : source;
  const writeRows = (text: string, join?: boolean) =>
    write(selection ? printSelection({ ...selection, filter: withoutMeantAliases(text, events) }).where : text, join);
  return (
    <div
      className={style.field}
      role="group"
      aria-label={label}
      data-path={path.join(".")}
      data-blank={problems.some((p) => p.blank) || undefined}
    >
      <div className={style.label}>
        {label}
        <Button small look="quiet" onClick={() => setAsExpression(!asExpression)}>
          {asExpression ? "Edit as rows" : "Edit as expression"}
        </Button>
      </div>
      {hint && rows === "" && <p className={style.hint}>{hint}</p>}
      {asExpression ? (
        <div className={style.line}>
          <CommittingInput code rows={3} aria-label="Expression" value={source} commit={write} />
        </div>
      ) : (
        <JourneyConditionRows
          path={path}
          timeless={required}
          subject={subject}
          events={events}
          source={rows}
          change={writeRows}
        />
      )}
      <ProblemMessages problems={problems} />
    </div>
  );
}

/** The `where` and `when` conditions of a transition, entry trigger or exit rule. */
export function TriggerConditions({
  path,
  signal,
  required,
}: {
  path: FieldProps["path"];
  signal: boolean;
  required?: boolean;
}) {
  const [where] = useValue([...path, "where"]);
  return (
    <>
      {(signal || where !== undefined) && (
        <ConditionsField
          path={[...path, "where"]}
          subject="signal.data"
          label="Signal filter"
          hint="Only count signals whose properties match."
        />
      )}
      <ConditionsField
        path={[...path, "when"]}
        subject="customer"
        label="Conditions"
        hint="Only for customers who match."
        required={required}
      />
    </>
  );
}
