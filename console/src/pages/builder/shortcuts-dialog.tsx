// The dialog that lists the keyboard shortcuts.
import { Dialog } from "../../components";
import style from "./dialogs.module.css";

const shortcuts: readonly (readonly [string, string])[] = [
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
  ["F8", "Go to the next problem"],
  ["Ctrl Z, Ctrl Shift Z", "Undo, redo"],
  ["Ctrl S", "Save the draft"],
  ["Ctrl Space", "Show suggestions in the code"],
  ["0, 1, +, −", "Fit to screen, actual size, zoom in, zoom out"],
  ["?", "Show these shortcuts"],
];

export const ShortcutsDialog = ({ close }: { close: () => void }) => (
  <Dialog title="Shortcuts" close={close}>
    <dl className={style.keys}>
      {shortcuts.map(([key, action]) => (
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
