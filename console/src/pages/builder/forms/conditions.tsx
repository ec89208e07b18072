// Conditions as rows of field, operator and value. In developer mode, any condition can be edited as an expression.
import { useState } from "react";
import { type Path, textOf, valueAt } from "../../../document";
import { blankRow, printCondition } from "../../../document/condition-edit";
import { printSelection } from "../../../document/wording/events";
import { withMeantAliases, withoutMeantAliases } from "../../../document/wording/fields";
import { Button, useDeveloperMode } from "../../../components";
import type { FieldScope } from "../../../components/conditions/vocabulary";
import { setOrRemove } from "../edits";
import { selectionFilteredAt } from "../selection";
import { type FormContextValue, useForm, useValue } from "./context";
import { type FieldProps, ProblemMessages, useProblemsAt } from "./fields";
import style from "./forms.module.css";
import { CommittingInput } from "./input";
import { JourneyConditionRows } from "./on-demand";

interface ConditionsFieldProps extends FieldProps {
  subject: FieldScope;
  /** The path of the same rule's `where`, whose rows share the list. */
  filterPath?: Path;
  /** The condition is the trigger, so removing the last row leaves a blank one. */
  required?: boolean;
  /** Overrides the default handler, which writes the condition to `path`. */
  commit?: (condition: string | undefined, join?: boolean) => void;
}

/** The rows leave out the condition that is part of a business event. The expression has it all. */
function bindCondition(
  { value, signalData, act }: FormContextValue,
  { path, required, commit }: Pick<ConditionsFieldProps, "path" | "required" | "commit">,
) {
  const expression = textOf(valueAt(value, path));
  const write = (text: string, join?: boolean) => {
    const next = text || (required ? printCondition(blankRow) : undefined);
    return commit ? commit(next, join) : act(setOrRemove(path, next), join);
  };
  const selection = selectionFilteredAt(value, path, signalData.meanings);
  if (!selection) return { path, expression, write, source: expression, change: write };

  const { filter, events } = selection;
  const change = (rows: string, join?: boolean) =>
    write(printSelection({ ...selection, filter: withoutMeantAliases(rows, events) }).where, join);
  return { path, expression, write, source: withMeantAliases(filter, events), change };
}

export function ConditionsField({ label, hint, subject, filterPath, ...own }: ConditionsFieldProps) {
  const form = useForm();
  const isDeveloper = useDeveloperMode();
  const [asExpression, setAsExpression] = useState(false);
  const condition = bindCondition(form, own);
  const filter = filterPath && bindCondition(form, { path: filterPath });
  const ofFilter = useProblemsAt(filterPath ?? own.path, true);
  const problems = [...new Set([...ofFilter, ...useProblemsAt(own.path, true)])];
  return (
    <div
      className={style.field}
      role="group"
      aria-label={label}
      data-path={own.path.join(".")}
      data-blank={problems.some((p) => p.blank) || undefined}
    >
      <div className={style.label}>
        {label}
        {isDeveloper && (
          <Button small look="quiet" onClick={() => setAsExpression(!asExpression)}>
            {asExpression ? "Edit as rows" : "Edit as expression"}
          </Button>
        )}
      </div>
      {hint && condition.source === "" && <p className={style.hint}>{hint}</p>}
      {asExpression && isDeveloper ? (
        [...(filter ? [filter] : []), condition].map((one) => (
          <div key={one.path.join()} className={style.line}>
            <CommittingInput
              code
              rows={3}
              aria-label={one === filter ? "Expression for the signal" : "Expression"}
              placeholder={String(one.path.at(-1))}
              value={one.expression}
              commit={one.write}
            />
          </div>
        ))
      ) : (
        <JourneyConditionRows condition={condition} filter={filter} subject={subject} timeless={own.required} />
      )}
      <ProblemMessages problems={problems} />
    </div>
  );
}

interface TriggerConditionsProps {
  path: Path;
  /** The rule has a signal, which can be filtered. */
  signal: boolean;
  required?: boolean;
}

/** The `where` and `when` of a transition, entry trigger or exit rule, as one list. */
export function TriggerConditions({ path, signal, required }: TriggerConditionsProps) {
  const filterPath = [...path, "where"];
  const [where] = useValue(filterPath);
  return (
    <ConditionsField
      path={[...path, "when"]}
      filterPath={signal || where !== undefined ? filterPath : undefined}
      subject="customer"
      label={required ? "Conditions" : "Only if"}
      required={required}
    />
  );
}
