// The palette. Clicking a step inserts it after the selection; a block can also be dragged onto a card or a +.
import { useState } from "react";
import { Button, Checkbox, Icon } from "../../components";
import { BLOCK_DRAG_TYPE, type Block, type BlockTarget, mainBlocks, otherStepBlocks } from "./blocks";
import style from "./builder.module.css";
import type { Edit } from "./edits";

interface PaletteProps {
  target: BlockTarget;
  act: (edit: Edit) => void;
  /** Whether cards show customer counts; undefined for an unpublished journey. */
  counting: boolean | undefined;
  setCounting: (counting: boolean) => void;
  showShortcuts: () => void;
}

export function Palette({ target, act, counting, setCounting, showShortcuts }: PaletteProps) {
  const [showsMore, setShowsMore] = useState(false);
  const blockButton = ({ label, icon, add }: Block) => {
    const edit = add(target);
    return (
      <button
        key={label}
        type="button"
        draggable
        disabled={!edit}
        onClick={() => edit && act(edit)}
        onDragStart={({ dataTransfer }) => dataTransfer.setData(BLOCK_DRAG_TYPE, label)}
      >
        <Icon name={icon} /> {label}
      </button>
    );
  };
  return (
    <section className={style.palette} aria-label="Palette">
      <div className={`${style.blocks} ${style.mainBlocks}`}>
        <h2>Add the next step</h2>
        {mainBlocks.map(blockButton)}
      </div>
      <Button small look="quiet" aria-expanded={showsMore} onClick={() => setShowsMore(!showsMore)}>
        More <Icon name={showsMore ? "up" : "down"} size={14} />
      </Button>
      {showsMore && <div className={style.blocks}>{otherStepBlocks.map(blockButton)}</div>}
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
