import { expect, test } from "vitest";
import { applyChanges, parsePlainValue, valueAt } from "../../document";
import { renameResult, waitForFirstTask } from "./awaited";
import { duplicateStage } from "./copy-stage";
import { type Edit, combineEdits } from "./edits";
import { findStageInText, newTransition } from "./gestures";

const text = `journey: loan
stages:
  - stage: review
    enter: [{ task: { to: desk, await: true, outcomes: [good, bad] } }]
    transitions:
      - { to: done, when: action.task.result == "good" && action.score.status == "done" }
      - { to: review, after: 1d, do: [{ log: "{{ action.task.notes }} {{ signal.data.action.task.x }}" }] }
  - { stage: other, enter: [{ task: { to: desk, await: task_2 } }] }
  - { stage: empty }
  - { stage: done, end: converted }
`;

function stage(name: string) {
  const found = findStageInText(text, name);
  if (!found) throw new Error(`no stage ${name}`);
  return found;
}
const valueAfterEdit = (edit: Edit, ...path: (string | number)[]) =>
  valueAt(parsePlainValue(applyChanges(text, edit(text).changes)), ["stages", ...path]);

test("a duplicated stage waits for its own task, and the original is unchanged", () => {
  const edit: Edit = (now) => duplicateStage(now, stage("review"));
  expect(valueAfterEdit(edit, 0)).toEqual(valueAt(parsePlainValue(text), ["stages", 0]));
  expect(valueAfterEdit(edit, 1)).toEqual({
    stage: "review_copy",
    title: "Review copy",
    enter: [{ task: { to: "desk", await: "task_3", outcomes: ["good", "bad"] } }],
    transitions: [
      { to: "done", when: 'action.task_3.result == "good" && action.score.status == "done"' },
      { to: "review_copy", after: "1d", do: [{ log: "{{ action.task_3.notes }} {{ signal.data.action.task.x }}" }] },
    ],
  });
});

test("a task trigger adds a task with an unused result name", () => {
  const edit = combineEdits(
    (now) => newTransition(now, "empty", "", "task"),
    waitForFirstTask("empty", ["stages", 2, "transitions", 0]),
  );
  expect(valueAfterEdit(edit, 2)).toEqual({
    stage: "empty",
    enter: [{ task: { await: "task_3" } }],
    transitions: [{ to: "", when: 'action.task_3.status == "done"' }],
  });
});

test("renaming an action's result updates the conditions that use it", () => {
  const edit = renameResult(["stages", 0, "enter", 0, "task"], "task", "check");
  expect(valueAfterEdit(edit, 0, "transitions", 0, "when")).toBe(
    'action.check.result == "good" && action.score.status == "done"',
  );
});
