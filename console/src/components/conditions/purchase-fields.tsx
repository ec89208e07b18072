// The condition row that tests the customer's orders.
import { type FieldCondition, type Operator, operatorLabels } from "../../document/condition";
import { blankRow } from "../../document/condition-edit";
import { editRow } from "../../document/field-types";
import { comparisonOperators } from "../../document/measure";
import {
  type PurchaseField,
  type PurchaseValue,
  canHavePeriod,
  printPurchaseField,
  purchaseValues,
} from "../../document/purchases";
import { DurationInput, Select, controlClass } from "./controls";
import style from "./rows.module.css";
import { ValueInput } from "./value-input";

export const blankPurchaseRow: FieldCondition = { ...blankRow, field: "purchases.count", operator: "at_least" };

const valueOptions = Object.entries(purchaseValues).map(([value, { title }]) => [value, title] as const);
const dayOperators = ["before", "since", "on"] as const;
const dateOperators = ["in_last", "older", ...dayOperators] as const;
const labelOf = (operator: Operator, isDate: boolean) =>
  isDate ? operatorLabels[operator].replace(/^is (?!.*set$)/, "was ") : operatorLabels[operator];

interface PurchaseFieldsProps {
  row: FieldCondition;
  field: PurchaseField;
  /** Only an audience can count the orders of a period. */
  hasPeriods: boolean;
  /** The condition cannot read the current time. */
  timeless: boolean;
  change: (row: FieldCondition, join?: boolean) => void;
}

export function PurchaseFields({ row, field, hasPeriods, timeless, change }: PurchaseFieldsProps) {
  const { kind } = purchaseValues[field.value];
  const operatorsOf = (value: PurchaseValue): readonly Operator[] => {
    if (purchaseValues[value].kind !== "date") return comparisonOperators;
    return timeless ? dayOperators : dateOperators;
  };
  const update = (parts: Partial<FieldCondition>, next = field, join?: boolean) => {
    const type = purchaseValues[next.value].kind === "date" ? "date" : "number";
    change(editRow(row, { ...parts, field: printPurchaseField(next) }, type, operatorsOf(next.value)), join);
  };
  const operators = new Set([...operatorsOf(field.value), row.operator]);
  return (
    <>
      <div className={`${style.line} ${style.whole}`}>
        <Select
          aria-label="Orders"
          className={`${controlClass} ${style.lead}`}
          value={field.value}
          options={valueOptions}
          choose={(value) => update({}, { ...field, value: value as PurchaseValue })}
        />
        {canHavePeriod(field.value) && (hasPeriods || field.within !== "") && (
          <>
            {field.within !== "" && <span className={style.word}>in the last</span>}
            <DurationInput
              control={{ "aria-label": "In the last", placeholder: "Ever" }}
              label="In the last"
              text={field.within}
              commit={(within, join) => update({}, { ...field, within }, join)}
            />
          </>
        )}
      </div>
      <Select
        aria-label="Operator"
        className={`${controlClass} ${style.lead}`}
        value={row.operator}
        options={[...operators].map((operator) => [operator, labelOf(operator, kind === "date")])}
        choose={(operator) => update({ operator: operator as Operator })}
      />
      <ValueInput row={row} numeric commit={(value, join) => update({ value }, field, join)} />
      {kind === "amount" && <span className={style.word}>in your main currency</span>}
    </>
  );
}
