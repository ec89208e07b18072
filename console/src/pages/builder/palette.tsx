// The palette. Clicking a block adds it to the selected stage; a block can also be dragged onto a card.
import type { EndpointOperation } from "../../api";
import { clusterFeatureLevel } from "../../api/access/session";
import { type Stage, parseJourney } from "../../document";
import { actionFeatureLevel, offeredActions } from "../../document/actions";
import { Button, Checkbox, Icon, type IconName } from "../../components";
import { actionIcons } from "../../components/drawing";
import { newTaskTransition } from "./awaited";
import style from "./builder.module.css";
import { type Edit, appendAndOpenItem, combineEdits } from "./edits";
import { newSms } from "./forms/sms";
import {
  type TriggerKind,
  convertToSplit,
  newAction,
  newBranch,
  newReminder,
  newStage,
  newTransition,
  triggerKinds,
} from "./gestures";

interface PaletteBlock {
  label: string;
  icon: IconName;
  /** It cannot be added to an end stage or a split. */
  waits?: boolean;
  /** The block is left out below this feature level. */
  featureLevel?: number;
  add: (target: Stage | undefined, operations: readonly EndpointOperation[]) => Edit;
}

function parseStages(text: string) {
  const reading = parseJourney(text);
  return "journey" in reading ? reading.journey.stages : [];
}

const stageBlock = (label: string, icon: IconName, outcome?: string, shape?: typeof convertToSplit): PaletteBlock => ({
  label,
  icon,
  add: (target) => (text) => {
    const added = newStage(text, target?.name, outcome);
    return combineEdits(
      () => added,
      (now) => {
        const stage = parseStages(now).find(({ name }) => name === added.chosen?.stage);
        return { changes: stage && shape ? shape(now, stage).changes : [], reveal: stage && [...stage.path, "title"] };
      },
    )(text);
  },
});

/** Applies an edit to the target stage, or to a new stage if there is no target. */
const editInStage =
  (edit: (stage: Stage) => Edit) =>
  (target: Stage | undefined): Edit =>
  (text) => {
    if (target) return edit(target)(text);
    const added = newStage(text);
    return combineEdits(
      () => added,
      (now) => {
        const stage = parseStages(now).find(({ name }) => name === added.chosen?.stage);
        return stage ? edit(stage)(now) : { changes: [] };
      },
    )(text);
  };

export const addEmail = (template: string, target: Stage | undefined): Edit =>
  editInStage((stage) => appendAndOpenItem([...stage.path, "enter"], newAction("email", { template })))(target);

const transitionBlock = (kind: TriggerKind, icon: IconName): PaletteBlock => ({
  label: triggerKinds[kind],
  icon,
  waits: true,
  add: editInStage((stage) => (text) => newTransition(text, stage.name, "", kind)),
});

const smsBlock: PaletteBlock = {
  label: "Send SMS",
  icon: "sms",
  add: (target, operations) =>
    editInStage((stage) => appendAndOpenItem([...stage.path, "enter"], newSms(operations)))(target),
};

const blockGroups: Record<string, PaletteBlock[]> = {
  Stages: [
    stageBlock("Stage", "stage"),
    stageBlock("Split", "paths", undefined, convertToSplit),
    stageBlock("End: converted", "check", "converted"),
    stageBlock("End: lost", "stop", "lost"),
  ],
  Transitions: [
    transitionBlock("on", "signal"),
    transitionBlock("after", "clock"),
    transitionBlock("idle", "clock"),
    transitionBlock("at", "calendar"),
    { ...transitionBlock("when", "condition"), add: editInStage((stage) => (text) => newBranch(text, stage)) },
    { ...transitionBlock("task", "tasks"), add: editInStage(newTaskTransition) },
    {
      label: "Act and stay",
      icon: "undo",
      waits: true,
      add: editInStage((stage) => (text) => newTransition(text, stage.name, null)),
    },
  ],
  Timers: [
    {
      label: "Repeat",
      icon: "repeat",
      waits: true,
      add: editInStage((stage) => appendAndOpenItem([...stage.path, "repeat"], { every: "", do: [] })),
    },
    {
      label: "Reminder",
      icon: "calendar",
      waits: true,
      add: editInStage((stage) => appendAndOpenItem([...stage.path, "remind"], newReminder)),
    },
    {
      label: "Deadline",
      icon: "flag",
      waits: true,
      add: editInStage((stage) => appendAndOpenItem([...stage.path, "deadline"], { after: "" })),
    },
  ],
  // The actions for developers are only in a stage's "Add action" menu.
  Actions: offeredActions
    .filter(([kind]) => kind !== "call" && kind !== "log")
    .map(([kind, label]): PaletteBlock => ({
      label,
      icon: actionIcons[kind],
      featureLevel: actionFeatureLevel(kind),
      add: editInStage((stage) => appendAndOpenItem([...stage.path, "enter"], newAction(kind))),
    }))
    .toSpliced(1, 0, smsBlock),
};

/** The drag data type. Its value is a block's label. */
export const BLOCK_DRAG_TYPE = "application/x-sojourn-block";

const isBlockAvailable = ({ featureLevel = 0 }: PaletteBlock) => featureLevel <= clusterFeatureLevel();

const canAddBlock = (block: PaletteBlock, target: Stage | undefined) =>
  !block.waits || (target?.end === undefined && target?.split === undefined);

/** The edit that adds a block to a stage, or undefined if it does not fit there. */
export function addBlock(
  label: string,
  target: Stage | undefined,
  operations: readonly EndpointOperation[] = [],
): Edit | undefined {
  const block = Object.values(blockGroups)
    .flat()
    .find((one) => one.label === label);
  return block && canAddBlock(block, target) ? block.add(target, operations) : undefined;
}

interface PaletteProps {
  operations: readonly EndpointOperation[];
  target: Stage | undefined;
  act: (edit: Edit) => void;
  /** Whether cards show customer counts; undefined for an unpublished journey. */
  counting: boolean | undefined;
  setCounting: (counting: boolean) => void;
  showShortcuts: () => void;
}

export function Palette({ operations, target, act, counting, setCounting, showShortcuts }: PaletteProps) {
  return (
    <section className={style.palette} aria-label="Palette">
      {Object.entries(blockGroups).map(([group, blocks]) => (
        <div key={group} className={style.blocks}>
          <h2>{group}</h2>
          {blocks.filter(isBlockAvailable).map((block) => (
            <button
              key={block.label}
              type="button"
              draggable
              disabled={!canAddBlock(block, target)}
              title={
                group === "Stages" || !target ? undefined : `Click to add to ${target.title}, or drag onto a stage`
              }
              onClick={() => act(block.add(target, operations))}
              onDragStart={({ dataTransfer }) => dataTransfer.setData(BLOCK_DRAG_TYPE, block.label)}
            >
              <Icon name={block.icon} /> {block.label}
            </button>
          ))}
        </div>
      ))}
      <div className={style.paletteEnd}>
        {counting !== undefined && (
          <Checkbox label="Show counts" checked={counting} onChange={(event) => setCounting(event.target.checked)} />
        )}
        <Button small look="quiet" onClick={showShortcuts}>
          Shortcuts
        </Button>
      </div>
    </section>
  );
}
