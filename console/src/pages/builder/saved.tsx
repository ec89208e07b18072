// The draft's save status.
import { useState } from "react";
import { Button, ConfirmDialog, Tag } from "../../components";
import { formatClockTime, toMicros } from "../../format/times";
import type { Draft } from "../../api";
import style from "./dialogs.module.css";
import type { Autosave } from "./use-autosave";

export const authorOf = (draft: Draft) => draft.actor || "Somebody";

function describeSaveStatus({ state, pending }: Autosave): string {
  if (pending && (state.is === "saved" || state.is === "unchanged")) return "Saving…";
  switch (state.is) {
    case "unchanged":
      return "No changes";
    case "saved":
      return `Draft saved at ${formatClockTime(toMicros(state.at))}`;
    case "local":
      return `${state.why === undefined ? "" : `${state.why}. `}Draft saved in this browser only`;
    case "lost":
      return "Not saved: the draft will be lost if you close this page";
    case "conflict":
      return "Draft saved in this browser only";
  }
}

interface SaveStatusProps {
  autosave: Autosave;
  /** Loads the draft from the server again. */
  reload: () => void;
  discarded: () => void;
}

export function SaveStatus({ autosave, reload, discarded }: SaveStatusProps) {
  const { state, newer, base } = autosave;
  const [discarding, setDiscarding] = useState(false);
  return (
    <div className={style.saved}>
      <span role={state.is === "saved" || state.is === "unchanged" ? undefined : "status"}>
        {describeSaveStatus(autosave)}
      </span>
      {newer && (
        <>
          <Tag tone="warn" icon="warning">
            {authorOf(newer)} saved a newer draft at {formatClockTime(newer.savedAt)}
          </Tag>
          <Button small onClick={reload}>
            Load it
          </Button>
        </>
      )}
      {(state.is === "saved" || state.is === "local") && (
        <Button small look="quiet" onClick={() => setDiscarding(true)}>
          Discard draft…
        </Button>
      )}
      {discarding && (
        <ConfirmDialog
          danger
          title="Discard this draft?"
          verb="Discard draft"
          done=""
          close={() => setDiscarding(false)}
          act={async () => {
            if (await autosave.discard()) discarded();
          }}
        >
          <p>
            {base.version === 0
              ? "This journey has never been published, so it will be deleted."
              : "All unpublished changes will be deleted. The live version is not affected."}{" "}
            This cannot be undone.
          </p>
        </ConfirmDialog>
      )}
    </div>
  );
}
