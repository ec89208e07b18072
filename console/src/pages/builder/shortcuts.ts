// Keyboard shortcuts for the whole page and for the canvas.
import { useEffect, useEffectEvent } from "react";
import type { Stage, Transition } from "../../document";
import { duplicateStage } from "./copy-stage";
import type { Edit } from "./edits";
import { newStage, newTransition, reorderTransition } from "./gestures";
import { deleteStep } from "./steps/delete";

export function usePageShortcuts(actions: Record<"nextProblem" | "save" | "undo" | "redo" | "help", () => void>) {
  const press = useEffectEvent((event: KeyboardEvent) => {
    if (document.querySelector("dialog[open]")) return;
    const control = event.ctrlKey || event.metaKey;
    const key = event.key.toLowerCase();
    const target = event.composedPath()[0];
    const inCode = target instanceof HTMLElement && target.isContentEditable;
    const field = target instanceof HTMLElement && target.matches("input, textarea, select") ? target : undefined;
    if (event.key === "F8") actions.nextProblem();
    else if (control && key === "s") {
      field?.blur();
      actions.save();
    } else if (control && (key === "z" || key === "y") && !inCode) {
      if (key === "y" || event.shiftKey) actions.redo();
      else actions.undo();
    } else if (event.key === "?" && !inCode && !field) actions.help();
    else return;
    event.preventDefault();
  });
  useEffect(() => {
    const listener = (event: KeyboardEvent) => press(event);
    window.addEventListener("keydown", listener);
    return () => window.removeEventListener("keydown", listener);
  }, []);
}

/** The edit that a key makes on the canvas, if any. */
export function editForCanvasKey(
  event: KeyboardEvent,
  stage: Stage | undefined,
  way: Transition | undefined,
): Edit | undefined {
  if (event.ctrlKey || event.metaKey) return undefined;
  const letter = event.altKey || event.shiftKey ? "" : event.key.toLowerCase();
  if (letter === "n") return (text) => newStage(text, stage?.name);
  if (!stage) return undefined;
  if (letter === "t") return (text) => newTransition(text, stage.name);
  if (letter === "d") return (text) => duplicateStage(text, stage);
  if (event.key === "F2") return () => ({ changes: [], reveal: [...stage.path, "title"] });
  if (event.key === "Delete" || event.key === "Backspace") return deleteStep(stage, way);
  if (way && event.altKey && (event.key === "ArrowUp" || event.key === "ArrowDown"))
    return (text) => reorderTransition(text, stage, way, event.key === "ArrowUp" ? -1 : 1);
  return undefined;
}
