// The value of a condition row, in the control that suits its operator.
import { type FieldCondition, isNumber, operandKindOf } from "../../document/condition";
import { isDay } from "../../document/date-tests";
import { CommittingInput } from "./controls";
import { PeriodInput } from "./period-input";

export const checkNumber = (value: string) =>
  value === "" || isNumber(value) ? undefined : "Enter a number, such as 1250.5.";

interface ValueInputProps {
  row: FieldCondition;
  examples?: readonly string[];
  /** Only a number can equal the field. */
  numeric?: boolean;
  commit: (value: string, join?: boolean) => void;
}

/** Splits a list field's sample value into items. The sample may be truncated JSON, so it cannot simply be parsed. */
const sampleListItems = (example: string) =>
  example.startsWith("[") ? [...new Set(example.match(/(?<=[[,]")[^"\\]+(?="[,\]])/g))] : [example];

export function ValueInput({ row: { operator, value }, examples, numeric, commit }: ValueInputProps) {
  const operand = operandKindOf(operator);
  const input = { "aria-label": "Value", value, commit };
  switch (numeric && operand === "value" ? "number" : operand) {
    case "none":
      return null;
    case "duration":
      return <PeriodInput label="Period" text={value} commit={commit} />;
    case "day":
      return (
        <CommittingInput
          {...input}
          type="date"
          validate={(day) => (day === "" || isDay(day) ? undefined : "Enter a date with a four-digit year.")}
        />
      );
    case "number":
      return <CommittingInput {...input} placeholder="Number" suggestions={examples} validate={checkNumber} />;
    default:
      return (
        <CommittingInput
          {...input}
          placeholder={operand === "list" ? "A, B, C" : "Value"}
          suggestions={examples?.flatMap(sampleListItems)}
          validate={(text) => (/^(["']).*\1$/.test(text) ? "Enter the value without quotes." : undefined)}
        />
      );
  }
}
