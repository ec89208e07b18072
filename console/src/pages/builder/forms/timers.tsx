// Repeats, reminders and deadlines.
import { type Path, isMap, itemPaths, listOf, textOf, humaniseId, valueAt } from "../../../document";
import { actionLabel, dueLabel, reminderLabel, repeatLabel } from "../../../document/labels";
import { Button, Icon, IconButton } from "../../../components";
import { appendAndOpenItem } from "../edits";
import { newReminder } from "../gestures";
import { ActionsSection } from "./actions";
import { ConditionsField } from "./conditions";
import { type FormContextValue, useForm, useValue } from "./context";
import {
  CountField,
  ExpressionField,
  ProblemMessages,
  AdvancedFields,
  DropdownField,
  ZoneField,
  useProblemsAt,
  useStageOptions,
} from "./fields";
import style from "./forms.module.css";
import { AddButton, SectionItem, ListSection } from "./list";
import { useAvailableFields } from "./use-fields";
import { WaitField } from "./wait";

const capitalise = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);
const timerLabels = ({ value }: FormContextValue, list: Path) =>
  itemPaths(value, list).map((path) => actionLabel(valueAt(value, path)));

export function RepeatsSection({ path }: { path: Path }) {
  const form = useForm();
  const { value, act } = form;
  return (
    <ListSection
      path={path}
      single={isMap(valueAt(value, path))}
      title="Repeats"
      hint="Run actions at an interval while the customer stays here."
      add={<AddButton what="repeat" onClick={() => act(appendAndOpenItem(path, { every: "", do: [] }))} />}
    >
      {itemPaths(value, path).map((item) => (
        <SectionItem
          key={item.join(".")}
          path={item}
          noun="repeat"
          icon="repeat"
          title={capitalise(repeatLabel(valueAt(value, item)))}
          detail={timerLabels(form, [...item, "do"]).join(", ") || undefined}
        >
          <WaitField
            interval
            path={[...item, "every"]}
            label="Every"
            hint="The first run is one interval after entering the stage."
          />
          <CountField path={[...item, "at_most"]} label="Maximum number of times" placeholder="No limit" />
          <ActionsSection path={[...item, "do"]} title="Repeated actions" />
          <ConditionsField
            path={[...item, "when"]}
            subject="customer"
            label="Only if"
            hint="Skip a run unless these are true. The “round” field counts the runs from 1."
          />
        </SectionItem>
      ))}
    </ListSection>
  );
}

/** The times of a reminder: one, or a list. */
function LeadTimes({ path }: { path: Path }) {
  const [value, setValue] = useValue(path);
  const problems = useProblemsAt(path, false);
  const leads = listOf(value);
  const isList = Array.isArray(value);
  return (
    <div className={style.conditions} data-path={isList ? path.join(".") : undefined}>
      {(isList ? leads.map((_, index) => [...path, index]) : [path]).map((lead, index) => (
        <div key={lead.join(".")} className={leads.length > 1 ? style.entry : undefined}>
          <WaitField lead path={lead} label={index === 0 ? "Time before" : `Time before (${index + 1})`} />
          {leads.length > 1 && (
            <IconButton
              small
              icon="close"
              label={`Remove time ${index + 1}`}
              onClick={() => setValue(leads.toSpliced(index, 1))}
            />
          )}
        </div>
      ))}
      {isList && <ProblemMessages problems={problems} />}
      <div className={style.buttons}>
        <Button small look="quiet" onClick={() => setValue([...leads, ""])}>
          <Icon name="plus" size={14} /> Add another time
        </Button>
      </div>
    </div>
  );
}

export function RemindersSection({ path }: { path: Path }) {
  const form = useForm();
  const { value, act } = form;
  const zoneFields = [
    ...new Set(["customer.time_zone", ...useAvailableFields(path).filter((field) => /zone/i.test(field))]),
  ];
  return (
    <ListSection
      path={path}
      single={isMap(valueAt(value, path))}
      title="Reminders"
      hint="Act before a date, such as the start of an event."
      add={<AddButton what="reminder" onClick={() => act(appendAndOpenItem(path, newReminder))} />}
    >
      {itemPaths(value, path).map((item) => (
        <SectionItem
          key={item.join(".")}
          path={item}
          noun="reminder"
          icon="calendar"
          title={reminderLabel(valueAt(value, item))}
          detail={timerLabels(form, [...item, "do"]).join(", ") || undefined}
        >
          <ExpressionField
            isDate
            keep
            path={[...item, "before"]}
            label="Date field"
            hint="Reminders follow the date when it changes. Those already past are skipped."
          />
          <LeadTimes path={[...item, "by"]} />
          <ActionsSection path={[...item, "do"]} title="Reminder actions" />
          <AdvancedFields path={item} keys={["zone", "when"]}>
            <ZoneField path={[...item, "zone"]} label="Time zone" placeholder="Same as journey" fields={zoneFields} />
            <ConditionsField
              path={[...item, "when"]}
              subject="customer"
              label="Only if"
              hint="Skip a reminder unless these are true. The “round” field is its position in the list."
            />
          </AdvancedFields>
        </SectionItem>
      ))}
    </ListSection>
  );
}

export function DeadlineFields({ path }: { path: Path }) {
  const ofStage = path[0] === "stages";
  return (
    <>
      <WaitField
        path={[...path, "after"]}
        label="Due"
        hint={`Counted from entering the ${ofStage ? "stage" : "journey"}.`}
      />
      {ofStage && (
        <p className={style.hint}>
          A customer who is still here then is flagged as overdue. If the time has already passed on entry, it is due
          immediately.
        </p>
      )}
      <DropdownField
        path={[...path, "move"]}
        label="Then move to"
        options={[["", ofStage ? "Stay in the stage" : "Exit as expired"], ...useStageOptions()]}
      />
      <ActionsSection path={[...path, "escalate"]} title="Actions when due" />
    </>
  );
}

export function DeadlinesSection({ path, title, hint }: { path: Path; title: string; hint: string }) {
  const form = useForm();
  const { journey, value, act } = form;
  return (
    <ListSection
      path={path}
      single={isMap(valueAt(value, path))}
      title={title}
      hint={hint}
      add={<AddButton what="deadline" onClick={() => act(appendAndOpenItem(path, { after: "" }))} />}
    >
      {itemPaths(value, path).map((item) => {
        const to = textOf(valueAt(value, [...item, "move"]));
        const move =
          to === "" ? [] : [`Move to ${journey.stages.find(({ name }) => name === to)?.title ?? humaniseId(to)}`];
        return (
          <SectionItem
            key={item.join(".")}
            path={item}
            noun="deadline"
            icon="flag"
            title={capitalise(dueLabel(valueAt(value, [...item, "after"])))}
            detail={[...timerLabels(form, [...item, "escalate"]), ...move].join(", ") || undefined}
          >
            <DeadlineFields path={item} />
          </SectionItem>
        );
      })}
    </ListSection>
  );
}
