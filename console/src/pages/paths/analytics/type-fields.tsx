// The part of the card editor that depends on the card's type.
import type { Metric } from "../../../api/analytics/dashboards";
import { PURCHASE_ACTIVITY, PURCHASE_AMOUNT } from "../../../api/analytics/purchase";
import { Checkbox, SelectField, TextField, useDeveloperMode } from "../../../components";
import style from "./analytics.module.css";
import {
  calendarUnits,
  hasSteps,
  isEventData,
  isLifetimeValue,
  isTimeAxis,
  attributionModels,
  stepPartsOf,
  toShortestStep,
  type FunnelStepFields,
} from "./cards";
import { PropertySelect, Select } from "./choosers";
import { ActivitiesField, AmountField, axisOptions, type FormProps, toOptions, TimeWindowField } from "./fields";
import { FunnelFields } from "./funnel-fields";
import { MeasureFields } from "./measure-fields";
import { hasPurchase } from "./purchase";
import { UnitFields } from "./unit-fields";
import { WhereFields } from "./where-fields";

function GoalsField({ card, known, change }: FormProps) {
  const none = card.paths || card.stages_of ? "Default goal" : "Choose a goal…";
  return (
    <ActivitiesField label="Goal" none={none} known={known} value={card.goals} set={(goals) => change({ goals })} />
  );
}

function MetricFields(props: FormProps) {
  const { card, known, change } = props;
  const isAxisAvailable = (axis: string) => axis !== "version" || card.stages_of !== undefined;
  const isTable = card.type === "pivot";
  const Axis = card.type === "line" ? Select : PropertySelect;
  return (
    <div className={style.fields}>
      <MeasureFields {...props} />
      {[card, ...Object.values(card.terms ?? {})].some(({ metric }) => metric === "conversion") && (
        <GoalsField {...props} />
      )}
      {card.type !== "number" && (
        <>
          <Axis
            label={isTable ? "Rows" : "Group by"}
            value={card.by}
            set={(by) => change({ by })}
            options={axisOptions(known.properties, card.type === "line" ? isTimeAxis : isAxisAvailable)}
          />
          <PropertySelect
            label={isTable ? "Columns" : "Split by"}
            none="None"
            value={card.split}
            set={(split) => change({ split })}
            options={axisOptions(known.properties, isAxisAvailable)}
          />
        </>
      )}
      <UnitFields {...props} />
    </div>
  );
}

interface EventFieldsProps extends FormProps {
  label: string;
  step: "start" | "return";
  /** The label shown when no activity is selected. */
  none?: string;
}

function EventFields({ card, known, change, label, step, none = "Any event" }: EventFieldsProps) {
  const parts = stepPartsOf(card[step]);
  const set = (next: Partial<FunnelStepFields>) => change({ [step]: toShortestStep({ ...parts, ...next }) });
  return (
    <fieldset className={`${style.event} ${style.fields}`} aria-label={label}>
      <ActivitiesField label={label} none={none} known={known} value={parts.is} set={(is) => set({ is })} />
      <WhereFields card={card} known={known} value={parts.where} set={(where) => set({ where })} />
    </fieldset>
  );
}

const cohortPeriods = [
  ["day", "Start day", "Days"],
  ["week", "Start week", "Weeks"],
  ["month", "Start month", "Months"],
] as const;

function CohortFields(props: FormProps) {
  const { card, known, change } = props;
  return (
    <div className={style.fields}>
      <SelectField label="Cohorts by" value={card.by} onChange={({ target }) => change({ by: target.value })}>
        {toOptions(cohortPeriods.map(([period, label]) => [period, label]))}
      </SelectField>
      <SelectField
        label="Metric"
        value={card.metric ?? "paths"}
        onChange={({ target }) => change({ metric: target.value as Metric })}
      >
        <option value="paths">Share that returns</option>
        <option value="conversion">Share that converts</option>
        <option value="sum" disabled={card.stages_of !== undefined}>
          Lifetime value
        </option>
      </SelectField>
      {isLifetimeValue(card) && (
        <AmountField
          label="Amount"
          none="Choose a property…"
          known={known}
          value={card.variable}
          set={(variable) => change({ variable })}
        />
      )}
      <UnitFields {...props} />
      {card.metric === "conversion" && <GoalsField {...props} />}
      <TextField
        label={`${cohortPeriods.find(([period]) => period === card.by)?.[2]} to follow`}
        type="number"
        min={1}
        max={52}
        placeholder="8"
        value={card.periods ?? ""}
        onChange={({ target }) => change({ periods: Math.trunc(Math.abs(target.valueAsNumber)) || undefined })}
      />
      {card.paths !== undefined && (
        <Select
          label="Follow"
          value={card.of ?? "customers"}
          set={(of) => change({ of: of === "paths" ? of : undefined })}
          options={[
            { value: "customers", label: "Customers" },
            { value: "paths", label: "Paths" },
          ]}
        />
      )}
      <EventFields {...props} label="Start event" step="start" />
      {isLifetimeValue(card) && (
        <EventFields {...props} label="Events to add up" step="return" none="Same as the start" />
      )}
      {card.metric === undefined && <EventFields {...props} label="Return event" step="return" />}
    </div>
  );
}

function AttributionFields(props: FormProps) {
  const { card, known, change } = props;
  return (
    <div className={style.fields}>
      <GoalsField {...props} />
      <PropertySelect
        label="Channel"
        none="The activity"
        hint={card.channel && "A touch is an event that has this property."}
        value={card.channel}
        set={(channel) => change({ channel })}
        options={known.properties.filter(({ value }) => isEventData(value))}
      />
      <ActivitiesField
        label="Touches"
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
        {toOptions(attributionModels.filter(([model]) => model !== "shapley" || model === card.model))}
      </SelectField>
      <Select
        label="Credit a touch with"
        none="The next conversion only"
        value={card.credit === "every" ? card.credit : undefined}
        set={(credit) => change(credit ? { credit: "every", window: card.window ?? "7d" } : { credit: undefined })}
        options={[{ value: "every", label: "Every conversion in the window" }]}
      />
      <TimeWindowField label="Look back" value={card.window} set={(window) => change({ window })} />
      <AmountField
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

function EmailFields(props: FormProps) {
  const { card, known, change } = props;
  const isDeveloper = useDeveloperMode();
  const hasOwnAmount = card.variable !== undefined && card.variable !== PURCHASE_AMOUNT;
  const usesWorkspacePurchase = hasPurchase(known) && !hasOwnAmount && !isDeveloper;
  return (
    <div className={style.fields}>
      <Select
        label="Group by"
        none="Message"
        value={card.by}
        set={(by) => change({ by })}
        options={[
          { value: "journey", label: "Journey" },
          ...calendarUnits.map(([value, label]) => ({ value, label, group: "Time of sending" })),
        ]}
      />
      {usesWorkspacePurchase ? (
        <Checkbox
          label="Show revenue"
          checked={card.variable !== undefined}
          onChange={({ target }) => change({ variable: target.checked ? PURCHASE_AMOUNT : undefined })}
        />
      ) : (
        <AmountField
          label="Revenue"
          none="None"
          known={known}
          value={card.variable}
          set={(variable) => change({ variable })}
        />
      )}
      {card.variable && (
        <>
          {!usesWorkspacePurchase && (
            <ActivitiesField
              label="Purchase"
              none="Choose an activity…"
              known={known}
              value={card.activities}
              set={(activities) => change({ activities })}
            />
          )}
          <TimeWindowField
            label="Time to purchase"
            none={card.activities?.includes(PURCHASE_ACTIVITY) ? "Default: as on Home" : "Default: 7 days"}
            value={card.window}
            set={(window) => change({ window })}
          />
        </>
      )}
      <UnitFields {...props} />
    </div>
  );
}

export function TypeFields(props: FormProps) {
  if (hasSteps(props.card)) return <FunnelFields {...props} />;
  if (props.card.type === "emails") return <EmailFields {...props} />;
  if (props.card.type === "cohort") return <CohortFields {...props} />;
  if (props.card.type === "attribution") return <AttributionFields {...props} />;
  return <MetricFields {...props} />;
}
