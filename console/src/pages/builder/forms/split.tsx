// The forms of a split and of one of its groups.
import { type Stage, type Way, titleOf } from "../../../document";
import { newWay } from "../gestures";
import { useForm, useValue } from "./context";
import { Flag, Pick, Text, checkId, useStageOptions } from "./fields";
import style from "./forms.module.css";
import { AddButton, Item, Section } from "./list";
import { leadTo, newStages } from "./next-stage";

export function SplitFields({ stage }: { stage: Stage }) {
  const { journey, act, select } = useForm();
  const path = [...stage.path, "split"];
  const nameOf = (id: string) => journey.stages.find(({ name }) => name === id)?.title ?? titleOf(id);
  return (
    <>
      <div className={style.fields}>
        <Text
          keep
          code
          whole
          path={[...path, "name"]}
          label="Experiment ID"
          validate={checkId}
          hint="Customers keep their group while this stays the same. A new ID starts a new experiment."
        />
      </div>
      <Section
        path={[...path, "groups"]}
        title="Groups"
        hint="Add 2 to 10 groups whose shares add up to 100%."
        add={<AddButton what="group" onClick={() => act((text) => newWay(text, stage.name))} />}
      >
        {stage.ways
          .filter(({ trigger }) => trigger === "split")
          .map((way) => (
            <Item
              key={way.number}
              path={way.path}
              noun="group"
              icon="paths"
              title={way.label}
              detail={way.to === "" ? "Next stage not set" : `Move to ${nameOf(way.to)}`}
              onOpen={() => select({ stage: stage.name, way: way.number })}
            />
          ))}
      </Section>
    </>
  );
}

const checkShare = (text: string) =>
  /^\d{1,3}(?:[.,]\d{1,2})?$/.test(text) && Number(text.replace(",", ".")) <= 100
    ? undefined
    : "Enter a number from 0 to 100, with at most two decimals.";

export function GroupForm({ stage, way }: { stage: Stage; way: Way }) {
  const { act } = useForm();
  const key = (name: string) => [...way.path, name];
  const [, setShare] = useValue(key("share"));
  return (
    <div className={style.fields}>
      <Text keep code whole path={key("group")} label="Group ID" validate={checkId} />
      <Text
        path={key("share")}
        label="Share (%)"
        inputMode="decimal"
        validate={checkShare}
        commit={(text, join) => setShare(Number(text.replace(",", ".")), join)}
        hint="The shares of all groups must add up to 100. A change affects only customers who have no group yet."
      />
      <Pick
        path={key("to")}
        label="Next stage"
        options={[...useStageOptions(), ...newStages]}
        choose={(choice) => act(leadTo(stage, way, choice))}
      />
      <Flag path={key("holdout")} label="Holdout" hint="The other groups are compared with this one." />
    </div>
  );
}
