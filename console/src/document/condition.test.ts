import { expect, test } from "vitest";
import {
  type Condition,
  type Operator,
  type FieldCondition,
  operandKindOf,
  operatorLabels,
  parseCondition,
} from "./condition";
import { blankRow, missingRowInput, printCondition } from "./condition-edit";
import { editRow, typeOfSample } from "./field-types";
import { conditionLabel } from "./labels";

const row = (parts: Partial<FieldCondition>): FieldCondition => ({ ...blankRow, field: "customer.x", ...parts });
const group = (match: "all" | "any", ...items: Condition[]): Condition => ({ kind: "group", match, items });

test.each([
  [{ value: "US" }, 'customer.x == "US"'],
  [{ value: 'say "hi" \\ && bye' }, 'customer.x == "say \\"hi\\" \\\\ && bye"'],
  [{ value: "42" }, "customer.x == 42"],
  [{ value: "42", asText: true }, 'customer.x == "42"'],
  [{ value: "007" }, 'customer.x == "007"'],
  [{ operator: "in", value: "NL, BE" }, 'customer.x in ["NL", "BE"]'],
  [{ operator: "in", value: "1, 2a" }, 'customer.x in ["1", "2a"]'],
  [{ operator: "not_in", value: "1, 2" }, "!(customer.x in [1, 2])"],
  [{ operator: "at_least", value: "-2.5" }, "customer.x >= -2.5"],
  [{ operator: "not_contains", value: "5" }, '!customer.x.contains("5")'],
  [{ operator: "starts", value: "https://a" }, 'customer.x.startsWith("https://a")'],
  [{ operator: "includes", value: "vip" }, '"vip" in customer.x'],
  [{ operator: "not_includes", value: "7", asText: true }, '!("7" in customer.x)'],
  [{ operator: "older", value: "30d" }, 'timestamp(customer.x) + duration("30d") <= now'],
  [
    { operator: "before", field: 'customer["Due date"]', value: "2027-01-05" },
    'timestamp(customer["Due date"]) < timestamp("2027-01-05")',
  ],
  [
    { operator: "on", value: "2026-12-31" },
    '(timestamp(customer.x) >= timestamp("2026-12-31") && timestamp(customer.x) < timestamp("2027-01-01"))',
  ],
  [{ operator: "not_set" }, "!has(customer.x)"],
  [{ operator: "false" }, "customer.x == false"],
] as [Partial<FieldCondition>, string][])("the condition row %j is printed as %s and parsed back", (parts, source) => {
  expect(printCondition(row(parts))).toBe(source);
  expect(parseCondition(source).items).toEqual([{ ...row(parts), source }]);
});

test("an unfinished condition row is printed and parsed back with any operator", () => {
  for (const operator of Object.keys(operatorLabels) as Operator[]) {
    for (const field of ["", "vars.a"]) {
      const unfinished = row({ field, operator });
      const [first, second] = parseCondition(printCondition(group("all", unfinished, unfinished))).items;
      expect([first, second]).toMatchObject([unfinished, unfinished]);
      expect(missingRowInput(unfinished)).toBe(
        field === "" ? "field" : operandKindOf(operator) === "none" ? undefined : "value",
      );
    }
  }
});

test("conditions are grouped by operator precedence and parentheses", () => {
  expect(conditionLabel('vars.a > 1 && vars.b == "x || y" || !customer.c')).toBe(
    "(a is greater than 1 and b is x || y) or c is false",
  );
  expect(conditionLabel("(vars.a > 1) && (has(vars.b) || vars.c)")).toBe(
    "a is greater than 1 and (b is set or c is true)",
  );
});

test.each([
  "size(vars.items) == 0",
  "vars.a == vars.b",
  "vars.a == 1 + 2",
  'vars.a == ""',
  'vars.a == "x\\ny"',
  'vars.a > "m"',
  'vars.a in ["x, y"]',
  'vars.a in [1, "2"]',
  'timestamp(vars.a) < timestamp("2027-02-30")',
  'timestamp(vars.a) < timestamp("2027-01-05T09:00")',
  "vars.a in []",
  "!(vars.a > 1 && vars.b)",
  "vars.a || vars.b ? vars.c : vars.d",
  "vars.items.exists(i, i.price > 5 && i.sale)",
  'vars.a.contains("x") == vars.b.contains("y")',
  'vars.a == r"\\" && vars.b',
  "vars.a // && vars.b",
  "(vars.a && vars.b",
  "true",
])("the expression %s cannot be shown as a condition row and is kept as written", (source) => {
  const parsed = parseCondition(source);
  expect(parsed.items).toEqual([{ kind: "expression", source }]);
  expect(printCondition(parsed)).toBe(source);
});

test("adding a condition row preserves the source text and meaning of the other rows", () => {
  const printWithAddedRow = (source: string) =>
    printCondition(group("all", ...parseCondition(source).items, row({ value: "1" })));
  expect(printWithAddedRow("vars.a=='x' && size(vars.b)>0")).toBe("vars.a=='x' && size(vars.b)>0 && customer.x == 1");
  expect(printWithAddedRow("vars.a ? vars.b : vars.c")).toBe("(vars.a ? vars.b : vars.c) && customer.x == 1");
  expect(printWithAddedRow("vars.a // why")).toBe("(vars.a // why\n) && customer.x == 1");
});

test.each([
  ['happened("a.b")', { signal: "a.b", happened: true, within: "" }, 'happened("a.b")'],
  ["! happened(a.b, 30d)", { signal: "a.b", happened: false, within: "30d" }, '!happened("a.b", "30d")'],
  ['happened(, "1d")', { signal: "", happened: true, within: "1d" }, 'happened(, "1d")'],
])("%s is parsed as a signal history condition", (source, parts, edited) => {
  expect(parseCondition(source).items).toEqual([{ kind: "history", ...parts, source }]);
  expect(printCondition({ kind: "history", ...parts })).toBe(edited);
});

test.each([
  ["text", "20095", 'customer.x == "10115"'],
  ["number", "3", "customer.x == 10115"],
  ["null", "", "customer.x == 10115"],
  ["boolean", "false", "customer.x == true"],
  ["list", '["a"]', '"10115" in customer.x'],
  ["list", "[1]", "10115 in customer.x"],
  ["text", "2026-12-31T09:00:00Z", "(timestamp(customer.x) + duration() > now && timestamp(customer.x) <= now)"],
])("a condition row adapts to a field of the kind %s, such as %s", (kind, example, source) => {
  const type = typeOfSample({ kind, example }, false);
  const all = Object.keys(operatorLabels) as Operator[];
  expect(printCondition(editRow({ ...blankRow, value: "10115" }, { field: "customer.x" }, type, all))).toBe(source);
});

test("a field of digits is compared as text, unless the condition already compares it as a number", () => {
  const printAfterEdit = (value: string) => printCondition(editRow(row({ value }), { value: "1067" }, "digits", []));
  expect(["", "150"].map(printAfterEdit)).toEqual(['customer.x == "1067"', "customer.x == 1067"]);
});

test("“did not open” stays one row when it leaves out readers who were not tracked", () => {
  const email = 'signal.data.journey == "broadcast.may"';
  const unread = {
    kind: "history",
    signal: "email.opened",
    happened: false,
    within: "90d",
    email,
    onlyTracked: true,
  } as const;
  const source = `(!happened("email.opened", "90d", ${email}) && happened("email.sent", "90d", ${email} && signal.data.tracked == true))`;
  expect(printCondition(unread)).toBe(source);
  expect(parseCondition(source).items).toEqual([{ ...unread, source }]);
  expect(parseCondition(`${source} || ${source}`).items).toMatchObject([unread, unread]);

  expect(printCondition({ ...unread, happened: true })).toBe(`happened("email.opened", "90d", ${email})`);
  expect(parseCondition(source.replace('"email.sent", "90d"', '"email.sent", "7d"')).items).toHaveLength(2);
});
