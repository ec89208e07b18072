// Chooses the field of the goal's signal that a nudge adds up as revenue.
import { useState } from "react";
import { SelectField } from "../../components";
import { fieldExpression, fieldName, useCatalogue } from "../../api/signals/catalogue";
import { amountOf, useMeanings } from "../../api/signals/meanings";
import { useSignalTitles } from "../../api/signals/signal-titles";

/** The usual names of an amount, the likeliest first. */
const AMOUNT_FIELD_PATTERNS = [/^(?:order[ _]?)?total$/i, /revenue$/i, /^amount$/i, /^value$/i];

/** The expression for the amount, and a field to choose it. Both are empty if the goal's meaning says what it earns. */
export function useRevenueChoice(workspace: string, goal: string) {
  const [chosen, setChosen] = useState<string>();
  const catalogue = useCatalogue(workspace);
  const meanings = useMeanings(workspace);
  const { typeOf } = useSignalTitles(workspace);
  const isKnown = [catalogue, meanings].every(({ data, error }) => (data ?? error) !== undefined);

  const findType = (name: string | undefined) => catalogue.data?.types.find(({ type }) => type === name);
  const { type = "", data = [] } = findType(goal) ?? findType(typeOf(goal)) ?? {};
  const hasMeaning = meanings.data?.events.some((event) => event.on.includes(type) && amountOf(event) !== undefined);
  const numeric = data.filter(({ kind, example }) => kind === "number" || /^"?-?\d+(?:\.\d+)?"?$/.test(example));
  const paths = hasMeaning ? [] : numeric.map(({ path }) => path);

  const [guess = ""] = AMOUNT_FIELD_PATTERNS.flatMap((usual) => paths.filter((path) => usual.test(fieldName(path))));
  const path = chosen ?? guess;
  const field = paths.length > 0 && (
    <SelectField label="Revenue of the goal" value={path} onChange={({ target }) => setChosen(target.value)}>
      <option value="">Don’t measure revenue</option>
      {paths.map((one) => (
        <option key={one} value={one}>
          {fieldName(one)}
        </option>
      ))}
    </SelectField>
  );
  return { isKnown, amount: path && fieldExpression("signal.data", path), field };
}
