// The forms of a stage and of a transition.
import { Suspense, lazy, useMemo, useState } from "react";
import { type Stage, type Transition, humaniseId, valueAt } from "../../../document";
import { IMMEDIATE_TRANSITION_LABEL } from "../../../document/model";
import { parseCompletionCondition } from "../../../document/results";
import { Button } from "../../../components";
import { triggerDisplay } from "../../../components/drawing";
import {
  type TriggerKind,
  convertToEndStage,
  moveStageFirst,
  convertToSplit,
  setStageTitle,
  newTransition,
  renameStage,
  triggerKindOf,
  triggerKinds,
  withTrigger,
} from "../gestures";
import { tasksInStage, waitForFirstTask } from "../awaited";
import { setOrRemove, combineEdits } from "../edits";
import { withDefaultEmailFilter } from "../own-email";
import { deleteStep } from "../steps/delete";
import { addTimeLimit } from "../steps/insert";
import { ActionsSection } from "./actions";
import { TriggerConditions } from "./conditions";
import { type FormContextValue, FormContext, useForm, useValue } from "./context";
import {
  Field,
  ProblemMessages,
  AdvancedFields,
  OutcomeField,
  DropdownField,
  SignalField,
  SignalsField,
  TextValueField,
  checkId,
  useProblemsAt,
  useStageOptions,
} from "./fields";
import style from "./forms.module.css";
import { CommittingInput, Select } from "./input";
import { AddButton, SectionItem, ListSection } from "./list";
import { setTargetStage, newStageOptions } from "./next-stage";
import { AudienceField } from "./on-demand";
import { RecordFieldsOf } from "./once-per";
import { KeyValueFields } from "./pairs";
import { SplitFields } from "./split";
import { SignalStepsField } from "./steps";
import { TaskTriggerFields } from "./task-trigger";
import { DeadlinesSection, RemindersSection, RepeatsSection } from "./timers";
import { FieldUpdateOffer, VariableUpdateOffer } from "./variable-fields";
import { WaitField } from "./wait";

const DateTrigger = lazy(() => import("./date-trigger"));

function TransitionsSection({ stage }: { stage: Stage }) {
  const { journey, act, select } = useForm();
  const nameOf = (id: string) => journey.stages.find(({ name }) => name === id)?.title ?? humaniseId(id);
  return (
    <ListSection
      path={[...stage.path, "transitions"]}
      title="Transitions"
      hint="Move the customer to another stage on a signal, a condition or after a delay."
      add={<AddButton what="transition" onClick={() => act((text) => newTransition(text, stage.name))} />}
    >
      {stage.ways
        .filter((way) => !way.deadline)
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

export function StageForm({ stage }: { stage: Stage }) {
  const { journey, act, publishedStages } = useForm();
  const keyPath = (name: string) => [...stage.path, name];
  const type = stage.end !== undefined ? "end" : stage.split === undefined ? "step" : "split";
  const setType = (next: string) => {
    if (next === "step") act(setOrRemove(keyPath(type), undefined));
    else act((text) => (next === "end" ? convertToEndStage : convertToSplit)(text, stage));
  };
  const splitProblems = useProblemsAt(keyPath("split"), false);
  const published = publishedStages.includes(stage.name);
  const idProblems = useProblemsAt(keyPath("stage"), true);
  return (
    <>
      <div className={style.fields}>
        <ProblemMessages problems={idProblems} />
        <TextValueField
          path={keyPath("title")}
          label="Name"
          placeholder={stage.title}
          spellCheck
          commit={(title, join) => act((text) => setStageTitle(text, stage, title, publishedStages), join)}
        />
        <Field path={keyPath("type")} label="Stage type" problems={splitProblems}>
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
        {type === "end" && <OutcomeField path={keyPath("end")} />}
      </div>
      {type === "split" && <SplitFields stage={stage} />}
      <ActionsSection
        path={keyPath("enter")}
        title="Actions on entry"
        hint="Run as soon as a customer enters this stage."
      />
      {type === "step" && (
        <>
          <TransitionsSection stage={stage} />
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
          hint="Shown on the card, and offered as a filter in Records."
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

/** The entry of "Next stage" that removes `to`. */
const STAY_OPTION = "=";

const triggerHints: Partial<Record<TriggerKind, string>> = {
  manual: "Customers only take this transition when somebody moves them.",
  otherwise:
    "Taken if none of this stage’s conditions is met, or a value is missing. It waits while a task or other result that a condition tests is pending, and while a “Wait until date” is scheduled. It does not wait for signals or time delays.",
};

export function TransitionForm({ stage, way }: { stage: Stage; way: Transition }) {
  const form = useForm();
  const own = useMemo(
    (): FormContextValue => ({
      ...form,
      act: (edit, join) => form.act(withDefaultEmailFilter(edit, form.journey, stage, way.path), join),
    }),
    [form, stage, way.path],
  );
  return (
    <FormContext value={own}>
      <TransitionFields stage={stage} way={way} />
    </FormContext>
  );
}

function TransitionFields({ stage, way }: { stage: Stage; way: Transition }) {
  const { act, publishedStages } = useForm();
  const [transition] = useValue(way.path);
  const written = triggerKindOf(transition);
  const completion = parseCompletionCondition(valueAt(transition, ["when"]));
  const waitsForTask =
    written === "when" &&
    completion !== undefined &&
    tasksInStage(stage).some(({ awaited }) => awaited === completion.name);
  // A condition that is being edited as rows must not turn into a task trigger halfway.
  const [asRows, setAsRows] = useState(written === "when" && !waitsForTask);
  const kind = waitsForTask && !asRows ? "task" : written;
  const hasOtherwise = stage.ways.some((other) => other.otherwise && other.number !== way.number);
  const setKind = (next: TriggerKind) => {
    setAsRows(next === "when");
    // The task's condition is the old trigger, and must not stay behind as a condition on the new one.
    const base = kind === "task" && next !== "when" ? withTrigger(transition, "manual") : transition;
    const changed = setOrRemove(way.path, {
      ...(next === "otherwise" && way.stays && { to: "" }),
      ...withTrigger(base, next),
    });
    act(next === "task" && !waitsForTask ? combineEdits(changed, waitForFirstTask(stage.name, way.path)) : changed);
  };
  const keyPath = (name: string) => [...way.path, name];
  const isAlone = stage.ways.length === 1;
  const labels = isAlone ? { ...triggerKinds, otherwise: IMMEDIATE_TRANSITION_LABEL } : triggerKinds;
  const hint = isAlone && kind === "otherwise" ? undefined : triggerHints[kind];
  const waitsForever = !way.stays && stage.ways.every(({ trigger }) => trigger === "signal");
  const isAudienceChange = kind === "joins" || kind === "leaves";
  return (
    <>
      <div className={style.fields}>
        <Field path={keyPath(kind === "otherwise" ? "otherwise" : "trigger")} label="Trigger" hint={hint}>
          {(control) => (
            <Select
              {...control}
              value={kind}
              options={Object.entries(labels).filter(([one]) => one !== "otherwise" || !hasOtherwise || one === kind)}
              choose={(next) => setKind(next as TriggerKind)}
            />
          )}
        </Field>
        {kind === "on" && (
          <SignalsField one path={keyPath("on")} label="Signal" hint="Any of these triggers the transition." />
        )}
        {isAudienceChange && <AudienceField path={keyPath(kind)} />}
        {kind === "all" && (
          <SignalStepsField path={keyPath("all")} label="Signals" hint="All must arrive, in any order." />
        )}
        {kind === "sequence" && (
          <SignalStepsField ordered path={keyPath("sequence")} label="Signals" hint="All must arrive, in this order." />
        )}
        {kind === "absent" && <SignalField keep path={keyPath("absent")} label="Signal" />}
        {(kind === "all" || kind === "sequence" || kind === "absent") && (
          <WaitField optional={kind !== "absent"} path={keyPath("within")} label="Within" />
        )}
        {kind === "absent" && (
          <SignalField
            path={keyPath("after")}
            label="Start counting at"
            hint="Leave blank to count from entering the stage."
          />
        )}
        {kind === "idle" && (
          <>
            <SignalsField one path={keyPath("idle")} label="Activity" hint="Each of these signals restarts the wait." />
            <WaitField
              period
              path={keyPath("for")}
              label="Inactive for"
              hint="Counted from entering the stage, or from the latest activity."
            />
          </>
        )}
        {kind === "after" && <WaitField path={keyPath("after")} label="Wait" hint="Counted from entering the stage." />}
        {kind === "at" && (
          <Suspense>
            <DateTrigger transition={way.path} />
          </Suspense>
        )}
        {kind === "task" && completion && <TaskTriggerFields stage={stage} way={way} completion={completion} />}
        {kind === "when" && <TriggerConditions path={way.path} signal={false} required />}
        {waitsForever && (
          <div className={style.buttons}>
            <Button small onClick={() => act(addTimeLimit(stage, publishedStages))}>
              Add a time limit
            </Button>
          </div>
        )}
        <DropdownField
          path={keyPath("to")}
          label="Next stage"
          fallback={way.stays ? STAY_OPTION : ""}
          options={[
            ...useStageOptions(),
            ...(kind === "otherwise" ? [] : [[STAY_OPTION, "None: act and stay"] as const]),
            ...newStageOptions,
          ]}
          choose={(choice) =>
            act(choice === STAY_OPTION ? setOrRemove(keyPath("to"), undefined) : setTargetStage(stage, way, choice))
          }
          hint={
            way.stays &&
            `The actions run ${kind === "on" ? "for every matching signal" : "once"}. Waits and repeats continue.`
          }
        />
        {!["when", "task", "otherwise", "manual"].includes(kind) && (
          <TriggerConditions path={way.path} signal={!isAudienceChange && kind !== "after" && kind !== "at"} />
        )}
        <RecordFieldsOf types={way.signals} />
        <VariableUpdateOffer path={way.path} />
        {way.trigger === "signal" && <FieldUpdateOffer path={way.path} />}
      </div>
      <ActionsSection path={keyPath("do")} title="Actions on transition" />
      <AdvancedFields path={way.path} keys={["keep"]}>
        <KeyValueFields
          expressions
          path={keyPath("keep")}
          label="Values to record"
          noun="value"
          checkName={checkId}
          hint="Saved on the customer’s timeline, such as signal.data.amount."
        />
      </AdvancedFields>
    </>
  );
}
