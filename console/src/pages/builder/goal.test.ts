import { expect, test } from "vitest";
import { applyChanges, parsePlainValue, valueAt } from "../../document";
import type { Edit } from "./edits";
import { chooseSignalGoal, chooseStageGoal, removeGoalAmount } from "./goal";

function goalAfter(edit: Edit, keys: string) {
  const text = `journey: a\n${keys}\nstages: [{ stage: done, end: neutral }]\n`;
  return valueAt(parsePlainValue(applyChanges(text, edit(text).changes)), ["goal"]);
}

test("a signal goal starts from the converting exit rule, with its filter", () => {
  const exit = "exit: [{ on: left }, { on: paid, where: signal.data.total > 0, outcome: converted }]";
  expect(goalAfter(chooseSignalGoal(), exit)).toEqual({ on: "paid", where: "signal.data.total > 0", within: "7d" });
  expect(goalAfter(chooseSignalGoal(), "exit: [{ on: left }]")).toEqual({ on: [], within: "7d" });
});

test("switching between a stage and a signal leaves none of the other kind's keys", () => {
  const signalGoal = "goal: { on: paid, amount: signal.data.total, within: 3d }";
  expect(goalAfter(chooseStageGoal("done"), signalGoal)).toEqual({ stage: "done", within: "3d" });
  expect(goalAfter(chooseSignalGoal(), "goal: { stage: done, within: 3d }")).toEqual({ on: [], within: "3d" });
  expect(goalAfter(chooseSignalGoal(), "goal: { stage: done, within: { months: 1 } }")).toEqual({
    on: [],
    within: "7d",
  });
});

test("removing the amount removes its currency, if there is one", () => {
  expect(goalAfter(removeGoalAmount, "goal: { on: paid, amount: a, currency: c }")).toEqual({ on: "paid" });
  expect(goalAfter(removeGoalAmount, "goal: { on: paid, amount: a }")).toEqual({ on: "paid" });
});
