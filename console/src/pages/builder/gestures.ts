// Edits to the structure of a journey: stages, transitions, names and IDs.
import {
  type Journey,
  type Path,
  ChangeComposer,
  type Stage,
  type Value,
  type ValueMap,
  type Transition,
  addListItem,
  isMap,
  itemPaths,
  moveListItem,
  parsePlainValue,
  parseJourney,
  removeAtPath,
  renameStageInText,
  stepSignalTypes,
  textOf,
  unfoldCollection,
  valueAt,
  editAndWrap,
} from "../../document";
import { titleOr } from "../../document/placeholder-titles";
import type { ActionKind } from "../../document/actions";
import { blankRow, printCondition } from "../../document/condition-edit";
import { firstUnusedId, isDerivedId, isId, slugify } from "../../document/ids";
import { NEUTRAL_OUTCOME } from "../../document/outcomes";
import type { DiagramSelection } from "../../components/drawing";
import { pluralise } from "../../format/numbers";
import {
  type Edit,
  type EditResult,
  appendAndOpenItem,
  moveItem,
  setOrRemove,
  removeItem,
  combineEdits,
} from "./edits";
import { passThroughTransition, targetPath } from "./steps/flow";
import { withUnusedEndsRemoved } from "./steps/unused-ends";

const emptyEditResult: EditResult = { changes: [] };
export const UNDO_HINT = "Press Ctrl Z to undo.";

function tryParseJourney(text: string): Journey | undefined {
  const reading = parseJourney(text);
  return "journey" in reading ? reading.journey : undefined;
}

const parseStages = (text: string) => tryParseJourney(text)?.stages ?? [];
export const findStageInText = (text: string, name: string): Stage | undefined =>
  parseStages(text).find((s) => s.name === name);
const parseStageIds = (text: string) => parseStages(text).map(({ name }) => name);

export const BLANK_TITLE = "New journey";

/** A blank journey. It contains no sample values, so nothing can be published by accident. */
export const blankJourney = (taken: readonly string[], zone?: string, restarts = false) =>
  `journey: ${firstUnusedId("new_journey", taken)}\ntitle: ${BLANK_TITLE}\n${zone ? `zone: ${zone}\n` : ""}${restarts ? "reentry: { mode: after_exit, restart: true }\n" : ""}entry:\n  - on: []\nstages: []\n`;

/** Adds a stage after the given one, or else before the first end stage. With an outcome, adds an end stage last. */
export function newStage(text: string, after?: string, outcome?: string): EditResult {
  if (!tryParseJourney(text)) return emptyEditResult;
  const stages = parseStages(text);
  const name = firstUnusedId(outcome === NEUTRAL_OUTCOME ? "finished" : (outcome ?? "new_stage"), parseStageIds(text));
  const previous = stages.findIndex((s) => s.name === after && s.end === undefined);
  const next = previous >= 0 ? stages[previous + 1] : stages.find((s) => s.end !== undefined);
  const index = Number((outcome === undefined ? next?.path[1] : undefined) ?? Number(stages.at(-1)?.path[1] ?? -1) + 1);
  const steps = new ChangeComposer(text)
    .apply((now) =>
      addListItem(now, ["stages"], index, { stage: name, ...(outcome !== undefined && { end: outcome }) }),
    )
    .apply((now) => unfoldCollection(now, ["stages", index]));
  return { changes: steps.changes(), chosen: { stage: name } };
}

/**
 * Adds a transition. Its trigger is a signal that is still to be named, so it never becomes manual by accident. If `to` is null,
 * the customer stays in the stage.
 */
export function newTransition(
  text: string,
  from: string,
  to: string | null = "",
  trigger: TriggerKind = "on",
): EditResult {
  const stage = findStageInText(text, from);
  if (!stage || stage.end !== undefined) return emptyEditResult;
  if (stage.split !== undefined) return newGroup(text, stage, to ?? "");

  // Nobody would wait for a signal or a time beside a link that leads on at once, so the new trigger takes its place.
  const link = passThroughTransition(parsePlainValue(text) ?? null, stage);
  if (link && to === "" && trigger !== "when" && trigger !== "task")
    return { ...setOrRemove(link.path, withTrigger({ to: link.to }, trigger))(text), reveal: link.path };

  const list = [...stage.path, "transitions"];
  // Insert before any `otherwise` transition, which must stay last.
  const index = Number(
    stage.ways.find((way) => way.otherwise)?.path.at(-1) ?? itemPaths(parsePlainValue(text), list).length,
  );
  const transition = withTrigger(to === null ? {} : { to }, trigger);
  return {
    changes: editAndWrap(text, list, (now) => addListItem(now, list, index, transition)),
    reveal: [...list, index],
    chosen: { stage: from, way: index + 1 },
  };
}

/** Adds a group without a share, so that the others still add up to 100. */
function newGroup(text: string, stage: Stage, to: string): EditResult {
  const group = firstUnusedId(
    "variant",
    stage.ways.flatMap((way) => way.group ?? []),
  );
  const { changes, reveal } = appendAndOpenItem([...stage.path, "split", "groups"], { group, share: 0, to })(text);
  return { changes, reveal, chosen: { stage: stage.name, way: stage.ways.length + 1 } };
}

/** Adds a transition, or points an existing one at another stage. Without a target it leads to a new stage. */
export function connectStages(
  text: string,
  from: DiagramSelection,
  to: string | undefined,
  outcome?: string,
): EditResult {
  const created = to === undefined ? newStage(text, from.stage, outcome) : emptyEditResult;
  const target = to ?? created.chosen?.stage;
  if (target === undefined) return emptyEditResult;
  return combineEdits(
    () => created,
    (now) => {
      const way = findStageInText(now, from.stage)?.ways.find((w) => w.number === from.way);
      if (!way) return newTransition(now, from.stage, target);
      return { ...withUnusedEndsRemoved(setOrRemove(targetPath(way), target))(now), chosen: from };
    },
  )(text);
}

/** Swaps a transition with its neighbour. */
export function reorderTransition(text: string, stage: Stage, way: Transition, by: -1 | 1): EditResult {
  const neighbour = stage.ways.find((w) => w.number === way.number + by && w.deadline === way.deadline);
  if (typeof way.path.at(-1) !== "number" || !neighbour) return emptyEditResult;
  return { ...moveItem(way.path, by)(text), chosen: { stage: stage.name, way: neighbour.number } };
}

/** Removes a deadline's move, or the whole deadline if it has no actions. */
const removeDeadlineMove =
  (path: Path): Edit =>
  (text) =>
    (valueAt(parsePlainValue(text), [...path, "escalate"]) === undefined
      ? removeItem(path)
      : setOrRemove([...path, "move"], undefined))(text);

const withoutTransition = (way: Transition): Edit =>
  way.deadline ? removeDeadlineMove(way.path) : removeItem(way.path);

export const removeTransition = (text: string, stage: Stage, way: Transition): EditResult => ({
  ...withoutTransition(way)(text),
  chosen: { stage: stage.name },
  notice: `Deleted ${way.trigger === "split" ? "group" : "transition"} ${way.number} of ${stage.title}. ${UNDO_HINT}`,
});

/** Removes a stage, the transitions that lead to it, and the goal if it names the stage. */
export function removeStage(text: string, name: string): EditResult {
  const stage = findStageInText(text, name);
  if (!stage) return emptyEditResult;
  const ways = parseStages(text).flatMap((s) => (s.name === name ? [] : s.ways.filter((w) => w.to === name)));
  const { changes } = combineEdits(
    // Work backwards, so that the paths of the remaining transitions stay valid.
    ...ways
      .toReversed()
      .map((way) => (way.trigger === "split" ? setOrRemove([...way.path, "to"], "") : withoutTransition(way))),
    (now) => (tryParseJourney(now)?.goal?.stage === name ? setOrRemove(["goal"], undefined)(now) : emptyEditResult),
    (now) => ({ changes: removeAtPath(now, stage.path) }),
  )(text);
  const removed = ways.filter(({ trigger }) => trigger !== "split").length;
  const also = removed === 0 ? "" : ` and ${pluralise(removed, "transition")} to it`;
  return { changes, notice: `Deleted ${titleOr(stage, "the step")}${also}. ${UNDO_HINT}` };
}

export const moveStageFirst = (text: string, stage: Stage): EditResult => ({
  changes: moveListItem(text, stage.path, 0),
});

/** The keys that an end stage cannot have. */
export const nonEndStageKeys = ["transitions", "repeat", "remind", "deadline", "leave", "stalled_after"] as const;

export function convertToEndStage(text: string, stage: Stage): EditResult {
  const dropped = [...nonEndStageKeys, "split"].filter(
    (key) => valueAt(parsePlainValue(text), [...stage.path, key]) !== undefined,
  );
  const end = [...stage.path, "end"];
  return {
    ...combineEdits(setOrRemove(end, ""), ...dropped.map((key) => setOrRemove([...stage.path, key], undefined)))(text),
    ...(dropped.length > 0 && {
      notice: `Removed the transitions, timers and exit actions of ${stage.title}. ${UNDO_HINT}`,
    }),
  };
}

/** Turns a stage into a split with two equal groups. */
export function convertToSplit(text: string, stage: Stage): EditResult {
  const hasKey = (key: string) => valueAt(parsePlainValue(text), [...stage.path, key]) !== undefined;
  const dropped = nonEndStageKeys.filter((key) => key !== "leave" && hasKey(key));
  const name = firstUnusedId(
    "experiment",
    parseStages(text).flatMap(({ split }) => split ?? []),
  );
  const groups = ["control", "variant"].map((group) => ({ group, share: 50, to: "" }));
  const removals = [...dropped, "end"].filter(hasKey).map((key) => setOrRemove([...stage.path, key], undefined));
  return {
    ...combineEdits(setOrRemove([...stage.path, "split"], { name, groups }), ...removals)(text),
    ...(dropped.length > 0 && { notice: `Removed the transitions and timers of ${stage.title}. ${UNDO_HINT}` }),
  };
}

export function renameStage(text: string, from: string, to: string): EditResult {
  if (!isId(to) || parseStageIds(text).includes(to)) return emptyEditResult;
  return { changes: renameStageInText(text, from, to), chosen: { stage: to }, renamed: { from, to } };
}

/** The ID that goes with a new name, or undefined if the current ID was chosen by hand. */
function idForNewName(owner: Value | undefined, key: "journey" | "stage", title: string, taken: readonly string[]) {
  const id = textOf(valueAt(owner, [key]));
  const before = textOf(valueAt(owner, ["title"]));
  if (title === "" || (before !== "" && !isDerivedId(id, before, key))) return undefined;
  return firstUnusedId(slugify(title, key), taken);
}

/** Names a stage. Its ID follows the name until the stage has been published. */
export function setStageTitle(text: string, stage: Stage, title: string, published: readonly string[]): EditResult {
  const own = valueAt(parsePlainValue(text), stage.path);
  const from = textOf(valueAt(own, ["stage"]));
  const others = [...parseStageIds(text), ...published].filter((id) => id !== from);
  const to = published.includes(from) ? undefined : idForNewName(own, "stage", title, others);
  return combineEdits(setOrRemove([...stage.path, "title"], title || undefined), (now) =>
    to === undefined ? emptyEditResult : renameStage(now, from, to),
  )(text);
}

/** Names the journey. `taken` lists the IDs of other journeys; it is undefined once the ID is fixed by publication. */
export function setJourneyTitle(text: string, title: string, taken: readonly string[] | undefined): EditResult {
  const id = taken && idForNewName(parsePlainValue(text), "journey", title, taken);
  return combineEdits(
    setOrRemove(["title"], title || undefined),
    ...(id === undefined ? [] : [setOrRemove(["journey"], id)]),
  )(text);
}

export const newAction = (kind: ActionKind, keys: ValueMap = {}): Value => ({
  [kind]: kind === "email" ? { to: "{{ customer.email }}", ...keys } : keys,
});

export const newReminder: Value = { before: "", by: ["1d"], do: [] };

export const triggerKinds = {
  on: "Signal received",
  all: "All signals received",
  sequence: "Signals received in order",
  absent: "Signal not received",
  idle: "No activity for…",
  after: "Time delay",
  at: "Wait until date",
  when: "Condition is met",
  task: "Task completed as…",
  otherwise: "Otherwise",
  manual: "Manual",
  joins: "Joins an audience",
  leaves: "Leaves an audience",
} as const;

export type TriggerKind = keyof typeof triggerKinds;

/** A task trigger is written as a condition, and counts as one here. */
export const triggerKindOf = (transition: Value | undefined): TriggerKind =>
  (["joins", "leaves", "on", "all", "sequence", "absent", "idle", "after", "at", "when", "otherwise"] as const).find(
    (key) => (valueAt(transition, [key]) ?? false) !== false,
  ) ?? "manual";

/** The same transition with another trigger. Values that still apply are kept, and the others start blank. */
export function withTrigger(transition: Value | undefined, kind: TriggerKind): ValueMap {
  const {
    joins,
    leaves,
    on,
    all,
    sequence,
    absent,
    idle,
    for: period,
    after,
    at,
    zone,
    weekdays,
    if_past,
    otherwise: _,
    within,
    when,
    where,
    ...rest
  } = isMap(transition) ? transition : {};
  const signals = [on, all, sequence, absent, idle].flatMap(stepSignalTypes);
  // In an `absent` trigger, `after` names a signal type and not a duration.
  const wait = within ?? period ?? (absent === undefined ? after : undefined) ?? "";
  const omitBlankValues = (values: { [key: string]: Value | undefined }) =>
    Object.fromEntries(Object.entries(values).filter(([, value]) => textOf(value) !== "")) as ValueMap;
  switch (kind) {
    case "on":
      return { ...rest, on: signals.length === 1 ? (signals[0] ?? "") : signals, ...omitBlankValues({ where, when }) };
    case "all":
    case "sequence":
      return { ...rest, [kind]: all ?? sequence ?? signals, ...omitBlankValues({ within, where, when }) };
    case "absent":
      return { ...rest, absent: signals[0] ?? "", within: wait, ...omitBlankValues({ where, when }) };
    case "idle":
      return {
        ...rest,
        idle: signals.length === 1 ? (signals[0] ?? "") : signals,
        for: wait,
        ...omitBlankValues({ where, when }),
      };
    case "after":
      return { ...rest, after: wait, ...omitBlankValues({ when }) };
    case "at":
      return { ...rest, at: at ?? "", ...(weekdays && { weekdays }), ...omitBlankValues({ zone, if_past, when }) };
    case "otherwise":
      return { ...rest, otherwise: true };
    case "task":
    case "when":
      return { ...rest, when: when ?? printCondition(blankRow) };
    case "manual":
      return rest;
    case "joins":
    case "leaves":
      return { ...rest, [kind]: joins ?? leaves ?? "", ...omitBlankValues({ when }) };
  }
}
