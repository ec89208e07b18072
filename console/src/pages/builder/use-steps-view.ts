// The draft as steps, and which of them is selected.
import { useMemo } from "react";
import { type Journey, isWithinPath, valueAt } from "../../document";
import { type Flow, type FlowStep, findStep, gapAfter, isChoice } from "../../document/steps/flow";
import { readSteps } from "../../document/steps/read";
import type { CanvasView } from "../../routing";
import type { useSelection } from "./use-selection";
import { useCanvasView } from "./use-view";

type Selection = ReturnType<typeof useSelection>;

/** The URL names a stage and a transition. The path that is open in the panel tells apart the cards that share them. */
function findSelectedStep(flow: Flow, journey: Journey, { stage, way, opened, panelOpen }: Selection) {
  if (!stage) return panelOpen ? findStep(flow, ["entry"]) : undefined;

  const selected = way?.path ?? stage.path;
  const isOpen = isWithinPath(opened, selected) && valueAt(journey.definition, opened.slice(0, 3)) !== undefined;
  const step = findStep(flow, isOpen ? opened : selected);
  // A transition that stays or restarts has no card, so the panel shows its own form.
  return way && isChoice(step) && !step.ways.includes(way) ? undefined : step;
}

export function useStepsView(chosen: CanvasView | undefined, journey: Journey | undefined, selection: Selection) {
  const reading = useMemo(() => journey && readSteps(journey), [journey]);
  const canvas = useCanvasView(chosen, reading?.reason !== undefined);
  const flow = canvas === "steps" ? reading?.flow : undefined;
  const step: FlowStep | undefined = flow && journey && findSelectedStep(flow, journey, selection);
  return { canvas, reason: reading?.reason, flow, step, nextGap: flow && gapAfter(flow, step, selection.way) };
}

export type StepsView = ReturnType<typeof useStepsView>;
