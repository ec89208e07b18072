// Repeats and deadlines.
import { type Path, isMap, itemPaths, textOf, titleOf, valueAt } from "../../../document";
import { actionLabel, dueLabel, repeatLabel } from "../../../document/labels";
import { append } from "../edits";
import { Actions } from "./actions";
import { type Form, useForm } from "./context";
import { Count, Pick, useStageOptions } from "./fields";
import style from "./forms.module.css";
import { AddButton, Item, Section } from "./list";
import { Wait } from "./wait";

const sentence = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);
const labelsOf = ({ value }: Form, list: Path) =>
  itemPaths(value, list).map((path) => actionLabel(valueAt(value, path)));

export function Repeats({ path }: { path: Path }) {
  const form = useForm();
  const { value, act } = form;
  return (
    <Section
      path={path}
      single={isMap(valueAt(value, path))}
      title="Repeats"
      hint="Run actions at an interval while the customer stays here."
      add={<AddButton what="repeat" onClick={() => act(append(path, { every: "", do: [] }))} />}
    >
      {itemPaths(value, path).map((item) => (
        <Item
          key={item.join(".")}
          path={item}
          noun="repeat"
          icon="repeat"
          title={sentence(repeatLabel(valueAt(value, item)))}
          detail={labelsOf(form, [...item, "do"]).join(", ") || undefined}
        >
          <Wait
            interval
            path={[...item, "every"]}
            label="Every"
            hint="The first run is one interval after entering the stage."
          />
          <Count path={[...item, "at_most"]} label="Maximum number of times" placeholder="No limit" />
          <Actions path={[...item, "do"]} title="Repeated actions" />
        </Item>
      ))}
    </Section>
  );
}

export function DeadlineFields({ path }: { path: Path }) {
  const ofStage = path[0] === "stages";
  return (
    <>
      <Wait
        path={[...path, "after"]}
        label="Due"
        hint={`Counted from entering the ${ofStage ? "stage" : "journey"}.`}
      />
      {ofStage && (
        <p className={style.hint}>
          A customer who is still here then is flagged as overdue. If the time has already passed on entry, it is due at
          once.
        </p>
      )}
      <Pick
        path={[...path, "move"]}
        label="Then move to"
        options={[["", ofStage ? "Stay in the stage" : "Exit as expired"], ...useStageOptions()]}
      />
      <Actions path={[...path, "escalate"]} title="Actions when due" />
    </>
  );
}

export function Deadlines({ path, title, hint }: { path: Path; title: string; hint: string }) {
  const form = useForm();
  const { journey, value, act } = form;
  return (
    <Section
      path={path}
      single={isMap(valueAt(value, path))}
      title={title}
      hint={hint}
      add={<AddButton what="deadline" onClick={() => act(append(path, { after: "" }))} />}
    >
      {itemPaths(value, path).map((item) => {
        const to = textOf(valueAt(value, [...item, "move"]));
        const move =
          to === "" ? [] : [`Move to ${journey.stages.find(({ name }) => name === to)?.title ?? titleOf(to)}`];
        return (
          <Item
            key={item.join(".")}
            path={item}
            noun="deadline"
            icon="flag"
            title={sentence(dueLabel(valueAt(value, [...item, "after"])))}
            detail={[...labelsOf(form, [...item, "escalate"]), ...move].join(", ") || undefined}
          >
            <DeadlineFields path={item} />
          </Item>
        );
      })}
    </Section>
  );
}
