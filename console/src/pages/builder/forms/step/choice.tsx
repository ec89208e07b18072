// The form of a wait, a branch or a split.
import { Button, Icon, IconButton } from "../../../../components";
import type { Transition } from "../../../../document";
import type { ChoiceStep } from "../../../../document/steps/flow";
import { answerLabel } from "../../../../document/steps/words";
import type { Wording } from "../../../../document/wording/sentences";
import { reorderTransition } from "../../gestures";
import { addQuestionAnswer, addSignalAnswer } from "../../steps/at-gap";
import { deleteAnswer } from "../../steps/remove";
import { ActionsSection } from "../actions";
import { Advanced } from "../advanced";
import { TriggerConditions } from "../conditions";
import { useForm } from "../context";
import { ProblemMessages, useProblemsAt } from "../fields";
import style from "../forms.module.css";
import { SplitFields } from "../split";
import { RareStageFields, StageNameField, TransitionsSection, rareStagePaths } from "../stage";
import { RecordedValuesField, SignalNotes, TargetFields, TriggerFields } from "../transition";

interface AnswerProps {
  step: ChoiceStep;
  way: Transition;
}

function AnswerFields({ step, way, number }: AnswerProps & { number: number | undefined }) {
  const { act } = useForm();
  const { stage, kind } = step;
  const problems = useProblemsAt(way.path, false);
  const deletion = deleteAnswer(step, way);
  const name = `Path ${number ?? 1}`;
  return (
    <div className={style.fields} role="group" aria-label={name} data-path={way.path.join(".")}>
      {number !== undefined && (
        <div className={style.sectionHead}>
          <h3>{name}</h3>
          <div className={style.buttons}>
            {number > 1 && (
              <IconButton
                small
                icon="up"
                label={`Move path ${number} up`}
                onClick={() => act((text) => reorderTransition(text, stage, way, -1))}
              />
            )}
            {deletion && (
              <IconButton small icon="trash" label={`Delete path ${number}`} onClick={() => act(deletion)} />
            )}
          </div>
        </div>
      )}
      <ProblemMessages problems={problems} />
      {kind === "question" ? (
        <TriggerConditions path={way.path} signal={false} required />
      ) : (
        <TriggerFields isWait stage={stage} way={way} />
      )}
      <SignalNotes way={way} />
    </div>
  );
}

function AnswersForm({ step }: { step: ChoiceStep }) {
  const { act, publishedStages } = useForm();
  const { stage, kind } = step;
  // Deadlines are under Advanced, and "Otherwise" has nothing to fill in.
  const ways = step.ways.filter(({ otherwise, deadline }) => !otherwise && !deadline);
  const isQuestion = kind === "question";
  return (
    <>
      {ways.map((way, index) => (
        <AnswerFields key={way.number} step={step} way={way} number={ways.length > 1 ? index + 1 : undefined} />
      ))}
      {(isQuestion || !step.ways.some(({ otherwise }) => otherwise)) && (
        <div className={style.buttons}>
          <Button
            small
            look="quiet"
            onClick={() => act(isQuestion ? addQuestionAnswer(stage) : addSignalAnswer(stage, publishedStages))}
          >
            <Icon name="plus" size={14} /> {isQuestion ? "Add another path" : "Stop waiting if something happens"}
          </Button>
        </div>
      )}
    </>
  );
}

export function ChoiceForm({ step, wording }: { step: ChoiceStep; wording: Wording }) {
  const { stage, kind } = step;
  const transitions = step.ways.filter(({ trigger, deadline }) => trigger !== "split" && !deadline);
  const rarePaths = transitions.flatMap(({ path, trigger }) =>
    ["to", "do", "keep", "where", ...(trigger === "condition" ? [] : ["when"])].map((key) => [...path, key]),
  );
  return (
    <>
      {kind === "split" ? <SplitFields stage={stage} /> : <AnswersForm step={step} />}
      <Advanced paths={[...rarePaths, [...stage.path, "title"], [...stage.path, "stage"], ...rareStagePaths(stage)]}>
        {transitions.map((way) => (
          <div key={way.number} className={style.fields}>
            {transitions.length > 1 && (
              <div className={style.sectionHead}>
                <h3>{answerLabel(step, way, wording)}</h3>
              </div>
            )}
            <TargetFields stage={stage} way={way} />
            <ActionsSection path={[...way.path, "do"]} title="Actions on transition" />
            <RecordedValuesField way={way} />
          </div>
        ))}
        <div className={style.fields}>
          <StageNameField stage={stage} />
        </div>
        {kind === "wait" && <TransitionsSection onlyOthers stage={stage} />}
        <RareStageFields stage={stage} />
      </Advanced>
    </>
  );
}
