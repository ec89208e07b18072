// Chooses the operator of a condition row.
import { type Operator, operatorLabels } from "../../document/condition";
import { type FieldType, isCommonOperator } from "../../document/field-types";
import { MORE_OPTION, useExpandableOptions } from "../short-list";
import { controlClass } from "./controls";
import style from "./rows.module.css";

interface OperatorSelectProps {
  operator: Operator;
  offered: readonly Operator[];
  type: FieldType | undefined;
  choose: (operator: Operator) => void;
}

/** Operators for other types stay available: the type is guessed from one value, and a number can be a Unix time. */
export function OperatorSelect({ operator, offered, type, choose }: OperatorSelectProps) {
  const all = [...new Set([...offered, operator])].map((value) => ({ value, isRare: !isCommonOperator(value, type) }));
  const { listed, hasMore, expand } = useExpandableOptions(all, operator);
  const options = (rare: boolean) =>
    listed
      .filter(({ isRare }) => isRare === rare)
      .map(({ value }) => (
        <option key={value} value={value}>
          {operatorLabels[value]}
        </option>
      ));
  const others = options(true);
  return (
    <select
      aria-label="Operator"
      className={`${controlClass} ${style.operator}`}
      value={operator}
      onChange={({ target }) =>
        target.value === MORE_OPTION.value ? expand(target) : choose(target.value as Operator)
      }
    >
      {options(false)}
      {others.length > 0 && <optgroup label={type ? "For other kinds of value" : "Less common"}>{others}</optgroup>}
      {hasMore && <option value={MORE_OPTION.value}>{MORE_OPTION.label}</option>}
    </select>
  );
}
