// The trigger and conditions of an entry trigger or exit rule.
import { type Path, type Value, isMap, textOf, valueAt } from "../../../document";
import { blankRow, printCondition } from "../../../document/condition-edit";
import { setOrRemove } from "../edits";
import { triggerKinds } from "../gestures";
import { TriggerConditions } from "./conditions";
import { useForm } from "./context";
import { Field, SignalsField } from "./fields";
import { Select } from "./input";
import { AudienceEntry, AudienceField, DateEntry } from "./on-demand";
import { VariableUpdateOffer } from "./variable-fields";

const ruleKindTitles = { ...triggerKinds, date: "On a date" };
const entryKinds = ["on", "joins", "leaves", "date"] as const;
const exitKinds = ["on", "joins", "leaves", "when"] as const;
type RuleKind = (typeof entryKinds | typeof exitKinds)[number];

export const ruleKindOf = (root: Value, path: Path): RuleKind =>
  entryKinds.find((key) => valueAt(root, [...path, key]) !== undefined) ?? (path[0] === "entry" ? "on" : "when");

const triggerKeys = [...entryKinds, "every", "offset", "at", "zone", "where", "per_day"];

/** The same rule with another trigger, which starts blank. Switching between joining and leaving keeps the audience. */
function withRuleKind(rule: Value | undefined, kind: RuleKind): Value {
  const old = isMap(rule) ? rule : {};
  const blank = printCondition(blankRow);
  const isKept = (key: string) => !triggerKeys.includes(key) && (key !== "when" || old[key] !== blank);
  const rest = Object.fromEntries(Object.entries(old).filter(([key]) => isKept(key)));
  if (kind === "on") return { on: [], ...rest };
  if (kind === "when") return { ...rest, when: textOf(old["when"]) || blank };
  if (kind === "date") return { date: "", every: "year", at: "09:00", zone: "customer.time_zone", ...rest };
  const [audience, limit] = [old["joins"] ?? old["leaves"], old["per_day"]];
  return { [kind]: audience ?? "", ...(audience && limit ? { per_day: limit } : {}), ...rest };
}

export function RuleTriggerFields({ path }: { path: Path }) {
  const { act, value } = useForm();
  const isEntry = path[0] === "entry";
  const kind = ruleKindOf(value, path);
  const key = [...path, kind];
  return (
    <>
      <Field path={[...path, "trigger"]} label="Trigger">
        {(control) => (
          <Select
            {...control}
            data-secondary
            value={kind}
            options={(isEntry ? entryKinds : exitKinds).map((one) => [one, ruleKindTitles[one]])}
            choose={(next) => act(setOrRemove(path, withRuleKind(valueAt(value, path), next as RuleKind)))}
          />
        )}
      </Field>
      {kind === "on" && <SignalsField path={key} label="Signal" />}
      {kind === "date" && <DateEntry path={path} />}
      {(kind === "joins" || kind === "leaves") &&
        (isEntry ? <AudienceEntry path={key} /> : <AudienceField path={key} />)}
      <TriggerConditions path={path} signal={kind === "on"} required={kind === "when"} />
      <VariableUpdateOffer path={path} />
    </>
  );
}
