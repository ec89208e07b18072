// The dialogs for who sees a block, and for what a list repeats over.
import { use, useState } from "react";
import { Checkbox, SelectField, TextField } from "../../components";
import {
  type Comparison,
  type ConditionRule,
  comparesNumbers,
  comparisons,
  parseCondition,
  printCondition,
  takesValue,
  valueProblem,
} from "../blocks/condition";
import { isValuePath } from "../blocks/field";
import type { Block, BlockOf } from "../blocks/model";
import { EditDialog } from "../text/edit-dialog";
import { AvailableFields, FieldChooser } from "../text/field-chooser";
import { useDesigner } from "./context";
import { withLoop } from "./lists";

const MAX_LOOP_ENTRIES = 10_000;

const RuleFields = ({ rule, setRule }: { rule: ConditionRule; setRule: (rule: ConditionRule) => void }) => (
  <>
    <FieldChooser label="Field" value={rule.field} choose={(field) => setRule({ ...rule, field })} />
    <SelectField
      label="Comparison"
      value={rule.comparison}
      onChange={({ target }) => setRule({ ...rule, comparison: target.value as Comparison })}
    >
      {comparisons.map((comparison) => (
        <option key={comparison}>{comparison}</option>
      ))}
    </SelectField>
    {takesValue(rule.comparison) && (
      <TextField
        label="Value"
        hint={
          comparesNumbers(rule.comparison)
            ? "Customers whose value is not a plain number, such as 1250.5, don’t see the block."
            : "Capital letters don’t matter. For a yes-or-no field, enter true or false."
        }
        defaultValue={rule.value}
        error={rule.value === "" ? undefined : valueProblem(rule)}
        onChange={({ target }) => setRule({ ...rule, value: target.value.trim() })}
      />
    )}
  </>
);

export function ConditionDialog({ block, close }: { block: Block; close: () => void }) {
  const { update } = useDesigner();
  const parsed = parseCondition(block.condition ?? "");
  const [rule, setRule] = useState<ConditionRule>(parsed ?? { field: "", comparison: "is", value: "" });
  const [liquid, setLiquid] = useState(parsed ? undefined : block.condition);
  const printed = isValuePath(rule.field) && !valueProblem(rule) ? printCondition(rule) : "";
  const condition = liquid?.trim() ?? printed;
  const hasDelimiters = /\{[{%]|%\}/.test(condition);
  const set = (next: string | undefined) => update(block, "condition", (current) => ({ ...current, condition: next }));

  return (
    <EditDialog
      title="Show this block only if"
      verb="Set condition"
      isReady={condition !== "" && !hasDelimiters}
      apply={() => set(condition)}
      remove={block.condition ? () => set(undefined) : undefined}
      close={close}
    >
      {liquid === undefined ? (
        <RuleFields rule={rule} setRule={setRule} />
      ) : (
        <TextField
          code
          data-first
          label="Condition"
          placeholder='customer.plan == "pro" and customer.country == "NL"'
          value={liquid}
          error={hasDelimiters ? "Write only the condition, without braces." : undefined}
          onChange={({ target }) => setLiquid(target.value)}
        />
      )}
      <Checkbox
        label="Write it in Liquid"
        checked={liquid !== undefined}
        onChange={({ target }) => setLiquid(target.checked ? printed : undefined)}
      />
    </EditDialog>
  );
}

export function LoopDialog({ block, close }: { block: BlockOf<"repeat">; close: () => void }) {
  const { update } = useDesigner();
  const fields = use(AvailableFields);
  const [loop, setLoop] = useState(block.loop);
  return (
    <EditDialog
      title="Repeat over a list"
      verb="Set list"
      isReady={isValuePath(loop.list)}
      apply={() => update(block, "loop", () => withLoop(block, loop, fields))}
      close={close}
    >
      <FieldChooser
        label="List"
        value={loop.list}
        choose={(list) => setLoop({ ...loop, list })}
        fits={({ isList }) => isList !== false}
      />
      <TextField
        label="Show at most"
        hint="A journey keeps only this many of a signal’s entries. Without a limit, a very long list raises an incident."
        type="number"
        min={1}
        max={MAX_LOOP_ENTRIES}
        placeholder="All entries"
        defaultValue={loop.limit}
        onChange={({ target }) => setLoop({ ...loop, limit: Number(target.value) || undefined })}
      />
    </EditDialog>
  );
}
