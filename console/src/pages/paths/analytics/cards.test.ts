import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { fieldName } from "../../../api/signals/catalogue";
import { type Card, CardCellSchema, CardResultSchema, CardUnit } from "../../../api/analytics/dashboards";
import { normaliseCard, missingChoices, toShortestStep } from "./cards";
import { exportColumns } from "./export";
import { applyEdit } from "./edits";
import { formatSelections, parseSelections } from "./filters";
import { formatChange, formatWithUnit } from "./formats";
import { renameTerm } from "./measure-fields";
import { routeToCard } from "./places";
import { parsePropertyInput } from "./properties";

const revenue: Card = {
  title: "Revenue",
  type: "bar",
  metric: "sum",
  variable: "total",
  variables: { total: "signal.data.total", plan: "signal.data.plan" },
  by: "first",
  period_of: "events",
};

test("normalising a card drops the keys that its type does not use", () => {
  expect(normaliseCard({ ...revenue, type: "line" })).toEqual({
    ...revenue,
    type: "line",
    by: "week",
    variables: { total: "signal.data.total" },
  });
  expect(normaliseCard({ ...revenue, type: "funnel", steps: ["a"], split: "vars.plan" })).toEqual({
    title: "Revenue",
    type: "funnel",
    steps: ["a"],
    split: "vars.plan",
    period_of: "events",
    variables: { plan: "signal.data.plan" },
  });
});

test("normalising a formula card keeps its terms' variables and drops a unit that does not apply", () => {
  const terms = { a: { metric: "sum", variable: "total" }, ab: {} } as const;
  const card = normaliseCard({ ...revenue, formula: "a / ab", terms, unit: { currency: "EUR" }, compare: "year" });
  expect(card).toMatchObject({ terms, unit: { currency: "EUR" }, variables: { total: "signal.data.total" } });
  expect(card).not.toHaveProperty("metric");
  expect(renameTerm(card, "a", "paid")).toEqual({ formula: "paid / ab", terms: { paid: terms.a, ab: {} } });
  expect(normaliseCard({ ...card, terms: undefined })).not.toHaveProperty("unit");
  expect(Object.keys(normaliseCard({ ...card, type: "cohort" }))).toEqual(["title", "type", "by", "period_of"]);
});

test("a card declares its conditions' variables, and is incomplete while a condition is unfinished", () => {
  const funnel: Card = { ...revenue, type: "funnel", steps: ["a", { is: "b", where: { "vars.total": { min: 0 } } }] };
  expect(normaliseCard(funnel).variables).toEqual({ total: "signal.data.total" });
  expect(normaliseCard(funnel, ["vars.plan"]).variables).toEqual(revenue.variables);
  expect(missingChoices(funnel)).toEqual([]);
  expect(missingChoices({ ...revenue, where: { "event.a": null } })).toEqual([]);
  for (const unfinished of [[], {}]) {
    const where = { "event.a": unfinished };
    for (const keys of [{ where }, { steps: [{ where }] }, { return: { where } }, { terms: { a: { where } } }])
      expect(missingChoices({ ...funnel, formula: "a", ...keys })).toEqual(["a value for each condition"]);
  }
});

test("a variable that only a filter uses stays declared", () => {
  for (const condition of [{ vars: { plan: "pro" } }, { where: { "vars.plan": "pro" } }])
    expect(normaliseCard({ ...revenue, filter: [condition] }).variables).toEqual(revenue.variables);
});

test("a card omits a start event that has no activities or conditions", () => {
  expect(
    normaliseCard({ title: "Retention", type: "cohort", start: toShortestStep({ is: [], where: {} }) }).start,
  ).toBeUndefined();
});

test("values entered by the user are saved as strings in the dashboard file", () => {
  const where = { "event.code": ["007", "NO", "1_000", "1e3", "true", "null", "1.10"] };
  const text = applyEdit("dashboard: sales\n", { add: { title: "Codes", type: "number", where } });
  for (const value of where["event.code"]) expect(text).toContain(`- "${value}"`);
});

test("property names are derived from catalogue paths and from user input", () => {
  expect(['["Due date"]', 'cart["Net total"].eur'].map(fieldName)).toEqual(["Due date", "cart.Net total.eur"]);
  expect(["item.sku", "customer.plan"].map(parsePropertyInput)).toEqual(["event.item.sku", "customer.plan"]);
});

test("a URL keeps the selected values of existing filters only", () => {
  const selections = parseSelections([{ title: "Plan", by: "vars.plan" }], ["Plan=a=b", "Plans=c", "Plan="]);
  expect(selections).toEqual([{ title: "Plan", values: ["a=b", ""] }]);
  expect(formatSelections(selections)).toEqual(["Plan=a=b", "Plan="]);
});

test("a column's values share one display format, but are exported as plain numbers", () => {
  const written = [4_200_157.7, 10_800_000, -0.001].map((value) =>
    formatWithUnit(value, CardUnit.NUMBER, { decimals: 2 }),
  );
  expect(written).toEqual(["4,200,157.70", "10,800,000.00", "0.00"]);
  const euros = { decimals: 2, currency: "EUR" };
  const cell = { value: 5, previous: { value: 0, terms: [{ value: 0 }] }, terms: [{ value: 10 }] };
  expect(formatChange(create(CardCellSchema, cell), euros)).toBe("+€5.00");
  const result = create(CardResultSchema, {
    columns: [{ label: "a / 2", format: euros }],
    rows: [{ cells: [cell] }],
    terms: [{ name: "a" }],
    comparison: { period: "2026-01-01" },
  });
  expect(exportColumns(result, 0).map(([title, value]) => [title, ...result.rows.map(value)])).toEqual([
    ["a / 2 (EUR)", 5],
    ["a / 2, previous (EUR)", 0],
    ["a / 2, change", undefined],
    ["a", 10],
    ["a, previous", 0],
  ]);
});

test("a custom date range is saved as plain dates, so that the card's time zone applies", () => {
  const { filter } = routeToCard("A", { page: "paths", view: "figures", since: "2026-03-01", until: "2026-03-31" });
  expect(filter).toEqual([{ begun: { from: "2026-03-01", to: "2026-04-01" } }]);
});

test("saved reports and funnels become cards", () => {
  expect(routeToCard("A", { page: "paths", view: "figures", stages: "loan", as: "drawing", figure: "ends" })).toEqual({
    title: "A",
    type: "line",
    stages_of: "loan",
    metric: "drop_offs",
    by: "month",
    split: "activity",
  });
  expect(routeToCard("B", { page: "paths", view: "funnel", step: ["a", "b"], within: "1h" })).toEqual({
    title: "B",
    type: "funnel",
    steps: ["a", "b"],
    window: "1h",
  });
});

test("editing a dashboard preserves its comments and string values", () => {
  const text = applyEdit("# For the board\ndashboard: a\n", {
    add: { title: "No", type: "number", activities: ["404"] },
  });
  expect(text).toContain("# For the board");
  expect(text).toContain('title: "No"');
  expect(text).toContain('"404"');
});

test("a card keeps its purchase while it uses the purchase's currency or amount", () => {
  const card: Card = { title: "Orders", type: "bar", purchase: { on: ["shop.order"] } };
  expect(normaliseCard({ ...card, by: "event.purchase.currency" }).purchase).toEqual(card.purchase);
  expect(normaliseCard({ ...card, metric: "sum", variable: "event.purchase.amount" }).purchase).toEqual(card.purchase);
  expect(normaliseCard({ ...card, by: "event.currency" }).purchase).toBeUndefined();
  expect(normaliseCard({ ...card, by: "earlier.(purchase)" }).purchase).toEqual(card.purchase);
});

test("a card keeps its list of items only while it or its dashboard uses them", () => {
  const card: Card = { title: "item.name", type: "bar", by: "item.name", items: "event.lines" };
  expect(normaliseCard(card).items).toBe("event.lines");
  expect(normaliseCard({ ...card, items: "event.items" })).not.toHaveProperty("items");
  expect(normaliseCard({ ...card, by: "event.item.sku" })).not.toHaveProperty("items");
  expect(normaliseCard({ ...card, by: "month" }, ["item.name"]).items).toBe("event.lines");
  expect(normaliseCard({ ...card, type: "funnel", steps: ["a"], split: "item.name" })).not.toHaveProperty("split");
});
