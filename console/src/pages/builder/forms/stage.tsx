// The forms of a stage and of a transition.
import { type Stage, type Way, titleOf } from "../../../document";
import { Button } from "../../../components";
import { triggers } from "../../../components/drawing";
import {
  type TriggerKind,
  makeEnd,
  makeFirst,
  makeSplit,
  nameStage,
  newWay,
  renameStage,
  triggerKindOf,
  triggerKinds,
  withTrigger,
} from "../gestures";
import { put } from "../edits";
import { Actions } from "./actions";
import { Tests } from "./conditions";
import { useForm, useValue } from "./context";
import {
  Expression,
  Field,
  Messages,
  More,
  Outcome,
  Pick,
  Signal,
  Signals,
  Text,
  checkId,
  useProblemsAt,
  useStageOptions,
} from "./fields";
import style from "./forms.module.css";
import { Input, Select } from "./input";
import { AddButton, Item, Section } from "./list";
import { leadTo, newStages } from "./next-stage";
import { Pairs } from "./pairs";
import { SplitFields } from "./split";
import { Steps } from "./steps";
import { Deadlines, Reminders, Repeats } from "./timers";
import { Wait } from "./wait";

function Transitions({ stage }: { stage: Stage }) {
  const { journey, act, select } = useForm();
  const nameOf = (id: string) => journey.stages.find(({ name }) => name === id)?.title ?? titleOf(id);
  return (
    <Section
      path={[...stage.path, "transitions"]}
      title="Transitions"
      hint="Move the customer to another stage on a signal, a condition or after a delay."
      add={<AddButton what="transition" onClick={() => act((text) => newWay(text, stage.name))} />}
    >
      {stage.ways
        .filter((way) => !way.deadline)
        .map((way) => (
          <Item
            key={way.number}
            path={way.path}
            noun="transition"
            icon={triggers[way.trigger].icon}
            title={way.label}
            detail={way.stays ? "Act and stay" : way.to === "" ? "Next stage not set" : `Move to ${nameOf(way.to)}`}
            onOpen={() => select({ stage: stage.name, way: way.number })}
          />
        ))}
    </Section>
  );
}

export function StageForm({ stage }: { stage: Stage }) {
  const { journey, act, publishedStages } = useForm();
  const key = (name: string) => [...stage.path, name];
  const type = stage.end !== undefined ? "end" : stage.split === undefined ? "step" : "split";
  const setType = (next: string) => {
    if (next === "step") act(put(key(type), undefined));
    else act((text) => (next === "end" ? makeEnd : makeSplit)(text, stage));
  };
  const splitProblems = useProblemsAt(key("split"), false);
  const published = publishedStages.includes(stage.name);
  const idProblems = useProblemsAt(key("stage"), true);
  return (
    <>
      <div className={style.fields}>
        <Messages problems={idProblems} />
        <Text
          path={key("title")}
          label="Name"
          placeholder={stage.title}
          spellCheck
          commit={(title, join) => act((text) => nameStage(text, stage, title, publishedStages), join)}
        />
        <Field path={key("type")} label="Stage type" problems={splitProblems}>
          {(control) => (
            <Select
              {...control}
              value={type}
              options={[
                ["step", "Customers wait here"],
                ["split", "Customers are split into groups"],
                ["end", "Customers exit the journey"],
              ]}
              choose={setType}
            />
          )}
        </Field>
        {type === "end" && <Outcome path={key("end")} />}
      </div>
      {type === "split" && <SplitFields stage={stage} />}
      <Actions path={key("enter")} title="Actions on entry" hint="Run as soon as a customer enters this stage." />
      {type === "step" && (
        <>
          <Transitions stage={stage} />
          <Repeats path={key("repeat")} />
          <Reminders path={key("remind")} />
          <Deadlines
            path={key("deadline")}
            title="Deadlines"
            hint="Flag customers who stay too long, and act or move them."
          />
        </>
      )}
      {type !== "end" && <Actions path={key("leave")} title="Actions on exit" />}
      <More path={stage.path} keys={["description", "stalled_after"]}>
        <Field
          path={key("stage")}
          problems={[]}
          label="ID"
          hint={
            published ? "Reports count a stage with a new ID as a new stage." : "Follows the name until you publish."
          }
        >
          {(control) => (
            <Input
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
        <Text path={key("description")} label="Description" rows={2} spellCheck />
        {type === "step" && <Wait optional path={key("stalled_after")} label="Flag as stalled after" />}
        {journey.stages[0] !== stage && (
          <div className={style.buttons}>
            <Button small onClick={() => act((text) => makeFirst(text, stage))}>
              Make this the first stage
            </Button>
          </div>
        )}
      </More>
    </>
  );
}

/** The entry of "Next stage" that removes `to`. */
const STAY = "=";

export function TransitionForm({ stage, way }: { stage: Stage; way: Way }) {
  const { act } = useForm();
  const [transition, setTransition] = useValue(way.path);
  const kind = triggerKindOf(transition);
  const key = (name: string) => [...way.path, name];
  return (
    <>
      <div className={style.fields}>
        <Field
          path={key("trigger")}
          label="Trigger"
          hint={kind === "manual" && "Customers only take this transition when somebody moves them."}
        >
          {(control) => (
            <Select
              {...control}
              value={kind}
              options={Object.entries(triggerKinds)}
              choose={(next) => setTransition(withTrigger(transition, next as TriggerKind))}
            />
          )}
        </Field>
        {kind === "on" && <Signals one path={key("on")} label="Signal" hint="Any of these triggers the transition." />}
        {kind === "all" && <Steps path={key("all")} label="Signals" hint="All must arrive, in any order." />}
        {kind === "sequence" && (
          <Steps ordered path={key("sequence")} label="Signals" hint="All must arrive, in this order." />
        )}
        {kind === "absent" && <Signal keep path={key("absent")} label="Signal" />}
        {(kind === "all" || kind === "sequence" || kind === "absent") && (
          <Wait optional={kind !== "absent"} path={key("within")} label="Within" />
        )}
        {kind === "absent" && (
          <Signal path={key("after")} label="Start counting at" hint="Leave blank to count from entering the stage." />
        )}
        {kind === "after" && <Wait path={key("after")} label="Wait" hint="Counted from entering the stage." />}
        {kind === "at" && (
          <Expression
            keep
            path={key("at")}
            label="Date"
            hint="A field such as vars.starts, or a date such as 2027-03-01T09:00."
          />
        )}
        {kind === "when" && <Tests path={way.path} signal={false} required />}
        <Pick
          path={key("to")}
          label="Next stage"
          fallback={way.stays ? STAY : ""}
          options={[...useStageOptions(), [STAY, "None: act and stay"], ...newStages]}
          choose={(choice) => act(choice === STAY ? put(key("to"), undefined) : leadTo(stage, way, choice))}
          hint={
            way.stays &&
            `The actions run ${kind === "on" ? "for every matching signal" : "once"}. Waits and repeats continue.`
          }
        />
        {kind !== "when" && kind !== "manual" && <Tests path={way.path} signal={kind !== "after" && kind !== "at"} />}
      </div>
      <Actions path={key("do")} title="Actions on transition" />
      <More path={way.path} keys={["keep"]}>
        <Pairs
          expressions
          path={key("keep")}
          label="Values to record"
          noun="value"
          checkName={checkId}
          hint="Saved on the customer’s timeline, such as signal.data.amount."
        />
      </More>
    </>
  );
}
