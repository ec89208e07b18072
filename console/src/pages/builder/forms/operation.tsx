// The form of an action whose endpoint has operations.
import type { EndpointOperation, OperationInput } from "../../../api";
import { type Path, isMap, textOf, humaniseId, valueAt } from "../../../document";
import type { ActionKind } from "../../../document/actions";
import { setOrRemove, combineEdits } from "../edits";
import { InlineCode } from "../../../components/inline-code";
import { useForm, useValue } from "./context";
import { ChipsField, Field, CheckboxField, PersonalisedText, DropdownField } from "./fields";
import { CommittingInput } from "./input";
import { KeyValueFields, parseValue, formatValue } from "./pairs";

/** The operations of the endpoint that the action at `path` names. */
export function useOperations(path: Path): EndpointOperation[] {
  const [to] = useValue([...path, "to"]);
  return useForm().known.operations.filter(({ endpoint }) => endpoint === to);
}

/** The first sentence of the description. */
export const operationTitle = ({ name, description }: EndpointOperation) =>
  description.split(". ")[0] || humaniseId(name);

export function InputField({ path, input }: { path: Path; input: OperationInput }) {
  const [value, setValue] = useValue(path);
  const label = `${humaniseId(input.name).replace(/\bid\b/i, "ID")}${input.optional ? " (optional)" : ""}`;
  const field = { path, label, hint: input.description && <InlineCode>{input.description}</InlineCode> };
  if (input.type === "map") return <KeyValueFields {...field} />;
  if (input.type === "boolean" && typeof value !== "string") return <CheckboxField {...field} />;
  if (input.type !== "list") return <PersonalisedText {...field} />;
  if (value === undefined || (Array.isArray(value) && value.every((item) => typeof item === "string")))
    return <ChipsField {...field} />;
  return (
    <Field {...field}>
      {(control) => (
        <CommittingInput
          {...control}
          code
          value={formatValue(value)}
          commit={(text, join) => setValue(text === "" ? undefined : parseValue(text), join)}
        />
      )}
    </Field>
  );
}

export function OperationFields({ path, kind }: { path: Path; kind: ActionKind }) {
  const { act, value } = useForm();
  // Only a webhook is subject to the contact policy, so only it can send a message.
  const operations = useOperations(path).filter(({ message }) => !message || kind === "webhook");
  const find = (name: string) => operations.find((operation) => operation.name === name);
  const inputsAt = kind === "webhook" ? [...path, "body"] : path;
  const named = textOf(valueAt(value, [...path, "operation"]));
  const operation = find(named || kind);
  const inputNames = (of: EndpointOperation | undefined) => of?.inputs.map(({ name }) => name) ?? [];
  const declared = [...inputNames(operation), ...(kind === "webhook" ? [] : ["to", "operation", "await"])];
  const given = valueAt(value, inputsAt);
  const choose = (name: string) => {
    const dropped = inputNames(operation).filter(
      (input) => !inputNames(find(name)).includes(input) && valueAt(given, [input]) !== undefined,
    );
    const removals = dropped.map((input) => setOrRemove([...inputsAt, input], undefined));
    act(combineEdits(...removals, setOrRemove([...path, "operation"], name === kind ? undefined : name)));
  };
  return (
    <>
      <DropdownField
        path={[...path, "operation"]}
        label="Operation"
        hint={
          operation && (
            <>
              <InlineCode>{operation.description}</InlineCode>
              {operation.message && " Opt-outs, frequency caps and quiet hours apply."}
            </>
          )
        }
        options={operations.map(({ name }) => [name, name])}
        fallback={find(kind)?.name}
        choose={choose}
      />
      {operation?.inputs.map((input) => (
        <InputField key={`${operation.name} ${input.name}`} path={[...inputsAt, input.name]} input={input} />
      ))}
      {isMap(given) && Object.keys(given).some((key) => !declared.includes(key)) && (
        <KeyValueFields path={inputsAt} label="Not used by this operation" noun="value" except={declared} />
      )}
    </>
  );
}
