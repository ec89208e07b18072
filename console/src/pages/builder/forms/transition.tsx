// The form of a transition, in parts that a step's form shares.
import { type ReactNode, Suspense, lazy, useMemo, useState } from "react";
import { type Stage, type Transition, valueAt } from "../../../document";
import { parseCompletionCondition } from "../../../document/results";
import { hasPurchaseValues } from "../../../api/access/session";
import { Button } from "../../../components";
import { type TriggerKind, triggerKindOf, triggerKinds, withTrigger } from "../gestures";
import { tasksInStage, waitForFirstTask } from "../awaited";
import { setOrRemove, combineEdits } from "../edits";
import { withDefaultEmailFilter } from "../own-email";
import { addTimeLimit } from "../steps/insert";
import { ActionsSection } from "./actions";
import { TriggerConditions } from "./conditions";
import { type FormContextValue, FormContext, useForm, useValue } from "./context";
import { Field, AdvancedFields, DropdownField, SignalField, SignalsField, checkId, useStageOptions } from "./fields";
import style from "./forms.module.css";
import { Select } from "./input";
import { setTargetStage, newStageOptions } from "./next-stage";
import { AudienceField } from "./on-demand";
import { RecordFieldsOf } from "./once-per";
import { KeyValueFields } from "./pairs";
import { SignalStepsField } from "./steps";
import { TaskTriggerFields } from "./task-trigger";
import { FieldUpdateOffer, VariableUpdateOffer } from "./variable-fields";
import { WaitField } from "./wait";

const DateTrigger = lazy(() => import("./date-trigger"));

/** The entry of "Next stage" that removes `to`. */
const STAY_OPTION = "=";

const triggerHints: Partial<Record<TriggerKind, string>> = {
  manual: "Customers only take this transition when somebody moves them.",
  otherwise:
    "Taken if none of this stage’s conditions is met, or a value is missing. It waits while a task or other result that a condition tests is pending, and while a “Wait until date” is scheduled. It does not wait for signals or time delays.",
};

const UNTRACKED_HINT =
  "If the email was skipped or could not be tracked, the customer did not ignore it, so they take neither path.";

/** What a step waits for. The other kinds of trigger don't wait. */
const waitKinds: Partial<Record<TriggerKind, string>> = {
  after: "A length of time, or a date",
  on: "Something to happen",
  when: "A condition to be met",
  task: "A task to be completed",
  idle: "Inactivity",
  all: "Several things to happen",
  sequence: "Several things to happen in order",
  absent: "Something not to happen",
  at: "A date and time",
  joins: "Joining an audience",
  leaves: "Leaving an audience",
  manual: "Someone to move them",
};

const rareWaitKinds = ["all", "sequence", "absent", "at", "joins", "leaves", "manual"];

interface TransitionProps {
  stage: Stage;
  way: Transition;
}

/** Within it, a new wait for an open or a click is tied to the stage's email. */
function WithEmailFilter({ stage, way, children }: TransitionProps & { children: ReactNode }) {
  const form = useForm();
  const own = useMemo(
    (): FormContextValue => ({
      ...form,
      act: (edit, join) => form.act(withDefaultEmailFilter(edit, form.journey, stage, way.path), join),
    }),
    [form, stage, way.path],
  );
  return <FormContext value={own}>{children}</FormContext>;
}

/** `isWait`: it is shown as a step, which waits for it. */
export const TriggerFields = (props: TransitionProps & { isWait?: boolean }) => (
  <WithEmailFilter {...props}>
    <TriggerKindFields {...props} />
  </WithEmailFilter>
);

function TriggerKindFields({ stage, way, isWait }: TransitionProps & { isWait?: boolean }) {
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
  const labels = isWait ? waitKinds : { ...triggerKinds, ...(isAlone && { otherwise: "Don’t wait" }) };
  const hint = isAlone && kind === "otherwise" ? undefined : triggerHints[kind];
  const offersLimit = !way.stays && (!isWait || way === stage.ways.at(-1));
  const waitsForever = offersLimit && stage.ways.every(({ trigger }) => trigger === "signal");
  const waitsForReader = way.signals.some((type) => type === "email.opened" || type === "email.clicked");
  const signalHint = waitsForReader && hasPurchaseValues() ? UNTRACKED_HINT : "Any one of these is enough.";
  const isAudienceChange = kind === "joins" || kind === "leaves";
  return (
    <>
      <Field
        path={keyPath(kind === "otherwise" ? "otherwise" : "trigger")}
        label={isWait ? "Wait for" : "Trigger"}
        hint={hint}
      >
        {(control) => (
          <Select
            {...control}
            data-secondary={isWait || undefined}
            value={kind}
            rare={isWait ? rareWaitKinds : undefined}
            options={Object.entries(labels).filter(([one]) => one !== "otherwise" || !hasOtherwise || one === kind)}
            choose={(next) => setKind(next as TriggerKind)}
          />
        )}
      </Field>
      {kind === "on" && <SignalsField path={keyPath("on")} label="Signal" hint={signalHint} />}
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
          hint="Leave blank to count from the start of the wait."
        />
      )}
      {kind === "idle" && (
        <>
          <SignalsField path={keyPath("idle")} label="Activity" hint="Each of these signals restarts the wait." />
          <WaitField
            period
            path={keyPath("for")}
            label="Inactive for"
            hint="Counted from the start of the wait, or from the latest activity."
          />
        </>
      )}
      {kind === "after" && (
        <WaitField path={keyPath("after")} label="Wait" hint={!isWait && "Counted from entering the stage."} />
      )}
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
    </>
  );
}

/** Says which record a signal concerns, and offers to keep its values. */
export const SignalNotes = ({ way }: { way: Transition }) => (
  <>
    <RecordFieldsOf types={way.signals} />
    <VariableUpdateOffer path={way.path} />
    {way.trigger === "signal" && <FieldUpdateOffer path={way.path} />}
  </>
);

/** The next stage, and the conditions that are not themselves the trigger. */
export function TargetFields({ stage, way }: TransitionProps) {
  const { act } = useForm();
  const kind = triggerKindOf(useValue(way.path)[0]);
  const target = [...way.path, "to"];
  return (
    <>
      <DropdownField
        path={target}
        label="Next stage"
        fallback={way.stays ? STAY_OPTION : ""}
        options={[
          ...useStageOptions(),
          ...(kind === "otherwise" ? [] : [[STAY_OPTION, "None: act and stay"] as const]),
          ...newStageOptions,
        ]}
        choose={(choice) =>
          act(choice === STAY_OPTION ? setOrRemove(target, undefined) : setTargetStage(stage, way, choice))
        }
        hint={
          way.stays &&
          `The actions run ${kind === "on" ? "for every matching signal" : "once"}. Waits and repeats continue.`
        }
      />
      {!["when", "otherwise", "manual"].includes(kind) && (
        <TriggerConditions path={way.path} signal={!["joins", "leaves", "after", "at"].includes(kind)} />
      )}
    </>
  );
}

export const RecordedValuesField = ({ way }: { way: Transition }) => (
  <AdvancedFields path={way.path} keys={["keep"]}>
    <KeyValueFields
      expressions
      path={[...way.path, "keep"]}
      label="Values to record"
      noun="value"
      checkName={checkId}
      hint="Saved on the customer’s timeline, such as signal.data.amount."
    />
  </AdvancedFields>
);

export const TransitionForm = ({ stage, way }: TransitionProps) => (
  <>
    <div className={style.fields}>
      <TriggerFields stage={stage} way={way} />
      <TargetFields stage={stage} way={way} />
      <SignalNotes way={way} />
    </div>
    <ActionsSection path={[...way.path, "do"]} title="Actions on transition" />
    <RecordedValuesField way={way} />
  </>
);
