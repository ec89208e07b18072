// The editable canvas, of steps or of stages. It also accepts blocks dropped from the palette.
import type { DragEvent, ReactNode } from "react";
import type { ParseError } from "../../document";
import type { Gap } from "../../document/steps/flow";
import { findStageByName } from "../../document/steps/stages";
import { Button, EmptyState, Icon, announce } from "../../components";
import type { InsertionPoint } from "../../components/drawing";
import { useMessagePeriod } from "../../api/analytics/daily";
import { NoSteps } from "../../steps/no-steps";
import { BLOCK_DRAG_TYPE, type BlockTarget, findBlockByLabel } from "./blocks";
import type { BoardProps } from "./board-props";
import style from "./builder.module.css";
import { AddStageButton, StagesBoard } from "./stages-board";
import { StepsBoard } from "./steps-board";
import { updateRoute } from "./use-selection";
import type { StepsView } from "./use-steps-view";

interface BuilderCanvasProps extends Omit<BoardProps, "target" | "note" | "isOld"> {
  /** Undefined if the text has never been readable. */
  target: BlockTarget | undefined;
  steps: StepsView;
  /** The published journey whose customers the cards count. */
  counted: string | undefined;
  unreadable: ParseError | undefined;
  /** Shown on a blank canvas, below the button that adds the first step. */
  children?: ReactNode;
}

/** On steps, a block goes to the nearest +. On stages, it goes to the + or the card under the pointer. */
function dropTarget(event: DragEvent, target: BlockTarget): BlockTarget {
  const distanceTo = (element: Element) => {
    const { x, y, width, height } = element.getBoundingClientRect();
    return Math.hypot(x + width / 2 - event.clientX, y + height / 2 - event.clientY);
  };
  const buttons = [...event.currentTarget.querySelectorAll<HTMLElement>("[data-gap]")];
  const gap = buttons.toSorted((a, b) => distanceTo(a) - distanceTo(b))[0]?.dataset["gap"];
  if (gap !== undefined) return { ...target, gap: JSON.parse(gap) as Gap };

  const under =
    event.target instanceof Element ? event.target.closest<HTMLElement>("[data-stage], [data-point]") : null;
  const written = under?.dataset["point"];
  const point = written === undefined ? undefined : (JSON.parse(written) as InsertionPoint);
  const stage = findStageByName(target.journey, point?.stage ?? under?.dataset["stage"]);
  return { ...target, stage, way: undefined, point };
}

export function BuilderCanvas({ target, steps, counted, unreadable, children, ...shared }: BuilderCanvasProps) {
  const { workspace, act } = shared;
  const note = useMessagePeriod(workspace, counted);
  const add = (label: string, at: BlockTarget) => {
    const edit = findBlockByLabel(label)?.add(at);
    if (edit) act(edit);
    else announce(`“${label}” cannot be added here.`);
  };
  const drop = (event: DragEvent) => {
    if (!target || !event.dataTransfer.types.includes(BLOCK_DRAG_TYPE)) return;
    event.preventDefault();
    add(event.dataTransfer.getData(BLOCK_DRAG_TYPE), dropTarget(event, target));
  };

  function renderCanvas() {
    if (!target)
      return <EmptyState title="The code cannot be read">Correct it in the Code tab to see the canvas.</EmptyState>;
    if (target.journey.stages.length === 0) {
      const addEmail = (
        <Button look="primary" onClick={() => add("Email", target)}>
          <Icon name="plus" /> Add an email
        </Button>
      );
      return (
        <div className={style.blank}>
          <EmptyState title="Start with the first step" action={addEmail}>
            Customers enter when the trigger fires, and then take one step after another.
          </EmptyState>
          {children}
        </div>
      );
    }

    const board = { ...shared, target, note, isOld: unreadable !== undefined };
    if (steps.canvas === "stages") return <StagesBoard {...board} isCounted={counted !== undefined} />;
    if (steps.flow) return <StepsBoard {...board} flow={steps.flow} selected={steps.step} />;
    return <NoSteps reason={steps.reason ?? ""} showStages={() => updateRoute({ view: "stages" })} />;
  }

  return (
    // Dragging is a shortcut for the palette's buttons.
    // oxlint-disable-next-line jsx-a11y/no-static-element-interactions
    <div
      className={style.board}
      onDragOver={(event) => event.dataTransfer.types.includes(BLOCK_DRAG_TYPE) && event.preventDefault()}
      onDrop={drop}
    >
      {renderCanvas()}
      {target && steps.canvas === "stages" && <AddStageButton after={target.stage} act={act} />}
      {unreadable && (
        <p className={style.unreadable} role="status">
          <Icon name="warning" size={14} /> Editing is paused until line {unreadable.line} of the code is corrected.{" "}
          {unreadable.message}
        </p>
      )}
    </div>
  );
}
