// Switches between steps, stages and the code, and takes the user to a problem in any of them.
import { type RefObject, useRef, useState } from "react";
import { flushSync } from "react-dom";
import type { CanvasView } from "../../routing";
import { announce } from "../../components";
import type { EditorHandle } from "../../components/editor";
import type { BuilderView } from "./toolbar";
import type { LocatedProblem } from "./use-problems";
import { updateRoute, type useSelection } from "./use-selection";

/** Unless the user has chosen, a journey opens as steps if it can. Once it shows stages, no edit switches it back. */
export function useCanvasView(chosen: CanvasView | undefined, needsStages: boolean): CanvasView {
  const [hasNeededStages, setNeededStages] = useState(needsStages);
  if (needsStages && !hasNeededStages) setNeededStages(true);
  return chosen ?? (needsStages || hasNeededStages ? "stages" : "steps");
}

export function useBuilderView(
  canvas: CanvasView,
  editor: RefObject<EditorHandle | null>,
  { stage, way, reveal }: ReturnType<typeof useSelection>,
  problems: readonly LocatedProblem[],
  unreadable: boolean,
) {
  const [showsCode, setShowsCode] = useState(false);
  const view: BuilderView = showsCode ? "code" : canvas;
  const lastProblem = useRef(-1);
  const showView = (next: BuilderView) => {
    if (next !== "code") updateRoute({ view: next });
    flushSync(() => setShowsCode(next === "code"));
    const span = way?.span ?? stage?.span;
    if (next === "code" && span) editor.current?.reveal(span);
  };
  const showProblem = (problem: LocatedProblem) => {
    if (!showsCode && !problem.inCode && !unreadable) return reveal(problem.path);
    flushSync(() => setShowsCode(true));
    return editor.current?.reveal(problem, true);
  };
  const nextProblem = () => {
    lastProblem.current = (lastProblem.current + 1) % Math.max(1, problems.length);
    const problem = problems[lastProblem.current];
    if (problem) showProblem(problem);
    announce(problem ? [problem.message, problem.help].filter(Boolean).join("; ").replaceAll("`", "") : "No problems");
  };
  return { view, showView, showProblem, nextProblem };
}
