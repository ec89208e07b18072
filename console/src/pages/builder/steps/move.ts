// Moves a step up or down, by swapping it with its neighbour on the same path.
import { type Path, moveListItem } from "../../../document";
import {
  type ActionStep,
  type Branch,
  type ChoiceStep,
  type Flow,
  type FlowBox,
  type FlowStep,
  type Fork,
  listBoxes,
} from "../../../document/steps/flow";
import { entryActions, findStageByName, onwardTransitions, transitionActions } from "../../../document/steps/stages";
import { type Edit, combineEdits, planStageEdit, setOrRemove } from "../edits";
import { divideStage } from "./divide";
import { incomingReferences, targetPath } from "./flow";
import { type ReservedIds, stageIndex } from "./insert";
import { withMessagesKept } from "./tidy";

type MovableStep = ActionStep | ChoiceStep;

/** A step with one way in and one way out. Its stage has no actions on that way, as they would move with it. */
function isMovable(item: FlowBox | Fork | undefined): item is MovableStep {
  if (item?.kind !== "action" && item?.kind !== "wait") return false;
  if (item.kind === "action") return item.action.path[2] === "enter";
  return item.ways.length === 1 && item.ways.every((way) => transitionActions(item.stage, way).length === 0);
}

function findNeighbour({ items }: Branch, step: FlowStep, by: -1 | 1): FlowBox | Fork | undefined {
  const index = items.indexOf(step);
  // A gap lies between any two steps.
  if (index >= 0) return items[index + 2 * by];
  const branches = items.flatMap((item) => (item.kind === "fork" ? item.branches : []));
  return branches.map((branch) => findNeighbour(branch, step, by)).find(Boolean);
}

/** The position of a step among the cards of its stage. */
const positionInStage = (step: MovableStep) =>
  step.kind === "action" ? Number(step.action.path[3]) : entryActions(step.stage).length;

/** Whether anything follows an entry action in its stage, other than a link or a wait for that very action. */
function isFollowedInStage(flow: Flow, step: MovableStep): boolean {
  const next = findNeighbour(flow, step, 1);
  return next !== undefined && "stage" in next && next.stage === step.stage && next.kind !== "open";
}

/** Swaps two stages, of which `upper` leads only to `lower`. */
const swapStages = (upper: string, lower: string): Edit =>
  planStageEdit(upper, (first, journey) => {
    const second = findStageByName(journey, lower);
    const [between] = onwardTransitions(first);
    const [after] = second ? onwardTransitions(second) : [];
    if (!second || !between || !after) return undefined;
    return combineEdits(
      ...incomingReferences(journey, upper).map((path) => setOrRemove(path, lower)),
      setOrRemove(targetPath(between), after.to),
      setOrRemove(targetPath(after), upper),
      (text) => ({ changes: moveListItem(text, second.path, stageIndex(first)) }),
    );
  });

/** Gives each of two neighbours a stage of its own, and then makes an edit with the IDs of those stages. */
function isolateSteps(
  flow: Flow,
  [upper, lower]: [MovableStep, MovableStep],
  reserved: ReservedIds,
  next: (upper: string, lower: string) => Edit,
): Edit {
  const isolateUpper = (stage: string, lowerStage: string) =>
    positionInStage(upper) === 0
      ? next(stage, lowerStage)
      : divideStage(stage, positionInStage(upper), reserved, ({ second }) => next(second, lowerStage));
  const separate = (lowerStage: string) =>
    upper.stage === lower.stage
      ? divideStage(lowerStage, positionInStage(lower), reserved, ({ first, second }) => isolateUpper(first, second))
      : isolateUpper(upper.stage.name, lowerStage);
  return isFollowedInStage(flow, lower)
    ? divideStage(lower.stage.name, positionInStage(lower) + 1, reserved, ({ first }) => separate(first))
    : separate(lower.stage.name);
}

/** Whether a step's stage has a single way on, without actions, so that another stage can be put behind it. */
function leadsOnPlainly({ stage }: MovableStep): boolean {
  const ways = onwardTransitions(stage);
  return ways.length === 1 && ways.every((way) => way.to !== "" && transitionActions(stage, way).length === 0);
}

/** Undefined if the step or its neighbour branches, or if other paths join between them. */
export function moveFlowStep(flow: Flow, step: FlowStep, by: -1 | 1, reserved: ReservedIds): Edit | undefined {
  const neighbour = findNeighbour(flow, step, by);
  if (!isMovable(step) || !isMovable(neighbour)) return undefined;
  const [upper, lower] = by === 1 ? [step, neighbour] : [neighbour, step];

  const sharesStage = upper.stage === lower.stage;
  const isJumpTarget = !sharesStage && listBoxes(flow).some((box) => box.kind === "jump" && box.stage === lower.stage);
  const isDirect = sharesStage || onwardTransitions(upper.stage)[0]?.to === lower.stage.name;
  if (isJumpTarget || !isDirect || !(isFollowedInStage(flow, lower) || leadsOnPlainly(lower))) return undefined;

  const notice = `Moved the step ${by === 1 ? "down" : "up"}.`;
  const follow =
    (path: Path): Edit =>
    () => ({ changes: [], show: path, notice });
  if (sharesStage && upper.kind === "action" && lower.kind === "action" && lower.action.awaited === undefined) {
    const swap: Edit = (text) => ({ changes: moveListItem(text, lower.action.path, positionInStage(upper)) });
    return combineEdits(swap, follow((step === upper ? lower : upper).action.path));
  }

  const inStage = step.kind === "action" ? ["enter", 0] : ["transitions"];
  const swap = (first: string, second: string) =>
    combineEdits(
      swapStages(first, second),
      planStageEdit(step === upper ? first : second, ({ path }) => follow([...path, ...inStage])),
    );
  return withMessagesKept(isolateSteps(flow, [upper, lower], reserved, swap));
}
