// Which cards a test customer has passed.
import type { TestRoute } from "../components/drawing/types";
import type { FlowBox, Move } from "../document/steps/flow";

const isTaken = ({ ways }: TestRoute, { stage, way }: Move) =>
  ways.some((taken) => taken.stage === stage.name && taken.way === way.number);

export function isVisited(route: TestRoute | undefined, box: FlowBox): boolean {
  if (!route || box.kind === "gap" || box.kind === "entry" || box.kind === "jump") return false;
  if (box.kind === "trigger") return true;
  if (box.kind === "end" && box.via) return isTaken(route, box.via);
  if ("way" in box && box.way) return isTaken(route, { stage: box.stage, way: box.way });
  // The route does not say which of a stage's timers have fired.
  return route.stages.includes(box.stage.name) && (box.kind !== "action" || box.action.path[2] === "enter");
}

/** The card at which the test customer is. A rule on the trigger can also take them to an end. */
export function findCurrentBox(parts: readonly FlowBox[], route: TestRoute | undefined): FlowBox | undefined {
  if (!route) return undefined;
  const visited = parts.filter((box) => box.kind !== "answer" && isVisited(route, box));
  const inLastStage = visited.filter((box) => "stage" in box && box.stage.name === route.stages.at(-1));
  return inLastStage.findLast(({ kind }) => kind !== "open") ?? inLastStage[0] ?? visited[0];
}
