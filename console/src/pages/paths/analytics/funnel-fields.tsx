// The part of the card editor for funnels and time to convert.
import { useState } from "react";
import type { Card, EventStep } from "../../../api/analytics/dashboards";
import { Button, IconButton, SelectField } from "../../../components";
import { moveStep } from "../funnel";
import style from "./analytics.module.css";
import { calendarUnits, canSplitFunnel, isEventData, isHistoryProperty, stepPartsOf, toShortestStep } from "./cards";
import { PropertySelect, Select } from "./choosers";
import { AddActivitySelect, axisOptions, type FormProps, type SourceVocabulary, TimeWindowField } from "./fields";
import { AddPropertyCondition, WhereRows } from "./where-fields";

const stepTitle = (step: EventStep, { names }: SourceVocabulary) =>
  stepPartsOf(step).is.map(names.title).join(" or ") || "Any event";

function FunnelStepFields({ card, known, change }: FormProps) {
  const { steps = [], split_at: splitAt } = card;
  // The step that is getting a condition.
  const [adding, setAdding] = useState<number>();
  const positions = [...steps.keys()];
  /** `order` lists the steps that remain, by their positions so far. */
  const reorder = (order: number[]) => {
    setAdding(undefined);
    change({
      steps: order.map((at) => steps[at] ?? []),
      step_windows: undefined,
      split_at: typeof splitAt === "number" ? order.indexOf(splitAt - 1) + 1 || undefined : splitAt,
    });
  };
  return (
    <ol className={style.steps} aria-label="Steps">
      {[...steps.entries()].map(([at, step]) => {
        const title = stepTitle(step, known);
        const { is, where } = stepPartsOf(step);
        const move = (to: number) => () => reorder(moveStep(positions, at, to));
        const set = (next: Card["where"]) => {
          setAdding(undefined);
          // A step without activities is defined only by its conditions, so removing the last one removes the step.
          if (next === undefined && is.length === 0) reorder(positions.toSpliced(at, 1));
          else change({ steps: steps.with(at, toShortestStep({ is, where: next })) });
        };
        return (
          <li key={at}>
            <div className={style.inline}>
              <span>
                {at + 1}. {title}
              </span>
              <Button
                small
                look="quiet"
                aria-label={`Add a condition to ${title}`}
                aria-expanded={adding === at}
                onClick={() => setAdding(adding === at ? undefined : at)}
              >
                Add a condition
              </Button>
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
                onClick={() => reorder(positions.toSpliced(at, 1))}
              />
            </div>
            <WhereRows card={card} known={known} value={where} set={set} />
            {adding === at && (
              <div className={style.fields}>
                <AddPropertyCondition known={known} value={where} set={set} />
              </div>
            )}
          </li>
        );
      })}
    </ol>
  );
}

function SplitFields({ card, known, change }: FormProps) {
  const isAxisAvailable = (axis: string) => axis !== "version" || card.stages_of !== undefined;
  return (
    <>
      <PropertySelect
        label="Split by"
        none="None"
        value={card.split ?? card.by}
        set={(to) => change(to && canSplitFunnel(to) ? { split: to, by: undefined } : { split: undefined, by: to })}
        options={[
          ...calendarUnits.map(([value, label]) => ({ value, label, group: "Time of the first step" })),
          ...axisOptions(known.properties, (axis) => canSplitFunnel(axis) && isAxisAvailable(axis)),
        ]}
      />
      {/* Attributes and groups are the same at every step. */}
      {(isEventData(card.split) || isHistoryProperty(card.split) || card.split_at !== undefined) && (
        <Select
          label="Take the value from"
          none="The first step that has it"
          value={card.split_at === "first" ? undefined : card.split_at?.toString()}
          set={(to) => change({ split_at: to === "last" ? to : Number(to) || undefined })}
          options={[
            { value: "last", label: "The last step that has it" },
            ...(card.steps ?? []).map((step, at) => ({
              value: `${at + 1}`,
              label: `Step ${at + 1}: ${stepTitle(step, known)}`,
            })),
          ]}
        />
      )}
    </>
  );
}

/** The properties that steps can have in common. Other menus hide IDs, but here they are the usual choice. */
const sharedPropertyOptions = ({ properties }: SourceVocabulary) =>
  properties.filter(({ value }) => isEventData(value)).map((one) => ({ ...one, isRare: one.from !== undefined }));

export function FunnelFields(props: FormProps) {
  const { card, known, change } = props;
  const { steps = [] } = card;
  return (
    <>
      {steps.length > 0 && <FunnelStepFields {...props} />}
      <div className={style.fields}>
        <AddActivitySelect
          label="Add a step"
          prompt="Choose an activity…"
          known={known}
          add={(name) => change({ steps: [...steps, name] })}
        />
        {card.type === "funnel" && <SplitFields {...props} />}
        <PropertySelect
          label="Same in every step"
          none="Only the customer"
          hint="Such as the order or the campaign."
          value={card.same}
          set={(same) => change({ same })}
          options={sharedPropertyOptions(known)}
        />
        <SelectField
          label="Between steps"
          value={card.strict ? "strict" : ""}
          onChange={({ target }) => change({ strict: target.value === "strict" })}
        >
          <option value="">Other events may happen</option>
          <option value="strict">Nothing else may happen</option>
        </SelectField>
        {!card.strict && (
          <TimeWindowField label="Time for all steps" value={card.window} set={(window) => change({ window })} />
        )}
        {!card.strict &&
          [...steps.slice(1).entries()].map(([at, step]) => (
            <TimeWindowField
              key={at}
              label={`Time to reach ${stepTitle(step, known)}`}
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
