import { expect, test } from "vitest";
import { parse } from "yaml";
import * as model from "./model";

const text = `# Kept by the form
paths: loan
goal: paid
order: [paid]
stages:
  - { stage: applied, on: web.form } # the first step
  - { stage: paid, all: [bank.sent, bank.received], within: 3d }
variables:
  amount: { type: number, from: signal.data.amount }
ends: { at: [paid] }
`;

function applyEdits(from: string, ...edits: ((definition: model.Definition) => model.Edit)[]): string {
  return edits.reduce((now, edit) => {
    const definition = model.parseDefinition(now);
    if (!definition) throw new Error(`The form cannot read:\n${now}`);
    return model.applyEdit(now, edit(definition));
  }, from);
}

test("form edits build a complete path definition from a blank one", () => {
  const stage = { name: "2024", trigger: "on", signals: [], within: "", where: "" } satisfies model.Stage;
  const built = applyEdits(
    model.starterDefinition("shop", "Shop: EU"),
    () => model.addStage("2024"),
    () => model.setSignals(0, stage, ["shop.*"]),
    () => model.setOrRemove(["ends", "after"], "never"),
    () => model.setVariable("plan", "signal.data.plan"),
  );
  expect(parse(built)).toEqual({
    paths: "shop",
    title: "Shop: EU",
    stages: [{ stage: "2024", on: ["shop.*"] }],
    ends: { after: "never" },
    variables: { plan: "signal.data.plan" },
  });
});

test("renaming a stage keeps its references and the comments", () => {
  const names = ["", "w", "won"].map((name) => (now: model.Definition) => model.renameStage(now, 1, name));
  const renamed = applyEdits(text, ...names, () => model.setVariable("amount", "signal.data.total"));
  expect(parse(renamed)).toMatchObject({
    goal: "won",
    order: ["won"],
    ends: { at: ["won"] },
    variables: { amount: { type: "number", from: "signal.data.total" } },
  });
  expect(renamed).toContain("# Kept by the form");
  expect(renamed).toContain("# the first step");
});

test("a stage that briefly has another stage's name during typing does not take over its references", () => {
  const names = ["paid", "paid late"].map((name) => (now: model.Definition) => model.renameStage(now, 0, name));
  expect(parse(applyEdits(text, ...names))).toMatchObject({ goal: "paid", ends: { at: ["paid"] } });
});

test("removing a stage removes its references", () => {
  const left = parse(applyEdits(text, (now) => model.removeStage(now, 1))) as object;
  expect(Object.keys(left)).toEqual(["paths", "stages", "variables"]);
});

test("the form rejects definitions that it cannot represent", () => {
  for (const other of ["paths: [", "- a", "stages: applied", "title: { a: b }", "goal: &a b\ntitle: *a"]) {
    expect(model.parseDefinition(other), other).toBeUndefined();
  }
});

test("an uploaded log can count live signals too", () => {
  const uploaded = 'paths: shop\ntouchpoints: ["paid"]\nlogs: ["shop"]\n';
  const withLive = applyEdits(uploaded, (definition) => model.setCountsLiveSignals(definition, true));
  expect(withLive).toContain("\nlogs: [shop, null]\n");
  const without = applyEdits(withLive, (definition) => model.setCountsLiveSignals(definition, false));
  expect(parse(without)).toEqual(parse(uploaded));
});
