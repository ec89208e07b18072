// The condition row that tests the customer's orders.
import { type FieldCondition, type Operator, operatorLabels } from "../../document/condition";
import { editRow } from "../../document/field-types";
import { comparisonOperators } from "../../document/measure";
import {
  type PurchaseField,
  type PurchaseValue,
  canHavePeriod,
  printPurchaseField,
  purchaseValues,
} from "../../document/purchases";
import { Select, controlClass } from "./controls";
import { WhenInput } from "./period-input";
import style from "./rows.module.css";
import { ValueInput } from "./value-input";

const valueOptions = Object.entries(purchaseValues).map(([value, { title }]) => [value, title] as const);
const dayOperators = ["before", "since", "on"] as const;
const dateOperators = ["in_last", "older", ...dayOperators] as const;
const labelOf = (operator: Operator, isDate: boolean) =>
  isDate ? operatorLabels[operator].replace(/^is (?!.*set$)/, "was ") : operatorLabels[operator];

interface PurchaseFieldsProps {
  row: FieldCondition;
  field: PurchaseField;
  /** The journey has an order in hand, which is among the purchases. */
  handlesOrder: boolean;
  /** The condition cannot read the current time. */
  timeless: boolean;
  change: (row: FieldCondition, join?: boolean) => void;
}

export function PurchaseFields({ row, field, handlesOrder, timeless, change }: PurchaseFieldsProps) {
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
      <Select
        aria-label="Orders"
        className={`${controlClass} ${style.lead}`}
        value={field.value}
        options={valueOptions}
        choose={(value) => update({}, { ...field, value: value as PurchaseValue })}
      />
      <Select
        aria-label="Operator"
        className={`${controlClass} ${style.verb}`}
        value={row.operator}
        options={[...operators].map((operator) => [operator, labelOf(operator, kind === "date")])}
        choose={(operator) => update({ operator: operator as Operator })}
      />
      <ValueInput row={row} numeric commit={(value, join) => update({ value }, field, join)} />
      {canHavePeriod(field.value) && (
        <WhenInput text={field.within} commit={(within, join) => update({}, { ...field, within }, join)} />
      )}
      {kind === "amount" && <span className={style.word}>in your main currency</span>}
      {handlesOrder && <span className={style.word}>counting this order</span>}
    </>
  );
}
