// Edits that concern awaited actions: their result names, and transitions that wait for a task.
import { type Action, type Path, type Stage, type Value, isMap, parsePlainValue, valueAt } from "../../document";
import {
  actionResultNames,
  parseCompletionCondition,
  freeResultName,
  printCompletionCondition,
  withResultsRenamed,
} from "../../document/results";
import { type Edit, appendAndOpenItem, setOrRemove, combineEdits } from "./edits";
import { findStageInText } from "./gestures";

/**
 * Renames the result of the action at `path`. Conditions are updated too, unless another action shares the old name.
 */
export const renameResult =
  (path: Path, from: string, to: string): Edit =>
  (text) => {
    const root = parsePlainValue(text) ?? null;
    const shared = actionResultNames(root).filter((name) => name === from).length > 1;
    const edits = (value: Value, at: Path): Edit[] => {
      if (Array.isArray(value)) return value.flatMap((item, index) => edits(item, [...at, index]));
      if (isMap(value)) return Object.entries(value).flatMap(([key, item]) => edits(item, [...at, key]));
      const renamed = withResultsRenamed(value, new Map([[from, to]]));
      return renamed === value ? [] : [setOrRemove(at, renamed)];
    };
    return combineEdits(...(shared ? [] : edits(root, [])), setOrRemove([...path, "await"], to))(text);
  };

/** The tasks that are created while the customer is in a stage. */
export const tasksInStage = ({ actions, ways }: Stage): Action[] =>
  actions.filter(
    ({ kind, path }) =>
      kind === "task" &&
      path[2] !== "leave" &&
      (path[2] !== "transitions" || ways.some((way) => way.stays && way.path[3] === path[3])),
  );

/** Makes a transition wait for a task, and for the first of its outcomes that no other transition takes. */
export const waitForTask =
  (stage: Stage, transition: Path, task: Action): Edit =>
  (text) => {
    const root = parsePlainValue(text) ?? null;
    const name = task.awaited ?? freeResultName(root, "task");
    const used = stage.ways.flatMap(({ path }) => {
      const other = parseCompletionCondition(valueAt(root, [...path, "when"]));
      return other?.name === name && "outcome" in other ? other.outcome : [];
    });
    const outcome = task.outcomes.find((one) => !used.includes(one));
    return combineEdits(
      ...(task.awaited === undefined ? [setOrRemove([...task.path, "task", "await"], name)] : []),
      setOrRemove(
        [...transition, "when"],
        printCompletionCondition(outcome === undefined ? { name, status: "done" } : { name, outcome }),
      ),
    )(text);
  };

/** Makes a transition wait for the stage's first task, which is added if there is none. */
export const waitForFirstTask = (stageName: string, transition: Path): Edit =>
  combineEdits(
    (text) => {
      const stage = findStageInText(text, stageName);
      if (!stage || tasksInStage(stage).length > 0) return { changes: [] };
      const { changes } = appendAndOpenItem([...stage.path, "enter"], { task: {} })(text);
      return { changes, notice: `Added a task to ${stage.title}. Give it a title, a queue and its outcomes.` };
    },
    (text) => {
      const stage = findStageInText(text, stageName);
      const task = stage && tasksInStage(stage)[0];
      return stage && task ? waitForTask(stage, transition, task)(text) : { changes: [] };
    },
  );
