// The dialog that lists the keyboard shortcuts.
import { Dialog } from "../../components";
import type { CanvasView } from "../../routing";
import style from "./dialogs.module.css";

type Shortcut = readonly [keys: string, action: string];

const stepShortcuts: Shortcut[] = [
  ["↑ ↓", "Previous or next step"],
  ["Enter", "Edit the step"],
  ["Tab, Enter", "Add a step at the next +"],
  ["Alt ↑ ↓", "Move the step up or down"],
  ["Del", "Delete the step"],
];

const stageShortcuts: Shortcut[] = [
  ["→ ←", "Follow a transition, go back"],
  ["↑ ↓", "Previous or next stage"],
  ["Shift ↑ ↓", "Previous or next transition"],
  ["Enter", "Edit the selection"],
  ["N", "Add a stage"],
  ["T", "Add a transition"],
  ["D", "Duplicate the stage"],
  ["Alt ↑ ↓", "Move the transition up or down"],
  ["F2", "Rename the stage"],
  ["Del", "Delete the selection"],
  ["0, 1, +, −", "Fit to screen, actual size, zoom in, zoom out"],
];

const pageShortcuts: Shortcut[] = [
  ["F8", "Go to the next problem"],
  ["Ctrl Z, Ctrl Shift Z", "Undo, redo"],
  ["Ctrl S", "Save the draft"],
  ["Ctrl Space", "Show suggestions in the code"],
  ["?", "Show these shortcuts"],
];

export const ShortcutsDialog = ({ canvas, close }: { canvas: CanvasView; close: () => void }) => (
  <Dialog title="Shortcuts" close={close}>
    <dl className={style.keys}>
      {[...(canvas === "steps" ? stepShortcuts : stageShortcuts), ...pageShortcuts].map(([key, action]) => (
        <div key={key}>
          <dt>
            <kbd>{key}</kbd>
          </dt>
          <dd>{action}</dd>
        </div>
      ))}
    </dl>
  </Dialog>
);
