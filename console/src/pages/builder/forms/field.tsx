// The frame of a form field: its label, its hint and the problems at its path.
import { type ReactNode, useId } from "react";
import { Button, Icon, ScreenReaderText } from "../../../components";
import { InlineCode } from "../../../components/inline-code";
import { type Path, isWithinPath } from "../../../document";
import type { LocatedProblem } from "../use-problems";
import { useForm } from "./context";
import style from "./forms.module.css";

/** The problems at a path. `deep` includes those of values inside it. */
export function useProblemsAt(path: Path, deep: boolean): LocatedProblem[] {
  return useForm().problems.filter((p) => isWithinPath(p.path, path) && (deep || p.path.length === path.length));
}

export function ProblemMessages({ id, problems }: { id?: string; problems: readonly LocatedProblem[] }) {
  const { showProblem } = useForm();
  if (problems.length === 0) return null;
  return (
    <div id={id} className={style.messages}>
      {problems.map((problem) => (
        <p key={problem.key} className={style.message} data-mild={problem.warning || problem.blank}>
          <InlineCode>
            {[problem.message, problem.help]
              .filter(Boolean)
              .join("; ")
              .replace(/^[a-z]/, (c) => c.toUpperCase())}
          </InlineCode>{" "}
          {problem.inCode && (
            <Button small look="quiet" onClick={() => showProblem(problem)}>
              Show in code
            </Button>
          )}
        </p>
      ))}
    </div>
  );
}

export interface FieldProps {
  path: Path;
  label: string;
  hint?: ReactNode;
}

/** The attributes that tie a control to its label and messages. */
export interface ControlAttributes {
  id: string;
  "aria-describedby": string | undefined;
  "aria-invalid": boolean;
}

interface FieldFrameProps extends FieldProps {
  /** Shown at the end of the label's line. */
  beside?: ReactNode;
  /** Replaces the problems at the path, if those are shown elsewhere. */
  problems?: readonly LocatedProblem[];
  children: (control: ControlAttributes) => ReactNode;
}

export function Field({ path, label, hint, beside, problems: given, children }: FieldFrameProps) {
  const id = useId();
  const found = useProblemsAt(path, true);
  const problems = given ?? found;
  return (
    <div className={style.field} data-path={path.join(".")} data-blank={problems.some((p) => p.blank) || undefined}>
      <div className={style.label}>
        <label htmlFor={id}>{label}</label>
        {beside}
      </div>
      <div className={style.line}>
        {children({
          id,
          "aria-describedby": problems.length > 0 ? `${id}-problems` : hint ? `${id}-hint` : undefined,
          "aria-invalid": problems.some((p) => !p.warning && !p.blank),
        })}
      </div>
      <ProblemMessages id={`${id}-problems`} problems={problems} />
      {hint && (
        <p id={`${id}-hint`} className={style.hint}>
          {hint}
        </p>
      )}
    </div>
  );
}

/** One of a field's values. */
export function RemovableChip({ text, isCode, remove }: { text: string; isCode: boolean; remove: () => void }) {
  return (
    <span className={style.chip} data-code={isCode}>
      {text}
      <button type="button" onClick={remove}>
        <Icon name="close" size={12} />
        <ScreenReaderText>Remove {text}</ScreenReaderText>
      </button>
    </span>
  );
}
