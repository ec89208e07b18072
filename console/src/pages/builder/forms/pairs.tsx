// Maps that are edited as rows of name and value: webhook bodies, record fields, the data of a test signal.
import { useState } from "react";
import { type Path, type Value, type ValueMap, isMap, renameKey, textOf, isWithinPath } from "../../../document";
import { isNumber } from "../../../document/condition";
import { Button, Checkbox, Icon, IconButton } from "../../../components";
import { type FieldGroup, FieldSelect, groupFields } from "../../../components/field-picker";
import { setOrRemove } from "../edits";
import { useForm, useValue } from "./context";
import { type FieldProps, ProblemMessages, TextValueField } from "./fields";
import style from "./forms.module.css";
import { CommittingInput } from "./input";
import { useAvailableFields, useSignalFields } from "./use-fields";

/** Typed text as a value: numbers, booleans and JSON keep their type, and anything else is text. */
export function parseValue(text: string): Value {
  if (!isNumber(text) && !/^(?:true$|false$|null$|["[{])/.test(text)) return text;
  try {
    return JSON.parse(text) as Value;
  } catch {
    return text;
  }
}

/** The reverse of `parseValue`. Text that would be read as another type is shown in quotes. */
export const formatValue = (value: Value): string =>
  typeof value === "string" && parseValue(value) === value && !/\n|^\s|\s$/.test(value) ? value : JSON.stringify(value);

/** Offered for a value that is a single expression, which is sent as text unless it ends with `| json`. */
function KeepTypeOption({ value, set }: { value: Value | undefined; set: (value: string) => void }) {
  const match = typeof value === "string" ? /^\{\{\s*((?:(?!\{\{).)+?)(\s*\|\s*json)?\s*\}\}$/s.exec(value) : null;
  if (!match) return null;
  return (
    <div className={style.whole}>
      <Checkbox
        label="Keep numbers, lists and true or false as they are"
        checked={match[2] !== undefined}
        onChange={({ target }) => set(`{{ ${match[1]}${target.checked ? " | json" : ""} }}`)}
      />
    </div>
  );
}

interface PairRowsProps {
  entries: ValueMap;
  /** Undefined removes the name. */
  set: (name: string, value: Value | undefined, join?: boolean) => void;
  rename: (from: string, to: string) => void;
  /** What a row is called: "field". */
  noun: string;
  checkName?: (name: string) => string | undefined;
  /** Values are expressions, which are always text. */
  expressions?: boolean;
  path?: Path;
  /** The fields that an empty value offers. */
  fields?: readonly FieldGroup[];
}

export function PairRows({ entries, set, rename, noun, checkName, expressions, path, fields }: PairRowsProps) {
  // A new row is not in the map until it has a name.
  const [adding, setAdding] = useState(false);
  const rows: [string, Value | undefined][] = Object.entries(entries);
  if (adding) rows.push(["", undefined]);
  return (
    <div className={style.conditions}>
      {rows.map(([name, value], index) => (
        // Keyed by position, so that a row keeps the focus when it is named.
        // oxlint-disable-next-line react/no-array-index-key
        <div key={index} className={style.entry} data-path={path && [...path, name].join(".")}>
          <div className={style.line}>
            <CommittingInput
              code
              whole
              // The user has just asked for this row.
              // oxlint-disable-next-line jsx-a11y/no-autofocus
              autoFocus={value === undefined}
              aria-label={`Name of ${noun} ${index + 1}`}
              placeholder="Name"
              value={name}
              validate={(next) =>
                next === ""
                  ? "Enter a name."
                  : Object.hasOwn(entries, next)
                    ? "This name is already used."
                    : checkName?.(next)
              }
              commit={(next) => {
                if (value === undefined) set(next, "");
                else rename(name, next);
                setAdding(false);
              }}
            />
            <CommittingInput
              code={expressions}
              className={style.wider}
              aria-label={`Value of ${noun} ${index + 1}`}
              placeholder="Value"
              readOnly={value === undefined}
              value={value === undefined ? "" : expressions ? textOf(value) : formatValue(value)}
              commit={(text, join) => set(name, expressions ? text : parseValue(text), join)}
            />
            {fields && value === "" && (
              <FieldSelect groups={fields} insert={(field) => set(name, expressions ? field : `{{ ${field} }}`)} />
            )}
            {path && !expressions && <KeepTypeOption value={value} set={(next) => set(name, next)} />}
          </div>
          <IconButton
            small
            icon="close"
            label={`Remove ${noun} ${index + 1}`}
            onClick={() => (value === undefined ? setAdding(false) : set(name, undefined))}
          />
        </div>
      ))}
      <div className={style.buttons}>
        <Button small look="quiet" onClick={() => setAdding(true)}>
          <Icon name="plus" size={14} /> Add {noun}
        </Button>
      </div>
    </div>
  );
}

interface KeyValueFieldsProps extends FieldProps, Partial<Pick<PairRowsProps, "noun" | "checkName" | "expressions">> {
  /** Keys of the map that have fields of their own. */
  except?: readonly string[];
}

export function KeyValueFields({
  path,
  label,
  hint,
  except,
  noun = "field",
  checkName,
  expressions,
}: KeyValueFieldsProps) {
  const { act, known, problems } = useForm();
  const [value, setValue] = useValue(path);
  const fields = [...useSignalFields(path), ...groupFields(useAvailableFields(path), known.values)];
  if (value !== undefined && !isMap(value))
    return (
      <TextValueField
        path={path}
        label={label}
        hint={hint}
        commit={(text, join) => setValue(text === "" ? undefined : parseValue(text), join)}
      />
    );
  const entries = Object.fromEntries(Object.entries(value ?? {}).filter(([name]) => !except?.includes(name)));
  const own = problems.filter(
    (p) => isWithinPath(p.path, path) && (!except || Object.hasOwn(entries, p.path[path.length] ?? "")),
  );
  return (
    <div className={style.field} role="group" aria-label={label} data-path={except ? undefined : path.join(".")}>
      <div className={style.label}>{label}</div>
      {hint && <p className={style.hint}>{hint}</p>}
      <PairRows
        path={path}
        entries={entries}
        noun={noun}
        expressions={expressions}
        fields={fields}
        checkName={(name) => (except?.includes(name) ? "This name has its own field in this form." : checkName?.(name))}
        set={(name, next, join) => act(setOrRemove([...path, name], next), join)}
        rename={(from, to) => act((text) => ({ changes: renameKey(text, [...path, from], to) }))}
      />
      <ProblemMessages problems={own} />
    </div>
  );
}
