// The journey's `reorder_within`, as one choice.
import { textOf } from "../../../document";
import { spellOutDuration } from "../../../document/duration";
import { DEFAULT_REORDER_PERIOD, REORDER_FEATURE_LEVEL } from "../../../document/feature-levels";
import { useForm, useValue } from "./context";
import { DropdownField } from "./fields";

const usualPeriods = ["1h", "1d", DEFAULT_REORDER_PERIOD, "7d"];

export function ReorderField() {
  const { featureLevel } = useForm().known;
  const path = ["reorder_within"];
  const [period] = useValue(path);
  if (period === undefined && featureLevel < REORDER_FEATURE_LEVEL) return null;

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
