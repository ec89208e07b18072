// The editable canvas of stages.
import { useMemo, useState } from "react";
import type { Stage } from "../../document";
import { findStageByName } from "../../document/steps/stages";
import { AnchoredMenu, Button, Icon } from "../../components";
import {
  type DiagramSelection,
  type EditCallbacks,
  type InsertionPoint,
  JourneyDiagram,
} from "../../components/drawing";
import { stepMenuItems } from "./blocks";
import type { BoardProps } from "./board-props";
import style from "./builder.module.css";
import { type Edit, combineEdits, planStageEdit } from "./edits";
import { connectStages, newStage } from "./gestures";
import { editForCanvasKey } from "./shortcuts";
import { insertionPointAfter } from "./steps/flow";

/** Adds a stage that nothing leads to yet, and asks for its name. */
export function AddStageButton({ after, act }: { after: Stage | undefined; act: (edit: Edit) => void }) {
  const addStage: Edit = (text) => {
    const added = newStage(text, after?.name);
    const askForName = planStageEdit(added.chosen?.stage ?? "", ({ path }) => () => ({
      changes: [],
      reveal: [...path, "title"],
    }));
    return combineEdits(() => added, askForName)(text);
  };
  return (
    <div className={style.addStage}>
      <Button small onClick={() => act(addStage)}>
        <Icon name="plus" size={14} /> Add a stage
      </Button>
    </div>
  );
}

export function StagesBoard(props: BoardProps & { isCounted: boolean }) {
  const { target, problems, selection, act } = props;
  const { journey } = target;
  const { chosen, stage, way, select, reveal } = selection;
  const [narrow] = useState(() => globalThis.matchMedia?.("(max-width: 640px)").matches);
  const marks = useMemo(() => problems.flatMap(({ mark }) => mark ?? []), [problems]);

  const [menu, setMenu] = useState<{ point: InsertionPoint; anchor: Element }>();
  const nextPoint = useMemo(() => menu?.point ?? insertionPointAfter(journey, stage, way), [menu, journey, stage, way]);
  const edits = useMemo<EditCallbacks>(
    () => ({
      nextPoint,
      offerSteps: (point, anchor) => setMenu({ point, anchor }),
      reveal,
      connect: (from, to) => act((text) => connectStages(text, from, to)),
      key: (event) => {
        const edit = editForCanvasKey(event, stage, way);
        if (edit) act(edit);
        return edit !== undefined;
      },
    }),
    [act, reveal, stage, way, nextPoint],
  );
  const openForm = (next: DiagramSelection) => {
    const owner = findStageByName(journey, next.stage);
    if (owner) reveal(owner.ways.find(({ number }) => number === next.way)?.path ?? [...owner.path, "title"]);
  };
  return (
    <>
      <JourneyDiagram
        journey={journey}
        as={narrow ? "table" : "drawing"}
        figures={props.results?.metrics}
        counted={props.isCounted}
        note={props.note}
        selected={chosen}
        onSelect={select}
        onOpen={openForm}
        marks={marks}
        route={props.route}
        edits={edits}
        old={props.isOld}
      />
      <AnchoredMenu
        label="Add a step"
        anchor={menu?.anchor}
        items={menu ? stepMenuItems({ ...target, point: menu.point }, act) : []}
        close={() => setMenu(undefined)}
      />
    </>
  );
}
