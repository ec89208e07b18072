// Edits conditions on properties: a list of values, a text or a range for each.
import { isOperatorObject } from "../../../routing/conditions";
import {
  type Card,
  type MatchOperators,
  useCards,
  type MatchValue,
  type PropertyConditions,
} from "../../../api/analytics/dashboards";
import { Chip, IconButton, SelectField, TextField } from "../../../components";
import style from "./analytics.module.css";
import { FIRST_TIME_PROPERTY, hasEmails, isHistoryProperty, sourceKeysOf } from "./cards";
import { SelectWithCustomValue, PropertySelect } from "./choosers";
import { type SourceVocabulary, toOptions } from "./fields";
import { propertyLabel } from "./properties";
import { useValueTitles, valueTitles } from "./titles";

interface WhereProps {
  card: Card;
  known: Pick<SourceVocabulary, "workspace" | "properties">;
  value: PropertyConditions | undefined;
  set: (where: PropertyConditions | undefined) => void;
}

function describeMatchValue(wanted: MatchValue): string {
  if (isOperatorObject(wanted)) {
    return "not" in wanted || "contains" in wanted
      ? JSON.stringify(wanted)
      : `${wanted.min ?? "any"} to ${wanted.max ?? "any"}`;
  }
  return wanted === null ? "Not set" : String(wanted);
}

/** The most common values of a property in a card's data source. */
function useCommonPropertyValues(workspace: string, card: Card, by: string): string[] {
  const { variables, purchase, items } = card;
  const probe: Card = { title: "Values", type: "number", ...sourceKeysOf(card), variables, purchase, items };
  const read = useCards({ workspace, cards: [probe], filters: [{ title: "Values", by }] }, { every: false });
  return read.data?.result.filters[0]?.values.filter((value) => value !== "") ?? [];
}

interface PropertyValuesFieldProps extends Pick<WhereProps, "card" | "known"> {
  property: string;
  values: readonly MatchValue[];
  set: (values: MatchValue[]) => void;
}

function PropertyValuesField({ card, known, property, values, set }: PropertyValuesFieldProps) {
  // The server offers text, but a file may have the same value as a number or a boolean.
  const chosen = new Set(values.map((one) => (typeof one === "object" ? one : String(one))));
  const common = useCommonPropertyValues(known.workspace, card, property);
  const titleOf = valueTitles(property, common, useValueTitles());
  const describe = (one: MatchValue) =>
    typeof one === "string" && hasEmails(card) ? titleOf(one) : describeMatchValue(one);
  const offered = [...common, null].filter((one) => !chosen.has(one));
  const add = (value: MatchValue) => set([...new Set([...values, value])]);
  return (
    <div className={style.picked}>
      <SelectWithCustomValue
        label="Value"
        none={values.length === 0 ? "Choose a value…" : "Add another…"}
        value={undefined}
        set={(json) => json && add(JSON.parse(json) as MatchValue)}
        options={offered.map((one) => ({ value: JSON.stringify(one), label: describe(one) }))}
        prompt="Type a value…"
        typed={{ label: "Value", done: add }}
      />
      {values.length > 0 && (
        <ul>
          {[...values.entries()].map(([at, one]) => (
            <li key={at}>
              <Chip description={describe(one)} remove={() => set(values.toSpliced(at, 1))}>
                {describe(one)}
              </Chip>
            </li>
          ))}
        </ul>
      )}
    </div>
  );
}

const rangeBounds = [
  ["min", "At least"],
  ["max", "At most"],
] as const;

const RangeFields = ({ range, set }: { range: MatchOperators; set: (range: MatchOperators) => void }) =>
  rangeBounds.map(([key, label]) => (
    <TextField
      key={key}
      label={label}
      type="number"
      step="any"
      value={range[key] ?? ""}
      onChange={({ target: { valueAsNumber } }) =>
        set({ ...range, [key]: Number.isFinite(valueAsNumber) ? valueAsNumber : undefined })
      }
    />
  ));

const operatorOptions = [
  ["values", "is any of"],
  ["not values", "is not"],
  ["text", "contains"],
  ["not text", "does not contain"],
  ["range", "is a number"],
] as const;

const singleOperator = (one: PropertyConditions[string]): MatchOperators =>
  isOperatorObject(one) && Object.keys(one).length === 1 ? one : {};

/** Takes a condition apart. One that the controls cannot express is shown as a single value. */
function splitCondition(wanted: PropertyConditions[string]): {
  isNegated: boolean;
  values?: MatchValue[];
  text?: string;
  range?: MatchOperators;
} {
  const { not } = singleOperator(wanted);
  const [isNegated, inner] = not === undefined ? [false, wanted] : [true, not];
  const text = singleOperator(inner).contains;
  if (text !== undefined) return { isNegated, text };
  if (isOperatorObject(wanted) && !("not" in wanted || "contains" in wanted)) return { isNegated, range: wanted };
  return { isNegated, values: [inner].flat() };
}

interface HistoryFieldProps {
  label: string;
  property: string;
  value: boolean;
  set: (value: boolean) => void;
}

function HistoryField({ label, property, value, set }: HistoryFieldProps) {
  const isFirstTime = property === FIRST_TIME_PROPERTY;
  return (
    <SelectField
      label={label}
      hint={isFirstTime ? "For this customer and activity." : "At the time of the event."}
      value={String(value)}
      onChange={({ target }) => set(target.value === "true")}
    >
      <option value="true">{isFirstTime ? "First time" : "Yes"}</option>
      <option value="false">{isFirstTime ? "Repeat" : "No"}</option>
    </SelectField>
  );
}

interface ConditionFieldsProps extends Pick<WhereProps, "card" | "known"> {
  label: string;
  property: string;
  wanted: PropertyConditions[string];
  set: (wanted: PropertyConditions[string]) => void;
}

function ConditionFields({ card, known, label, property, wanted, set }: ConditionFieldsProps) {
  if (isHistoryProperty(property) && typeof wanted === "boolean")
    return <HistoryField label={label} property={property} value={wanted} set={set} />;

  const { isNegated, values, text, range } = splitCondition(wanted);
  const put = (next: PropertyConditions[string], negates = isNegated) => set(negates ? { not: next } : next);
  const choose = (operator: string) =>
    put(
      operator === "range" ? {} : operator.endsWith("text") ? { contains: text ?? "" } : (values ?? []),
      operator.startsWith("not"),
    );
  return (
    <>
      <SelectField
        label={label}
        value={`${isNegated ? "not " : ""}${range ? "range" : values ? "values" : "text"}`}
        onChange={({ target }) => choose(target.value)}
      >
        {toOptions(operatorOptions)}
      </SelectField>
      {range && <RangeFields range={range} set={put} />}
      {text !== undefined && (
        <TextField label="Text" value={text} onChange={({ target }) => put({ contains: target.value })} />
      )}
      {values && (
        <PropertyValuesField
          card={card}
          known={known}
          property={property}
          values={values}
          set={(next) => put(next.length === 1 ? (next[0] ?? null) : next)}
        />
      )}
    </>
  );
}

/** A row for each condition. One without values or limits is unfinished, and keeps its card from being computed. */
export function WhereRows({ card, known, value = {}, set }: WhereProps) {
  const entries = Object.entries(value);
  return entries.map(([property, wanted], at) => {
    const label = known.properties.find((one) => one.value === property)?.label ?? propertyLabel(property);
    return (
      <fieldset key={property} className={style.condition} aria-label={`Where ${label}`}>
        <div className={style.fields}>
          <ConditionFields
            card={card}
            known={known}
            label={label}
            property={property}
            wanted={wanted}
            set={(next) => set({ ...value, [property]: next })}
          />
        </div>
        <IconButton
          small
          icon="close"
          label={`Remove the condition on ${label}`}
          onClick={() => set(entries.length > 1 ? Object.fromEntries(entries.toSpliced(at, 1)) : undefined)}
        />
      </fieldset>
    );
  });
}

const initialCondition = (property: string) => (isHistoryProperty(property) ? true : []);

interface AddProps {
  label?: string;
  hint?: string;
  inToolbar?: boolean;
}

export const AddPropertyCondition = ({
  known,
  value = {},
  set,
  label = "Where",
  hint,
  inToolbar,
}: Omit<WhereProps, "card"> & AddProps) => (
  <PropertySelect
    label={label}
    hint={hint}
    inToolbar={inToolbar}
    none="Add a condition…"
    value={undefined}
    set={(property) =>
      property &&
      set({
        ...value,
        [property]: Object.hasOwn(value, property) ? (value[property] ?? null) : initialCondition(property),
      })
    }
    options={known.properties.filter((one) => !Object.hasOwn(value, one.value))}
  />
);

/** The select that adds a condition, followed by the conditions. It belongs in a grid of fields. */
export const WhereFields = (props: WhereProps & AddProps) => (
  <>
    <AddPropertyCondition {...props} />
    <WhereRows {...props} />
  </>
);
