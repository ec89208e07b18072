// The editable canvas, which also accepts blocks dropped from the palette.
import { type DragEvent, type ReactNode, useMemo, useState } from "react";
import type { Journey, ParseError } from "../../document";
import { Button, EmptyState, Icon, announce } from "../../components";
import {
  type DiagramSelection,
  JourneyDiagram,
  type EditCallbacks,
  type TestRoute,
  diagramMetrics,
} from "../../components/drawing";
import { type EndpointOperation, Journeys, useRead } from "../../api";
import { useMessagePeriod } from "../../api/analytics/daily";
import style from "./builder.module.css";
import type { Edit } from "./edits";
import { connectStages } from "./gestures";
import { BLOCK_DRAG_TYPE, addBlock } from "./palette";
import { editForCanvasKey } from "./shortcuts";
import type { LocatedProblem } from "./use-problems";
import type { useSelection } from "./use-selection";

interface BuilderCanvasProps {
  workspace: string;
  operations: readonly EndpointOperation[];
  /** The published journey whose customers the cards count. */
  counted: string | undefined;
  journey: Journey | undefined;
  unreadable: ParseError | undefined;
  problems: readonly LocatedProblem[];
  selection: ReturnType<typeof useSelection>;
  route: TestRoute | undefined;
  act: (edit: Edit) => void;
  /** Shown on a blank canvas, below the button that adds the first stage. */
  children?: ReactNode;
}

export function BuilderCanvas({
  workspace,
  operations,
  counted,
  journey,
  unreadable,
  problems,
  selection,
  route,
  act,
  children,
}: BuilderCanvasProps) {
  const { chosen, stage, way, select, reveal } = selection;
  const [narrow] = useState(() => globalThis.matchMedia?.("(max-width: 640px)").matches);
  const marks = useMemo(() => problems.flatMap(({ mark }) => mark ?? []), [problems]);
  const counting = counted !== undefined;
  const report = useRead(
    Journeys.method.report,
    { workspace, journey: counted ?? "" },
    { when: counting, every: 10_000 },
  );
  const period = useMessagePeriod(workspace, counted);
  const figures = useMemo(
    () => (counting && report.data ? diagramMetrics(report.data, true) : undefined),
    [counting, report.data],
  );

  const edits = useMemo<EditCallbacks>(
    () => ({
      reveal,
      connect: (from, to) => act((text) => connectStages(text, from, to)),
      key: (event) => {
        const edit = editForCanvasKey(event, stage, way);
        if (edit) act(edit);
        return edit !== undefined;
      },
    }),
    [act, reveal, stage, way],
  );
  const stageNamed = (name: string | undefined) => journey?.stages.find((one) => one.name === name);
  const openForm = (next: DiagramSelection) => {
    const owner = stageNamed(next.stage);
    if (owner) reveal(owner.ways.find(({ number }) => number === next.way)?.path ?? [...owner.path, "title"]);
  };
  const add = (label: string, stageName?: string) => {
    const edit = addBlock(label, stageNamed(stageName), operations);
    if (edit) act(edit);
    else announce("An end stage or a split cannot have transitions or timers.");
  };
  const drop = (event: DragEvent) => {
    if (!event.dataTransfer.types.includes(BLOCK_DRAG_TYPE)) return;
    event.preventDefault();
    const card = event.target instanceof Element ? event.target.closest<HTMLElement>("[data-stage]") : null;
    add(event.dataTransfer.getData(BLOCK_DRAG_TYPE), card?.dataset["stage"]);
  };

  return (
    // Dragging is a shortcut for the palette's buttons.
    // oxlint-disable-next-line jsx-a11y/no-static-element-interactions
    <div
      className={style.board}
      onDragOver={(event) => event.dataTransfer.types.includes(BLOCK_DRAG_TYPE) && event.preventDefault()}
      onDrop={drop}
    >
      {!journey ? (
        <EmptyState title="The code cannot be read">Correct it in the Code tab to see the canvas.</EmptyState>
      ) : journey.stages.length === 0 ? (
        <div className={style.blank}>
          <EmptyState
            title="Start with the first stage"
            action={
              <Button look="primary" onClick={() => add("Stage")}>
                <Icon name="plus" /> Add stage
              </Button>
            }
          >
            Customers enter when the entry trigger fires, and transitions move them from stage to stage.
          </EmptyState>
          {children}
        </div>
      ) : (
        <JourneyDiagram
          journey={journey}
          as={narrow ? "table" : "drawing"}
          figures={figures}
          counted={counting}
          note={period}
          selected={chosen}
          onSelect={select}
          onOpen={openForm}
          marks={marks}
          route={route}
          edits={edits}
          old={unreadable !== undefined}
        />
      )}
      {unreadable && (
        <p className={style.unreadable} role="status">
          <Icon name="warning" size={14} /> Editing is paused until line {unreadable.line} of the code is corrected.{" "}
          {unreadable.message}
        </p>
      )}
    </div>
  );
}
