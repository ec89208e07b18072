// The part of the card editor that says what a card measures: one metric, or a formula with its terms.
import { useState } from "react";
import { type Card, type Metric, MAX_FORMULA_TERMS, type MeasureTerm } from "../../../api/analytics/dashboards";
import { Button, IconButton, SelectField, TextField } from "../../../components";
import style from "./analytics.module.css";
import { measuresProperty, omitUnusedMetricOptions, metricOptionsFor } from "./cards";
import { ActivitiesField, AmountField, type FormProps, toOptions } from "./fields";
import { WhereFields } from "./where-fields";

interface TermFieldsProps extends Pick<FormProps, "card" | "known"> {
  term: MeasureTerm;
  set: (term: MeasureTerm) => void;
  /** Offers a formula among the metrics. */
  toFormula?: () => void;
}

function amountHint({ metric, variable = "event.", activities }: MeasureTerm): string | undefined {
  if (metric === "distinct") return "Each different value counts once, such as each order number.";
  if (variable.startsWith("item.")) return "Each item adds its own value.";
  if (variable.startsWith("event.")) return "Each counted event adds its own value.";
  if (variable.startsWith("customer.")) return "The customer’s current value.";
  return activities
    ? "Each amount counts at most once."
    : "Each path adds its latest value. For revenue, count only the purchase.";
}

/** Other menus list IDs only on request, but they are what distinct counts are for. */
const withIdentifiers = ({ properties }: FormProps["known"]) => ({
  properties: properties.map((one) => ({ ...one, isRare: one.from !== undefined })),
});

function TermFields({ card, known, term, set, toFormula }: TermFieldsProps) {
  const { metric = "paths", variable, activities } = term;
  return (
    <>
      <SelectField
        label="Metric"
        value={metricOptionsFor(card).some(([one]) => one === metric) ? metric : "paths"}
        onChange={({ target: { value } }) =>
          value === "formula" ? toFormula?.() : set({ ...term, metric: value as Metric })
        }
      >
        {toOptions(metricOptionsFor(card))}
        {toFormula && <option value="formula">Formula…</option>}
      </SelectField>
      {measuresProperty(term) && (
        <AmountField
          label="Property"
          none="Choose a property…"
          hint={amountHint(term)}
          known={metric === "distinct" ? withIdentifiers(known) : known}
          value={variable}
          set={(next) => set({ ...term, variable: next })}
        />
      )}
      <ActivitiesField
        label="Count only"
        none="All activities"
        known={known}
        value={activities}
        set={(next) => set({ ...term, activities: next })}
      />
    </>
  );
}

/** The keys of a card after one of its terms is renamed. */
export function renameTerm({ formula = "", terms = {} }: Card, from: string, to: string): Partial<Card> {
  const rename = (name: string) => (name === from ? to : name);
  return {
    formula: formula.replaceAll(/\w+/g, rename),
    terms: Object.fromEntries(Object.entries(terms).map(([name, term]) => [rename(name), term])),
  };
}

/** A term's name. While the text is invalid or taken, the term keeps its last valid name. */
function NameField({ card, change, name }: FormProps & { name: string }) {
  const [invalid, setInvalid] = useState<string>();
  // Always rename from the card as it was before typing began, because a half-typed name may collide with another name
  // in the formula.
  const [start, setStart] = useState<{ card: Card; name: string }>();
  const type = (text: string) => {
    const from = start ?? { card, name };
    setStart(from);
    const isValid = /^[a-z_]\w*$/i.test(text) && (text === name || !Object.hasOwn(card.terms ?? {}, text));
    setInvalid(isValid ? undefined : text);
    if (isValid) change(renameTerm(from.card, from.name, text));
  };
  return (
    <TextField
      label="Name"
      maxLength={32}
      value={invalid ?? name}
      error={invalid ? "Use a new name of letters, digits and _ that starts with a letter." : undefined}
      onChange={({ target }) => type(target.value)}
      onBlur={() => {
        setInvalid(undefined);
        setStart(undefined);
      }}
    />
  );
}

function FormulaFields(props: FormProps) {
  const { card, known, change } = props;
  const { formula = "", terms = {} } = card;
  const entries = Object.entries(terms);
  const [first] = Object.values(terms);
  const free = [..."abcdefgh"].find((name) => !Object.hasOwn(terms, name)) ?? "";
  return (
    <div className={style.formula}>
      <TextField
        label="Formula"
        hint="Combine the terms with + - * / and parentheses."
        spellCheck={false}
        autoCapitalize="none"
        value={formula}
        onChange={({ target }) => change({ formula: target.value })}
      />
      {[...entries.entries()].map(([at, [name, term]]) => (
        <fieldset key={at} aria-label={`Term ${at + 1}`}>
          <div className={style.fields}>
            <NameField {...props} name={name} />
            <TermFields
              card={card}
              known={known}
              term={term}
              set={(next) => change({ terms: { ...terms, [name]: next } })}
            />
            <WhereFields
              card={card}
              known={known}
              value={term.where}
              set={(where) => change({ terms: { ...terms, [name]: { ...term, where } } })}
            />
          </div>
          <IconButton
            small
            icon="close"
            label={`Remove term ${name}`}
            disabled={entries.length === 1}
            onClick={() => change({ terms: Object.fromEntries(entries.toSpliced(at, 1)) })}
          />
        </fieldset>
      ))}
      <div className={style.inline}>
        <Button
          small
          disabled={entries.length >= MAX_FORMULA_TERMS}
          onClick={() => change({ terms: { ...terms, [free]: {} } })}
        >
          Add term
        </Button>
        <Button
          small
          onClick={() =>
            change({ formula: undefined, terms: undefined, ...first, where: { ...card.where, ...first?.where } })
          }
        >
          Remove formula
        </Button>
      </div>
    </div>
  );
}

export function MeasureFields(props: FormProps) {
  const { card, known, change } = props;
  if (card.terms) return <FormulaFields {...props} />;
  const term = omitUnusedMetricOptions(card);
  const toFormula = () => change({ formula: "a / b", terms: { a: term, b: {} } });
  return <TermFields card={card} known={known} term={term} set={change} toFormula={toFormula} />;
}
