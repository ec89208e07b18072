// The side panel: the form of the selected transition or stage, or else the journey's settings.
import { type Ref, useEffect } from "react";
import type { Stage, Transition } from "../../../document";
import { IconButton } from "../../../components";
import { duplicateStage } from "../copy-stage";
import { deleteStep } from "../steps/delete";
import { useForm } from "./context";
import { ProblemMessages, useProblemsAt } from "./fields";
import style from "./forms.module.css";
import { JourneyForm } from "./journey";
import { loadForms } from "./on-demand";
import { GroupForm } from "./split";
import { StageForm, TransitionForm } from "./stage";
import { DeadlineFields } from "./timers";

interface SidePanelProps {
  ref?: Ref<HTMLElement>;
  stage: Stage | undefined;
  way: Transition | undefined;
  close: () => void;
}

export function SidePanel({ ref, stage, way, close }: SidePanelProps) {
  const { act, select } = useForm();
  // A new condition takes the focus at once, so its fields must be there by then.
  useEffect(() => void loadForms().catch(() => undefined), []);
  const path = way?.path ?? stage?.path ?? [];
  const problems = useProblemsAt(path, false);
  const noun = way ? (way.deadline ? "deadline" : way.trigger === "split" ? "group" : "transition") : "stage";
  return (
    <section ref={ref} className={style.panel} aria-label="Side panel">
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
    </section>
  );
}
