// The forms of a split, its metrics and its groups.
import { DeveloperOnly } from "../../../components";
import {
  type Path,
  type Stage,
  type Transition,
  itemPaths,
  textOf,
  toStringList,
  humaniseId,
  valueAt,
} from "../../../document";
import { appendAndOpenItem } from "../edits";
import { newTransition } from "../gestures";
import { ConditionsField } from "./conditions";
import { useForm, useValue } from "./context";
import {
  CheckboxField,
  DropdownField,
  ExpressionField,
  SignalsField,
  TextValueField,
  checkId,
  useStageOptions,
} from "./fields";
import style from "./forms.module.css";
import { AddButton, SectionItem, ListSection } from "./list";
import { setTargetStage, newStageOptions } from "./next-stage";
import { DurationField } from "./wait";

function MetricFields({ path }: { path: Path }) {
  const keyPath = (name: string) => [...path, name];
  return (
    <>
      <TextValueField keep path={keyPath("title")} label="Metric name" placeholder="Revenue" />
      <SignalsField path={keyPath("on")} label="Signals to count" hint="They also count after the customer has left." />
      <ExpressionField
        path={keyPath("sum")}
        label="Amount"
        hint="A field such as the order’s total. Leave it empty to count the signals."
      />
      <ConditionsField
        path={keyPath("where")}
        subject="signal.data"
        label="Signal filter"
        hint="Only count signals whose properties match, such as one currency."
      />
      <DurationField
        path={keyPath("within")}
        label="Within"
        hint="Counted from the split. Leave it empty for no limit."
      />
      <DropdownField
        path={keyPath("better")}
        label="Better result"
        fallback="higher"
        options={[
          ["higher", "Higher, as for revenue"],
          ["lower", "Lower, as for refunds"],
        ]}
      />
    </>
  );
}

function MetricsSection({ path }: { path: Path }) {
  const { value, act } = useForm();
  return (
    <ListSection
      path={path}
      title="Metrics"
      hint="Compare the groups by revenue or other amounts, as well as by the goal."
      add={<AddButton what="metric" onClick={() => act(appendAndOpenItem(path, { title: "", on: [] }))} />}
    >
      {itemPaths(value, path).map((item) => (
        <SectionItem
          key={item.join(".")}
          path={item}
          noun="metric"
          icon="figures"
          title={textOf(valueAt(value, [...item, "title"])) || "New metric"}
          detail={toStringList(valueAt(value, [...item, "on"])).join(", ") || undefined}
        >
          <MetricFields path={item} />
        </SectionItem>
      ))}
    </ListSection>
  );
}

export function SplitFields({ stage }: { stage: Stage }) {
  const { journey, act, select } = useForm();
  const path = [...stage.path, "split"];
  const nameOf = (id: string) => journey.stages.find(({ name }) => name === id)?.title ?? humaniseId(id);
  return (
    <>
      <DeveloperOnly>
        <div className={style.fields}>
          <TextValueField
            keep
            code
            whole
            path={[...path, "name"]}
            label="Experiment ID"
            validate={checkId}
            hint="Customers keep their group while this stays the same. A new ID starts a new experiment."
          />
        </div>
      </DeveloperOnly>
      <ListSection
        path={[...path, "groups"]}
        title="Groups"
        hint="Add 2 to 10 groups whose shares add up to 100%."
        add={<AddButton what="group" onClick={() => act((text) => newTransition(text, stage.name))} />}
      >
        {stage.ways
          .filter(({ trigger }) => trigger === "split")
          .map((way) => (
            <SectionItem
              key={way.number}
              path={way.path}
              noun="group"
              icon="paths"
              title={way.label}
              detail={way.to === "" ? "Next stage not set" : `Move to ${nameOf(way.to)}`}
              onOpen={() => select({ stage: stage.name, way: way.number })}
            />
          ))}
      </ListSection>
      <MetricsSection path={[...path, "metrics"]} />
    </>
  );
}

const checkShare = (text: string) =>
  /^\d{1,3}(?:[.,]\d{1,2})?$/.test(text) && Number(text.replace(",", ".")) <= 100
    ? undefined
    : "Enter a number from 0 to 100, with at most two decimals.";

export function GroupForm({ stage, way }: { stage: Stage; way: Transition }) {
  const { act } = useForm();
  const keyPath = (name: string) => [...way.path, name];
  const [, setShare] = useValue(keyPath("share"));
  return (
    <div className={style.fields}>
      <TextValueField keep code whole path={keyPath("group")} label="Group ID" validate={checkId} />
      <TextValueField
        path={keyPath("share")}
        label="Share (%)"
        inputMode="decimal"
        validate={checkShare}
        commit={(text, join) => setShare(Number(text.replace(",", ".")), join)}
        hint="The shares of all groups must add up to 100. A change affects only customers who have no group yet."
      />
      <DropdownField
        path={keyPath("to")}
        label="Next stage"
        options={[...useStageOptions(), ...newStageOptions]}
        choose={(choice) => act(setTargetStage(stage, way, choice))}
      />
      <CheckboxField path={keyPath("holdout")} label="Holdout" hint="The other groups are compared with this one." />
    </div>
  );
}
