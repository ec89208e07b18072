// The side panel: the form of the selected step, transition or stage, or else the journey's settings.
import { type Ref, useEffect } from "react";
import type { Stage, Transition } from "../../../document";
import { IconButton } from "../../../components";
import { duplicateStage } from "../copy-stage";
import { deleteStep } from "../steps/delete";
import type { StepsView } from "../use-steps-view";
import { useForm } from "./context";
import { ProblemMessages, useProblemsAt } from "./fields";
import style from "./forms.module.css";
import { JourneyForm } from "./journey";
import { loadForms } from "./on-demand";
import { GroupForm } from "./split";
import { StageForm } from "./stage";
import { StepPanel } from "./step/panel";
import { DeadlineFields } from "./timers";
import { TransitionForm } from "./transition";

interface StagePanelProps {
  stage: Stage | undefined;
  way: Transition | undefined;
  close: () => void;
}

function StagePanel({ stage, way, close }: StagePanelProps) {
  const { act, select } = useForm();
  const path = way?.path ?? stage?.path ?? [];
  const problems = useProblemsAt(path, false);
  const noun = way ? (way.deadline ? "deadline" : way.trigger === "split" ? "group" : "transition") : "stage";
  return (
    <>
      <div className={style.head}>
        {stage && way && (
          <IconButton
            small
            icon="back"
            label={`Back to ${stage.title}`}
            onClick={() => select({ stage: stage.name })}
          />
        )}
        <h2>{stage ? (way ? `${stage.title}: ${noun}` : stage.title) : "Journey settings"}</h2>
        {stage && !way && (
          <IconButton
            small
            icon="copy"
            label="Duplicate stage"
            onClick={() => act((text) => duplicateStage(text, stage))}
          />
        )}
        {stage && (
          <IconButton small icon="trash" label={`Delete this ${noun}`} onClick={() => act(deleteStep(stage, way))} />
        )}
        <IconButton small icon="close" label="Close panel" onClick={close} />
      </div>
      <div key={path.join(".")} className={style.body} data-path={path.join(".")}>
        <ProblemMessages problems={problems} />
        {!stage ? (
          <JourneyForm />
        ) : !way ? (
          <StageForm stage={stage} />
        ) : way.trigger === "split" ? (
          <GroupForm stage={stage} way={way} />
        ) : way.deadline ? (
          <div className={style.fields}>
            <DeadlineFields path={way.path} />
          </div>
        ) : (
          <TransitionForm stage={stage} way={way} />
        )}
      </div>
    </>
  );
}

export function SidePanel({ ref, steps, ...props }: StagePanelProps & { ref?: Ref<HTMLElement>; steps?: StepsView }) {
  // A new condition takes the focus at once, so its fields must be there by then.
  useEffect(() => void loadForms().catch(() => undefined), []);
  const { flow, step } = steps ?? {};
  return (
    <section ref={ref} className={style.panel} aria-label="Side panel">
      {flow && step && step.kind !== "trigger" && props.way?.trigger !== "split" ? (
        <StepPanel flow={flow} step={step} close={props.close} />
      ) : (
        <StagePanel {...props} />
      )}
    </section>
  );
}
