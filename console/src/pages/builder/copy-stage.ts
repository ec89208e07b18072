// The builder's "Duplicate stage" command.
import {
  type Stage,
  ChangeComposer,
  type Value,
  addListItem,
  isMap,
  itemPaths,
  parsePlainValue,
  parseJourney,
  unfoldCollection,
  valueAt,
} from "../../document";
import { actionPaths, actionKindOf } from "../../document/actions";
import { firstUnusedId, slugify } from "../../document/ids";
import { actionResultName, actionResultNames, withResultsRenamed } from "../../document/results";
import type { EditResult } from "./edits";

function setKeyIfMap(owner: Value | undefined, key: string, next: Value) {
  if (isMap(owner)) owner[key] = next;
}

/** Adds a copy after a stage. The copy has its own result names and experiment, and nothing leads to it yet. */
export function duplicateStage(text: string, stage: Stage): EditResult {
  const reading = parseJourney(text);
  if (!("journey" in reading)) return { changes: [] };
  const { stages } = reading.journey;

  const taken = actionResultNames(reading.value);
  const results = new Map<string, string>();
  for (const name of new Set(actionResultNames(reading.value, stage.path)))
    results.set(name, firstUnusedId(name.replace(/_\d+$/, ""), [...taken, ...results.values()]));
  const copy = withResultsRenamed(valueAt(parsePlainValue(text), stage.path) ?? null, results);
  if (!isMap(copy)) return { changes: [] };
  for (const path of actionPaths(copy, [])) {
    const action = valueAt(copy, path);
    const name = results.get(actionResultName(action) ?? "");
    if (name !== undefined) setKeyIfMap(valueAt(action, [actionKindOf(action) ?? ""]), "await", name);
  }

  // The title as it is written, so that a copy of an unnamed stage is also named after its card.
  const written = stages.find(({ name }) => name === stage.name)?.title ?? stage.title;
  let title = `${written} copy`;
  for (let count = 2; stages.some((other) => other.title === title); count += 1) title = `${written} copy ${count}`;
  const id = firstUnusedId(
    slugify(title, "stage"),
    stages.map(({ name }) => name),
  );
  // A transition that restarts the stage restarts the copy.
  for (const [list, key] of [
    ["transitions", "to"],
    ["deadline", "move"],
  ] as const) {
    for (const path of itemPaths(copy, [list]))
      if (valueAt(copy, [...path, key]) === stage.name) setKeyIfMap(valueAt(copy, path), key, id);
  }
  if (stage.split)
    setKeyIfMap(
      copy["split"],
      "name",
      firstUnusedId(
        stage.split,
        stages.flatMap(({ split }) => split ?? []),
      ),
    );

  for (const email of actionPaths(copy, []).map((path) => valueAt(copy, [...path, "email"]))) {
    const test = valueAt(email, ["ab_test"]);
    if (typeof test === "string") setKeyIfMap(email, "ab_test", firstUnusedId(test, text.split(/\W+/)));
  }

  const { stage: _id, title: _title, ...rest } = copy;
  const index = Number(stage.path[1]) + 1;
  const steps = new ChangeComposer(text)
    .apply((now) => addListItem(now, ["stages"], index, { stage: id, title, ...rest }))
    .apply((now) => unfoldCollection(now, ["stages", index]));
  return {
    changes: steps.changes(),
    chosen: { stage: id },
    copied: { from: stage.name, to: id },
    notice: `Added ${title}.`,
  };
}
