// The part of the card editor that depends on the card's type.
import type { Card, Metric } from "../../../api/dashboards";
import { IconButton, SelectField, TextField } from "../../../components";
import { moved } from "../funnel";
import style from "./analytics.module.css";
import { calendarUnits, canSplitFunnel, isTime, models } from "./cards";
import { Activities, AddActivity, AxisOptions, type FormProps, type Known, optionsOf, VariableField } from "./fields";
import { MeasureFields } from "./measure-fields";
import { UnitFields } from "./unit-fields";

const windows = [
  ["1h", "1 hour"],
  ["1d", "1 day"],
  ["3d", "3 days"],
  ["7d", "7 days"],
  ["14d", "14 days"],
  ["30d", "30 days"],
  ["60d", "60 days"],
  ["90d", "90 days"],
  ["365d", "365 days"],
] as const;

function Window(props: { label: string; value: string | null | undefined; set: (window?: string) => void }) {
  const value = props.value ?? "";
  return (
    <SelectField label={props.label} value={value} onChange={({ target }) => props.set(target.value || undefined)}>
      <option value="">No limit</option>
      {optionsOf(windows)}
      {value !== "" && !windows.some(([window]) => window === value) && <option>{value}</option>}
    </SelectField>
  );
}

function Goals({ card, known, change }: FormProps) {
  const none = card.paths || card.stages_of ? "Default goal" : "Choose a goal…";
  return <Activities label="Goal" none={none} known={known} value={card.goals} set={(goals) => change({ goals })} />;
}

function MetricFields(props: FormProps) {
  const { card, known, change } = props;
  const exists = (axis: string) => axis !== "version" || card.stages_of !== undefined;
  const isTable = card.type === "pivot";
  return (
    <div className={style.fields}>
      <MeasureFields {...props} />
      {[card, ...Object.values(card.terms ?? {})].some(({ metric }) => metric === "conversion") && <Goals {...props} />}
      {card.type !== "number" && (
        <>
          <SelectField
            label={isTable ? "Rows" : "Group by"}
            value={card.by}
            onChange={({ target }) => change({ by: target.value })}
          >
            <AxisOptions variables={known.variables} allows={card.type === "line" ? isTime : exists} />
          </SelectField>
          <SelectField
            label={isTable ? "Columns" : "Split by"}
            value={card.split ?? ""}
            onChange={({ target }) => change({ split: target.value || undefined })}
          >
            <option value="">None</option>
            <AxisOptions variables={known.variables} allows={exists} />
          </SelectField>
        </>
      )}
      <UnitFields {...props} />
    </div>
  );
}

const titleOf = (step: string | readonly string[], { names }: Known) => [step].flat().map(names.title).join(" or ");

function FunnelFields({ card, known, change }: FormProps) {
  const { steps = [] } = card;
  const reorder = (next: Card["steps"]) => change({ steps: next, step_windows: undefined });
  return (
    <>
      {steps.length > 0 && (
        <ol className={style.steps} aria-label="Steps">
          {[...steps.entries()].map(([at, step]) => {
            const title = titleOf(step, known);
            const move = (to: number) => () => reorder(moved(steps, at, to));
            return (
              <li key={at} className={style.inline}>
                <span>
                  {at + 1}. {title}
                </span>
                <IconButton small icon="up" label={`Move ${title} up`} disabled={at === 0} onClick={move(at - 1)} />
                <IconButton
                  small
                  icon="down"
                  label={`Move ${title} down`}
                  disabled={at === steps.length - 1}
                  onClick={move(at + 1)}
                />
                <IconButton
                  small
                  icon="close"
                  label={`Remove ${title}`}
                  onClick={() => reorder(steps.toSpliced(at, 1))}
                />
              </li>
            );
          })}
        </ol>
      )}
      <div className={style.fields}>
        <AddActivity
          label="Add a step"
          prompt="Choose an activity…"
          known={known}
          add={(name) => change({ steps: [...steps, name] })}
        />
        <SelectField
          label="Split by"
          value={card.split ?? card.by ?? ""}
          onChange={({ target: { value } }) =>
            change(
              canSplitFunnel(value) ? { split: value, by: undefined } : { split: undefined, by: value || undefined },
            )
          }
        >
          <option value="">None</option>
          <optgroup label="Time of the first step">{optionsOf(calendarUnits)}</optgroup>
          <AxisOptions
            variables={known.variables}
            allows={(axis) => canSplitFunnel(axis) && (axis !== "version" || card.stages_of !== undefined)}
          />
        </SelectField>
        <SelectField
          label="Between steps"
          value={card.strict ? "strict" : ""}
          onChange={({ target }) => change({ strict: target.value === "strict" })}
        >
          <option value="">Other events may happen</option>
          <option value="strict">Nothing else may happen</option>
        </SelectField>
        {!card.strict && <Window label="Time for all steps" value={card.window} set={(window) => change({ window })} />}
        {!card.strict &&
          [...steps.slice(1).entries()].map(([at, step]) => (
            <Window
              key={at}
              label={`Time to reach ${titleOf(step, known)}`}
              value={card.step_windows?.[at]}
              set={(window) => {
                const limits = steps.slice(1).map((_, other) => card.step_windows?.[other] ?? null);
                change({ step_windows: limits.with(at, window ?? null) });
              }}
            />
          ))}
      </div>
    </>
  );
}

function CohortFields(props: FormProps) {
  const { card, change } = props;
  return (
    <div className={style.fields}>
      <SelectField label="Cohorts by" value={card.by} onChange={({ target }) => change({ by: target.value })}>
        <option value="week">Start week</option>
        <option value="month">Start month</option>
      </SelectField>
      <SelectField
        label="Metric"
        value={card.metric ?? "paths"}
        onChange={({ target }) => change({ metric: target.value as Metric })}
      >
        <option value="paths">Share that is active</option>
        <option value="conversion">Share that converts</option>
      </SelectField>
      {card.metric === "conversion" && <Goals {...props} />}
      <TextField
        label={card.by === "month" ? "Months to follow" : "Weeks to follow"}
        type="number"
        min={1}
        max={52}
        placeholder="8"
        value={card.periods ?? ""}
        onChange={({ target }) => change({ periods: Math.trunc(Math.abs(target.valueAsNumber)) || undefined })}
      />
    </div>
  );
}

function AttributionFields(props: FormProps) {
  const { card, known, change } = props;
  return (
    <div className={style.fields}>
      <Goals {...props} />
      <Activities
        label="Channels"
        none="All other activities"
        known={known}
        value={card.channels}
        set={(channels) => change({ channels })}
      />
      <SelectField
        label="Model"
        value={card.model ?? "linear"}
        onChange={({ target }) => change({ model: target.value })}
      >
        {optionsOf(models)}
      </SelectField>
      <Window label="Look back" value={card.window} set={(window) => change({ window })} />
      <VariableField
        label="Value of a conversion"
        none="None"
        known={known}
        value={card.variable}
        set={(variable) => change({ variable })}
      />
      <UnitFields {...props} />
    </div>
  );
}

export function TypeFields(props: FormProps) {
  if (props.card.type === "funnel") return <FunnelFields {...props} />;
  if (props.card.type === "cohort") return <CohortFields {...props} />;
  if (props.card.type === "attribution") return <AttributionFields {...props} />;
  return <MetricFields {...props} />;
}
