// The card of each kind of step, and the labels on arrows.
import type { ReactNode } from "react";
import { Icon, type IconName } from "../components";
import { actionIcons } from "../components/drawing/words";
import { isPlaceholderTitle } from "../document/placeholder-titles";
import { SEND_SMS_OPERATION } from "../document/sms";
import {
  type ActionStep,
  type Answer,
  type ChoiceStep,
  type EndStep,
  type FlowBox,
  type FlowStep,
  type JumpStep,
  type OpenEnd,
  type TriggerStep,
  findStep,
  isChoice,
  isStep,
} from "../document/steps/flow";
import { answerLabel, entryLabel, openEndLabel, timingLabel, triggerLines } from "../document/steps/words";
import { textOf, valueAt } from "../document/values";
import { EmailThumbnail } from "../email/thumbnail";
import { Badges, InsertButton, StepButton, useCardState } from "./card-parts";
import { useSteps } from "./context";
import { Figures } from "./figures";
import { exitFigures, messageFigures, moveFigures, waitingFigures } from "./results";
import style from "./steps.module.css";

const StepIcon = ({ name }: { name: IconName }) => (
  <div className={style.icon}>
    <Icon name={name} />
  </div>
);

const MAX_OPEN_TRIGGER_NOTES = 2;

/** A trigger with many notes folds them away, so that its event and its exits stand out. */
function Notes({ step, notes }: { step: FlowStep; notes: readonly string[] }) {
  const lines = notes.map((note) => <p key={note}>{note}</p>);
  if (step.kind !== "trigger" || notes.length <= MAX_OPEN_TRIGGER_NOTES) return lines;

  return (
    <details className={style.conditions}>
      <summary>{notes.length} conditions</summary>
      {lines}
    </details>
  );
}

/** The title that the author gave a stage, on its first card, because every other page calls the stage by it. */
function StageName({ step }: { step: FlowStep }) {
  const { journey, parts, describe } = useSteps();
  if (step.kind === "trigger") return null;

  const { stage } = step;
  const typed = textOf(valueAt(journey.definition, [...stage.path, "title"]));
  const first = parts.find((part) => isStep(part) && part.kind !== "trigger" && part.stage === stage);
  if (first !== step || typed === "" || isPlaceholderTitle(typed) || typed === describe(step).title) return null;
  return <small className={style.stageName}>{typed}</small>;
}

interface CardProps {
  step: FlowStep;
  picture: ReactNode;
  /** Follows the kind of step above the title. */
  timing?: string;
  /** Below the title and its notes. */
  details?: ReactNode;
  /** Below both the picture and the text. */
  children?: ReactNode;
}

function Card({ step, picture, timing, details, children }: CardProps) {
  const { kind, title, notes } = useSteps().describe(step);
  const caption = [kind, timing].filter(Boolean).join(" · ");
  return (
    <div className={style.card} {...useCardState(step)}>
      <div className={style.head}>
        {picture}
        <div className={style.text}>
          <StepButton step={step}>
            {caption && <small>{caption} </small>}
            {title}
          </StepButton>
          <StageName step={step} />
          <Notes step={step} notes={notes} />
          {details}
        </div>
      </div>
      {children}
      <Badges box={step} />
    </div>
  );
}

function TriggerCard({ step }: { step: TriggerStep }) {
  const { journey, wording, results } = useSteps();
  const lines = triggerLines(step, journey, wording).map(({ text, path, outcome }) => (
    <div key={path.join(".")} className={style.line}>
      <StepButton step={step} path={path}>
        {text}
      </StepButton>
      {outcome !== undefined && (
        <Figures results={results} figuresOf={(all) => exitFigures(all, outcome)} subject={text} />
      )}
    </div>
  ));
  return <Card step={step} picture={<StepIcon name="signal" />} details={lines} />;
}

function ActionPicture({ step: { action } }: { step: ActionStep }) {
  const { workspace, journey, unsavedEmails } = useSteps();
  const textAt = (key: string) => textOf(valueAt(journey.definition, [...action.path, action.kind, key]));
  if (action.kind !== "email")
    return <StepIcon name={textAt("operation") === SEND_SMS_OPERATION ? "sms" : actionIcons[action.kind]} />;

  const template = textAt("template");
  if (template === "") return <StepIcon name="email" />;
  return (
    <div className={style.thumbnail} inert aria-hidden>
      <EmailThumbnail workspace={workspace} template={template} unsavedText={unsavedEmails?.get(template)} />
    </div>
  );
}

function ActionCard({ step, timing }: { step: ActionStep; timing?: string }) {
  const { describe, results } = useSteps();
  const { title } = describe(step);
  return (
    <Card
      step={step}
      picture={<ActionPicture step={step} />}
      timing={timing}
      details={<Figures results={results} figuresOf={(all) => messageFigures(all, step)} subject={title} />}
    />
  );
}

function AnswerLabel({ answer }: { answer: Answer }) {
  const { parts, wording, results } = useSteps();
  const state = useCardState(answer);
  const step = parts.filter(isChoice).find(({ stage }) => stage === answer.stage);
  if (!step) return null;

  const label = answerLabel(step, answer.way, wording);
  return (
    <div className={style.answer} {...state}>
      <StepButton step={step} way={answer.way}>
        {label}
      </StepButton>
      <Figures results={results} figuresOf={(all) => moveFigures(all, answer)} subject={label} />
    </div>
  );
}

function EndPill({ step }: { step: EndStep }) {
  const { describe } = useSteps();
  return (
    <div className={style.pill} data-outcome={step.stage.end} {...useCardState(step)}>
      <StepButton step={step}>{describe(step).title}</StepButton>
      <Badges box={step} />
    </div>
  );
}

const choiceIcons = { wait: "clock", question: "condition", split: "paths" } as const;

function ChoiceCard({ step }: { step: ChoiceStep }) {
  const { describe, wording, results, editing } = useSteps();
  const state = useCardState(step);
  const { title, notes } = describe(step);
  const waiting = <Figures results={results} figuresOf={(all) => waitingFigures(all, step)} subject={title} />;
  if (step.kind === "wait" && notes.length + step.endings.length + step.meanwhile.length === 0) {
    return (
      <div className={style.pill} {...state}>
        <StepButton step={step}>
          <Icon name="clock" size={14} /> {title}
        </StepButton>
        <StageName step={step} />
        {waiting}
        <Badges box={step} />
      </div>
    );
  }

  return (
    <Card step={step} picture={<StepIcon name={choiceIcons[step.kind]} />} details={waiting}>
      {step.meanwhile.length > 0 && (
        <div className={style.meanwhile}>
          <p>While they wait</p>
          {step.meanwhile.map((one) => (
            <ActionCard key={one.id} step={one} timing={timingLabel(one, wording)} />
          ))}
        </div>
      )}
      {step.endings.map(({ answer, gap, end }) => (
        <div key={answer.id} className={style.ending}>
          <AnswerLabel answer={answer} />
          {editing && <InsertButton item={gap} />}
          <Icon name="arrow" size={14} />
          <EndPill step={end} />
        </div>
      ))}
    </Card>
  );
}

function JumpPill({ jump }: { jump: JumpStep }) {
  const { flow, describe } = useSteps();
  const target = findStep(flow, jump.stage.path);
  return (
    <div className={style.pill} data-kind="jump">
      {target ? (
        <StepButton step={target} path={jump.stage.path}>
          Continue at “{describe(target).title}”
        </StepButton>
      ) : (
        `Continue at “${jump.stage.title}”`
      )}
    </div>
  );
}

function OpenEndPill({ end }: { end: OpenEnd }) {
  const { journey, parts, results } = useSteps();
  const label = openEndLabel(end, journey);
  const isCountedAbove = parts.some((box) => isChoice(box) && box.stage === end.stage);
  return (
    <div className={style.pill} {...useCardState(end)}>
      {label}
      {!isCountedAbove && <Figures results={results} figuresOf={(all) => waitingFigures(all, end)} subject={label} />}
      <Badges box={end} />
    </div>
  );
}

export function BoxContent({ box }: { box: FlowBox }) {
  if (isChoice(box)) return <ChoiceCard step={box} />;
  switch (box.kind) {
    case "trigger":
      return <TriggerCard step={box} />;
    case "action":
      return <ActionCard step={box} />;
    case "end":
      return <EndPill step={box} />;
    case "jump":
      return <JumpPill jump={box} />;
    case "open":
      return <OpenEndPill end={box} />;
    case "answer":
      return <AnswerLabel answer={box} />;
    case "entry":
      return <div className={style.answer}>{box.rules.map(entryLabel).join(", or ")}</div>;
    case "gap":
      return <InsertButton item={box} />;
  }
}
