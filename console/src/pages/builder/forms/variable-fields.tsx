// The fields that say where a variable's value comes from, in its own form and beside a trigger.
import type { Path } from "../../../document";
import { Button } from "../../../components";
import { formatList } from "../../../format/numbers";
import {
  type Variable,
  maySupplyValue,
  readOwnVariables,
  setVariableSignals,
  setVariableSource,
  suggestSignals,
} from "../variable-signals";
import { readKeptFields } from "../signal-data/kept-fields";
import { receivedFieldTitle } from "../signal-data/received";
import { useForm } from "./context";
import { ExpressionField, ProblemMessages } from "./fields";
import style from "./forms.module.css";
import { SignalTypesField } from "./signal-fields";
import { enclosingSignalTypes } from "./use-fields";

export function VariableSourceFields({ variable }: { variable: Variable }) {
  const { journey, known, act } = useForm();
  const { name } = variable;
  const setSource = (from: string) =>
    act(setVariableSource(variable, from, suggestSignals(from, journey, known.properties)));
  return (
    <>
      <ExpressionField
        path={["variables", name, "from"]}
        label="Value from"
        hint={`Use it elsewhere as vars.${name}.`}
        commit={setSource}
      />
      <SignalTypesField
        path={["variables", name, "on"]}
        label="Updated by"
        placeholder="Any signal"
        hint="If you name none, any signal can overwrite the value, except those about emails."
      />
    </>
  );
}

/** Offers to let the trigger at `path` update the variables that ignore its signals, such as a rescheduled date. */
export function VariableUpdateOffer({ path }: { path: Path }) {
  const { value, known, signalData, act } = useForm();
  const types = enclosingSignalTypes(value, path).filter((type) => type !== "");
  const hasMeaning = (type: string) => signalData.meanings?.events.some((event) => event.on.includes(type));
  const offers = readOwnVariables(value).flatMap(({ name, from, on }) => {
    // An order has the same fields as a checkout, but it is another event.
    const others = types.filter((type) => !on.includes(type) && !(hasMeaning(type) && on.every(hasMeaning)));
    const ignored = others.filter((type) => maySupplyValue(type, from, known.properties));
    return on.length > 0 && ignored.length > 0 ? { name, on: [...new Set([...on, ...ignored])] } : [];
  });
  if (offers.length === 0) return null;

  return (
    <div className={style.field}>
      <p className={style.hint}>
        {types.length > 1 ? "Not all of these signals update" : "This signal doesn’t update"} the{" "}
        {offers.length > 1 ? "variables" : "variable"} {formatList(offers.map(({ name }) => `“${name}”`))}.
      </p>
      <div className={style.buttons}>
        {offers.map(({ name, on }) => (
          <Button key={name} small look="quiet" onClick={() => act(setVariableSignals(name, on))}>
            Update {name} too
          </Button>
        ))}{" "}
      </div>
    </div>
  );
}

/** Offers to let a transition's signals update the trigger's fields that they also have, such as a rescheduled date. */
export function FieldUpdateOffer({ path }: { path: Path }) {
  const { value, known, act } = useForm();
  const types = enclosingSignalTypes(value, path).filter((type) => !type.startsWith("email."));
  const offers = readKeptFields(value).flatMap(({ name, path: field, source, value: meant }) => {
    const suppliers = types.filter((type) => known.received.get(type)?.some((one) => one.path === field));
    const on = [...new Set([...source.types, ...suppliers])];
    return source.isTrigger && meant === undefined && on.length > source.types.length
      ? { name, on, title: receivedFieldTitle(field) }
      : [];
  });
  if (offers.length === 0) return null;

  return (
    <div className={style.buttons}>
      {offers.map(({ name, on, title }) => (
        <Button key={name} small look="quiet" onClick={() => act(setVariableSignals(name, on))}>
          Update “{title}” from this signal
        </Button>
      ))}
    </div>
  );
}

/** The problems of the signal fields that steps use. Those fields have no form of their own. */
export function KeptFieldProblems() {
  const { value, problems } = useForm();
  return readKeptFields(value).map(({ name }) => {
    const own = problems.filter(({ path }) => path[0] === "variables" && path[1] === name);
    return (
      own.length > 0 && (
        <div key={name} data-path={`variables.${name}`}>
          <ProblemMessages problems={own} />
        </div>
      )
    );
  });
}
