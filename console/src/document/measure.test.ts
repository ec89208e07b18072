import { expect, test } from "vitest";
import { suggestRecipientLimit, suggestDailyLimit } from "./ceilings";
import { parseCondition, parseMembership } from "./condition";
import { blankRow, printCondition } from "./condition-edit";
import { conditionLabel, triggerLabel } from "./labels";
import { type MeasureCondition, audienceLabel, isUnfinished, parseMeasure, printMeasure } from "./measure";
import { emptyVocabulary } from "./wording/vocabulary";

const measure = (parts: Partial<MeasureCondition>): MeasureCondition => ({
  sum: undefined,
  within: "30d",
  where: "",
  operator: "at_least",
  signal: "shop.order",
  value: "2",
  ...parts,
});

test.each<[Partial<MeasureCondition>, string]>([
  [{ within: "" }, 'count("shop.order") >= 2'],
  [
    { within: "", sum: "signal.data.total", where: "signal.data.paid == true" },
    'sum("shop.order", signal.data.total, signal.data.paid == true) >= 2',
  ],
  [{}, 'count("shop.order", "30d") >= 2'],
  [{ operator: "is", value: "0", within: "1d12h" }, 'count("shop.order", "1d12h") == 0'],
  [{ sum: "signal.data.total", operator: "less", value: "-2.5" }, 'sum("shop.order", "30d", signal.data.total) < -2.5'],
  [{ sum: 'signal.data["a, b"]' }, 'sum("shop.order", "30d", signal.data["a, b"]) >= 2'],
  [
    { where: 'signal.data.tag in ["a", "😀)"] || signal.data.total > 1' },
    'count("shop.order", "30d", signal.data.tag in ["a", "😀)"] || signal.data.total > 1) >= 2',
  ],
  [
    { sum: "signal.data.total", where: "signal.data.paid == true" },
    'sum("shop.order", "30d", signal.data.total, signal.data.paid == true) >= 2',
  ],
])("the measure condition %j is printed as %s and parsed back", (parts, source) => {
  expect(printMeasure(measure(parts))).toBe(source);
  expect(parseMeasure(source)).toEqual(measure(parts));
  expect(isUnfinished(source)).toBe(false);
  // Combined with another condition, the measure is still parsed as a single item.
  expect(parseCondition(`customer.a && ${source}`).items[1]).toEqual({ kind: "expression", source });
});

test("a measure condition accepts unquoted signal types and periods", () => {
  expect(parseMeasure("count( shop.order,90d )>1")).toEqual(
    measure({ within: "90d", operator: "greater", value: "1" }),
  );
});

test.each<Partial<MeasureCondition>>([
  { signal: "" },
  { value: "" },
  { sum: "" },
  { sum: "", signal: "", within: "", value: "" },
  { where: printCondition(blankRow) },
  { sum: "", where: "signal.data.total >" },
])("a measure condition with %j is marked unfinished but is kept in the text", (parts) => {
  const source = printMeasure(measure(parts));
  const [first] = parseCondition(`${source} && customer.a`).items;
  expect(first).toEqual({ kind: "expression", source });
  expect(parseMeasure(source)).toEqual(measure(parts));
  expect(isUnfinished(`customer.a && (customer.b || ${source})`)).toBe(true);
});

test.each([
  "count(a, 1d) > count(b, 1d)",
  "count(a, 1d) + 1 > 2",
  "count(a, 1d) > customer.limit",
  'count(a, 1d) == "2"',
  "2 < count(a, 1d)",
  "count(a, 1d)",
  "count(a, 1d, true, true) > 1",
  "sum(a, 1d, signal.data.price * signal.data.amount) > 1",
  "count(a, 1d) > 1 ? true : false",
])("%s is not parsed as a measure row", (source) => expect(parseMeasure(source)).toBeUndefined());

test("an audience's condition reads as a sentence", () => {
  expect(audienceLabel('customer.plan == "pro" && !happened(app.login, 14d)')).toBe(
    "plan is pro and app.login did not happen in the last 14 days",
  );
  expect(
    audienceLabel("count(a.b, 1w, signal.data.x > 1) >= 2 || (sum(a.b, 2d, signal.data.x) < 5 && customer.y)"),
  ).toBe(
    "count of a.b (x is greater than 1) in the last week is at least 2 or (sum of x in a.b in the last 2 days is less than 5 and y is true)",
  );
});

test("audience membership in a journey's condition is parsed as a row", () => {
  expect(parseMembership('in_audience("vip")')).toEqual({ audience: "vip", member: true });
  expect(parseMembership("! in_audience()")).toEqual({ audience: "", member: false });
  expect(parseMembership("in_audience(a) == in_audience(b)")).toBeUndefined();
  expect(conditionLabel("!in_audience(key_accounts) && vars.a")).toBe("customer is not in Key accounts and a is true");
});

test("audience and date triggers have labels", () => {
  expect(triggerLabel({ joins: "dormant_pro", per_day: 5 })).toBe("Joins Dormant pro");
  expect(triggerLabel({ leaves: ["a", "b"], when: "vars.x" })).toBe("Leaves A or B, if x is true");
  expect(triggerLabel({ sequence: ["a.b", { joins: "vip" }] })).toBe("a.b, then Joins Vip");
  expect(triggerLabel({ date: "customer.birthday", every: "year", offset: "-3d", at: "09:00" })).toBe(
    "Every year 3 days before “birthday” at 09:00",
  );
  expect(triggerLabel({ date: "customer.renewal" })).toBe("On the date in “renewal”");
});

test("suggested sending limits allow for growth and stay within the server's bounds", () => {
  expect([0, 3, 50, 1_234, 50_000].map(suggestRecipientLimit)).toEqual([10, 13, 60, 1_500, 60_000]);
  expect([0, 12_345, 5_000_000].map((size) => suggestDailyLimit("audience", size))).toEqual([100, 1_300, 100_000]);
  expect(suggestDailyLimit("year", 1_000_000)).toBe(8_300);
});

test.each([
  [
    '!(has(purchases.last_at) && purchases.last_at + duration("90d") > now)',
    "they have placed no orders in the last 90 days",
  ],
  [
    "count(email.sent, signal.data.tracked == true) > count(email.sent, 90d, signal.data.tracked == true)",
    "they were sent a tracked email more than 90 days ago",
  ],
])("the ready audience of inactive readers puts %s into words", (source, words) => {
  expect(audienceLabel(source, { vocabulary: emptyVocabulary })).toBe(words);
});
