// The editable canvas of steps.
import { useState } from "react";
import { flushSync } from "react-dom";
import { useWording } from "../../api/signals/wording";
import { AnchoredMenu } from "../../components";
import type { Flow, FlowStep, Gap } from "../../document/steps/flow";
import { StepsCanvas } from "../../steps/canvas";
import { stepMenuItems } from "./blocks";
import type { BoardProps } from "./board-props";
import type { Edit } from "./edits";
import { moveFlowStep } from "./steps/move";
import { deleteFlowStep } from "./steps/remove";
import { useUnsavedEmails } from "./use-unsaved-emails";

/** An edit replaces the card that had the focus, so it goes to the selected one. */
function focusSelectedStep(canvas: Element | null) {
  if (document.querySelector("dialog[open]")) return;
  canvas?.querySelector<HTMLElement>("[aria-current]")?.focus();
}

export function StepsBoard(props: BoardProps & { flow: Flow; selected: FlowStep | undefined }) {
  const { target, selection, act, ...shown } = props;
  const { workspace, flow } = props;
  const { journey, publishedStages } = target;
  const wording = useWording(workspace, journey.definition);
  const unsavedEmails = useUnsavedEmails(workspace, journey.definition);
  const [menu, setMenu] = useState<{ gap: Gap; anchor: Element }>();

  const editForKey = ({ key, altKey }: KeyboardEvent, step: FlowStep): Edit | undefined => {
    if (key === "Delete" || key === "Backspace") return deleteFlowStep(step, wording);
    if (!altKey || (key !== "ArrowUp" && key !== "ArrowDown")) return undefined;
    return moveFlowStep(flow, step, key === "ArrowUp" ? -1 : 1, publishedStages);
  };
  const handleKey = (event: KeyboardEvent, step: FlowStep) => {
    const edit = editForKey(event, step);
    if (!edit) return false;

    const canvas = event.target instanceof Element ? event.target.closest("[data-steps]") : null;
    flushSync(() => act(edit));
    focusSelectedStep(canvas);
    return true;
  };
  const closeMenu = () => {
    if (menu?.anchor instanceof HTMLElement && document.activeElement?.closest("[role=menu]")) menu.anchor.focus();
    setMenu(undefined);
  };

  return (
    <>
      <StepsCanvas
        {...shown}
        journey={journey}
        unsavedEmails={unsavedEmails}
        choose={({ path, byKeyboard }) => (byKeyboard ? selection.reveal(path) : selection.show(path))}
        editing={{
          nextGap: menu?.gap ?? target.gap,
          offerSteps: (gap, anchor) => setMenu({ gap, anchor }),
          key: handleKey,
        }}
      />
      <AnchoredMenu
        label="Add a step"
        anchor={menu?.anchor}
        items={menu ? stepMenuItems({ ...target, gap: menu.gap }, act) : []}
        close={closeMenu}
      />
    </>
  );
}
