// The parts that several kinds of card have.
import type { ReactNode } from "react";
import { Icon, ScreenReaderText } from "../components";
import type { Transition } from "../document/model";
import type { Path } from "../document/nodes";
import { type FlowBox, type FlowStep, type GapItem, isChoice, stepPath } from "../document/steps/flow";
import { answerLabel } from "../document/steps/words";
import { type StepsContextValue, useSteps } from "./context";
import style from "./steps.module.css";
import { isVisited } from "./test-route";

interface StepButtonProps {
  step: FlowStep;
  way?: Transition;
  /** Set for a line within a card. Otherwise the button stands for the whole step. */
  path?: Path;
  children: ReactNode;
}

export function StepButton({ step, way, path = way?.path, children }: StepButtonProps) {
  const { choose, selected } = useSteps();
  return (
    <button
      type="button"
      className={path ? style.lineButton : style.title}
      data-step={path ? undefined : step.id}
      aria-current={(!path && step === selected) || undefined}
      onClick={({ detail }) => choose({ step, way, path: path ?? stepPath(step), byKeyboard: detail === 0 })}
    >
      {children}
    </button>
  );
}

/** The attributes by which a card shows that it is selected, or on a test customer's route. */
export function useCardState(box: FlowBox) {
  const { selected, route } = useSteps();
  // An end that several paths share is selected on all of them.
  const isSameEnd = box.kind === "end" && selected?.kind === "end" && box.stage === selected.stage;
  return {
    "data-kind": box.kind,
    "data-selected": box === selected || isSameEnd || undefined,
    "data-visited": isVisited(route, box) || undefined,
  };
}

/** A step's problems, and the test customer if they are there. */
export function Badges({ box }: { box: FlowBox }) {
  const { route, current, problemsOf } = useSteps();
  const problems = problemsOf(box);
  const messages = problems.map(({ message }) => message.replaceAll("`", "")).join(" ");
  return (
    <>
      {problems.length > 0 && (
        <span className={style.problem} data-mild={problems.every(({ warning }) => warning)} title={messages}>
          <Icon name="warning" size={14} />
          <ScreenReaderText>{messages}</ScreenReaderText>
        </span>
      )}
      {current === box && (
        <span className={style.badge} data-test-customer>
          {route?.badge}
        </span>
      )}
    </>
  );
}

/** Names a gap by what comes before it, or by what follows if branches meet there. */
function describeGap({ parts, describe, wording }: StepsContextValue, item: GapItem): string {
  const index = parts.indexOf(item);
  const isJoin = item.gap.at === "stage" && item.gap.index === 0;
  const beside = parts[isJoin ? index + 1 : index - 1];
  if (!beside || beside.kind === "trigger") return "after the trigger";
  if (beside.kind === "entry") return `after “${beside.rules[0]?.label}”`;
  if (!("stage" in beside)) return "here";

  const choice = parts.filter(isChoice).find(({ stage }) => stage === beside.stage);
  if (beside.kind === "answer" && choice) return `after “${answerLabel(choice, beside.way, wording)}”`;
  const isInsideWait = beside.kind === "action" && choice?.meanwhile.includes(beside);
  const step = beside.kind === "action" && !isInsideWait ? beside : choice;
  return step ? `${isJoin ? "before" : "after"} “${describe(step).title}”` : "here";
}

export function InsertButton({ item }: { item: GapItem }) {
  const steps = useSteps();
  const { editing } = steps;
  if (!editing) return <div className={style.spacer} />;

  const title = `Add a step ${describeGap(steps, item)}`;
  return (
    <button
      type="button"
      className={style.insert}
      title={title}
      aria-label={title}
      aria-haspopup="menu"
      data-gap={JSON.stringify(item.gap)}
      data-next={item.gap === editing.nextGap || undefined}
      onClick={({ currentTarget }) => editing.offerSteps(item.gap, currentTarget)}
    >
      <Icon name="plus" size={12} />
    </button>
  );
}
