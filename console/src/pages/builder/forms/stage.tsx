// The form of a stage.
import { useState } from "react";
import { type Stage, humaniseId, textOf, valueAt } from "../../../document";
import { Button } from "../../../components";
import { triggerDisplay } from "../../../components/drawing";
import {
  convertToEndStage,
  moveStageFirst,
  convertToSplit,
  setStageTitle,
  newTransition,
  renameStage,
} from "../gestures";
import { setOrRemove } from "../edits";
import { deleteStep } from "../steps/delete";
import { ActionsSection } from "./actions";
import { Advanced } from "./advanced";
import { useForm } from "./context";
import { Field, ProblemMessages, AdvancedFields, OutcomeField, TextValueField, checkId, useProblemsAt } from "./fields";
import style from "./forms.module.css";
import { isPlaceholderTitle } from "../../../document/placeholder-titles";
import { CommittingInput, Select } from "./input";
import { AddButton, SectionItem, ListSection } from "./list";
import { SplitFields } from "./split";
import { DeadlinesSection, RemindersSection, RepeatsSection } from "./timers";
import { WaitField } from "./wait";

/** With `onlyOthers`, it leaves out the transitions to other stages, which a step shows as its answers. */
export function TransitionsSection({ stage, onlyOthers }: { stage: Stage; onlyOthers?: boolean }) {
  const { journey, act, select } = useForm();
  const nameOf = (id: string) => journey.stages.find(({ name }) => name === id)?.title ?? humaniseId(id);
  return (
    <ListSection
      path={[...stage.path, "transitions"]}
      single={onlyOthers}
      title="Transitions"
      hint={
        onlyOthers
          ? "Act on a signal while the customer keeps waiting, or start the wait again."
          : "Move the customer to another stage on a signal, a condition or after a delay."
      }
      add={
        <AddButton
          what="transition"
          onClick={() => act((text) => newTransition(text, stage.name, onlyOthers ? null : ""))}
        />
      }
    >
      {stage.ways
        .filter((way) => !way.deadline && (!onlyOthers || way.stays || way.to === stage.name))
        .map((way) => (
          <SectionItem
            key={way.number}
            path={way.path}
            noun="transition"
            deletion={deleteStep(stage, way)}
            icon={triggerDisplay[way.trigger].icon}
            title={way.label}
            detail={way.stays ? "Act and stay" : way.to === "" ? "Next stage not set" : `Move to ${nameOf(way.to)}`}
            onOpen={() => select({ stage: stage.name, way: way.number })}
          />
        ))}
    </ListSection>
  );
}

const stageTypeOf = ({ end, split }: Stage) => (end !== undefined ? "end" : split === undefined ? "step" : "split");

export function StageNameField({ stage }: { stage: Stage }) {
  const { act, journey, publishedStages } = useForm();
  const written = textOf(valueAt(journey.definition, [...stage.path, "title"]));
  // "Wait 2" is hidden as a placeholder, but not on the way to typing "Wait 2 days".
  const [typed, setTyped] = useState<string>();
  const rename = (title: string, join?: boolean) => {
    setTyped(title);
    act((text) => setStageTitle(text, stage, title, publishedStages), join);
  };
  return (
    <>
      <ProblemMessages problems={useProblemsAt([...stage.path, "stage"], true)} />
      <TextValueField
        path={[...stage.path, "title"]}
        label="Name"
        placeholder={stage.title}
        spellCheck
        value={isPlaceholderTitle(written) && written !== typed ? "" : written}
        commit={rename}
      />
    </>
  );
}

function StageTypeField({ stage }: { stage: Stage }) {
  const { act } = useForm();
  const type = stageTypeOf(stage);
  const setType = (next: string) => {
    if (next === "step") act(setOrRemove([...stage.path, type], undefined));
    else act((text) => (next === "end" ? convertToEndStage : convertToSplit)(text, stage));
  };
  return (
    <Field path={[...stage.path, "type"]} label="Stage type">
      {(control) => (
        <Select
          {...control}
          value={type}
          options={[
            ["step", "A step in the journey"],
            ["split", "Customers are split into groups"],
            ["end", "Customers exit the journey"],
          ]}
          choose={setType}
        />
      )}
    </Field>
  );
}

const rareKeys = ["repeat", "remind", "deadline", "leave", "description", "application", "stalled_after"];

/** The paths that `RareStageFields` shows. */
export const rareStagePaths = (stage: Stage) => rareKeys.map((key) => [...stage.path, key]);

/** A stage's timers, its actions on exit and its details. */
export function RareStageFields({ stage }: { stage: Stage }) {
  const { journey, act, publishedStages } = useForm();
  const keyPath = (name: string) => [...stage.path, name];
  const type = stageTypeOf(stage);
  const published = publishedStages.includes(stage.name);
  return (
    <>
      {type === "step" && (
        <>
          <RepeatsSection path={keyPath("repeat")} />
          <RemindersSection path={keyPath("remind")} />
          <DeadlinesSection
            path={keyPath("deadline")}
            title="Deadlines"
            hint="Flag customers who stay too long, then run actions or move them."
          />
        </>
      )}
      {type !== "end" && <ActionsSection path={keyPath("leave")} title="Actions on exit" />}
      <AdvancedFields path={stage.path} keys={["description", "application", "stalled_after"]}>
        <Field
          path={keyPath("stage")}
          problems={[]}
          label="ID"
          hint={
            published ? "Reports count a stage with a new ID as a new stage." : "Follows the name until you publish."
          }
        >
          {(control) => (
            <CommittingInput
              {...control}
              code
              whole
              value={stage.name}
              validate={(id) =>
                journey.stages.some(({ name }) => name === id) ? "Another stage has this ID." : checkId(id)
              }
              commit={(id) => act((text) => renameStage(text, stage.name, id))}
            />
          )}
        </Field>
        <TextValueField path={keyPath("description")} label="Description" rows={2} spellCheck />
        <TextValueField
          path={keyPath("application")}
          label="Application"
          placeholder="CRM, billing…"
          hint="Shown on the card, and offered as a filter in Activity."
        />
        {type === "step" && <WaitField optional path={keyPath("stalled_after")} label="Flag as stalled after" />}
        {journey.stages[0] !== stage && (
          <div className={style.buttons}>
            <Button small onClick={() => act((text) => moveStageFirst(text, stage))}>
              Make this the first stage
            </Button>
          </div>
        )}
      </AdvancedFields>
    </>
  );
}

export function StageForm({ stage }: { stage: Stage }) {
  const keyPath = (name: string) => [...stage.path, name];
  const type = stageTypeOf(stage);
  return (
    <>
      <div className={style.fields}>
        <StageNameField stage={stage} />
        <ProblemMessages problems={useProblemsAt(keyPath("split"), false)} />
        {type === "end" && <OutcomeField path={keyPath("end")} />}
      </div>
      {type === "split" && <SplitFields stage={stage} />}
      <ActionsSection
        path={keyPath("enter")}
        title="Actions on entry"
        hint="Run as soon as a customer enters this stage."
      />
      <Advanced paths={[keyPath("transitions"), ...rareStagePaths(stage)]}>
        <div className={style.fields}>
          <StageTypeField stage={stage} />
        </div>
        {type === "step" && <TransitionsSection stage={stage} />}
        <RareStageFields stage={stage} />
      </Advanced>
    </>
  );
}
