// The journey's `reorder_within`, as one choice.
import { textOf } from "../../../document";
import { spellOutDuration } from "../../../document/duration";
import { DEFAULT_REORDER_PERIOD } from "../../../document/new-journey";
import { useValue } from "./context";
import { DropdownField } from "./fields";

const usualPeriods = ["1h", "1d", DEFAULT_REORDER_PERIOD, "7d"];

export function ReorderField() {
  const path = ["reorder_within"];
  const [period] = useValue(path);
  const periods = [...new Set([...usualPeriods, textOf(period)])].filter((one) => one !== "");
  return (
    <DropdownField
      path={path}
      label="If signals arrive out of order"
      options={[
        ...periods.map((one) => [one, `Catch up within ${spellOutDuration(one)}`] as const),
        ["", "Don’t catch up"],
      ]}
      hint={
        period === undefined
          ? "If “shipped” arrives before “paid”, the customer keeps waiting for “shipped”."
          : "If “shipped” arrives before “paid”, it still counts once “paid” arrives."
      }
    />
  );
}
