import { expect, test } from "vitest";
import { printDivision, splitDivision } from "../../document/minor-units";
import { parseField, printField, splitAtFields } from "./field";

test.each([undefined, "vars.trigger_currency"])("an email's field keeps its division by %s", (currency) => {
  const division = printDivision(currency);
  const field = { expression: "item.amount", format: `${division}money`, fallback: "" };
  const [, source = ""] = splitAtFields(`Pay ${printField(field)} today`);
  expect(parseField(source)).toEqual(field);
  expect(splitDivision(field.format)).toEqual({ division, rest: "money" });
});
