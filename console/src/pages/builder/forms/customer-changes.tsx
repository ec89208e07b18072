// The forms of the steps "Set attribute" and "Unsubscribe".
import { type Path, type Value, renameKey } from "../../../document";
import { attributeToSet } from "../../../document/customer-changes";
import { Combobox } from "../../../components/combobox";
import { pathTitle } from "../../../document/field-paths";
import { setOrRemove } from "../edits";
import { useForm, useValue } from "./context";
import { Field, PersonalisedText, useProblemsAt } from "./fields";
import style from "./forms.module.css";
import { controlClass } from "./input";
import { formatValue, parseValue } from "./pairs";

const SINGLE_FIELD_PATTERN = /^\{\{\s*((?:(?!\{\{).)+?)(?:\s*\|\s*json)?\s*\}\}$/s;

/** A value that is just one field keeps its type, so that a total can later be compared as a number. */
const toStoredValue = (text: string): Value => parseValue(text.replace(SINGLE_FIELD_PATTERN, "{{ $1 | json }}"));
const toShownValue = (value: Value) => formatValue(value).replace(SINGLE_FIELD_PATTERN, "{{ $1 }}");

function checkAttributeName(name: string): string | undefined {
  if (name === "") return "Enter a name.";
  if (name === "unsubscribed") return "Use an Unsubscribe step instead.";
  return name.startsWith("customer.") ? "Leave out “customer.”." : undefined;
}

export function SetAttributeFields({ path }: { path: Path }) {
  const { act, known } = useForm();
  const [body] = useValue(path);
  const [name, value] = attributeToSet(body) ?? [];
  const attributes = [...path, "attributes"];
  const setName = (next: string) =>
    act(
      name === undefined
        ? setOrRemove(attributes, { [next]: "" })
        : (text) => ({ changes: renameKey(text, [...attributes, name], next) }),
    );
  const names = known.fields.flatMap(
    (field) => /^customer\.(?!(?:id|email|unsubscribed)$)(\w+)$/.exec(field)?.[1] ?? [],
  );
  return (
    <>
      <Field path={attributes} problems={useProblemsAt(attributes, false)} label="Attribute">
        {(control) => (
          <Combobox
            {...control}
            className={controlClass}
            value={name ?? ""}
            choices={names.map((value) => ({
              value,
              title: pathTitle(value),
              detail: known.values.get(`customer.${value}`)?.[0],
            }))}
            toValue={String}
            validate={checkAttributeName}
            choose={setName}
          />
        )}
      </Field>
      {name !== undefined && (
        <PersonalisedText
          unformatted
          path={[...attributes, name]}
          label="Value"
          hint="Replaces the customer’s value. Numbers, true and false keep their type."
          value={toShownValue(value ?? null)}
          commit={(text, join) => act(setOrRemove([...attributes, name], toStoredValue(text)), join)}
        />
      )}
    </>
  );
}

export const UnsubscribeFields = () => (
  <p className={style.hint}>
    The customer gets no more messages from any journey or broadcast, except transactional ones, until they subscribe
    again.
  </p>
);
