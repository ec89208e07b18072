// Saved views: in the navigation, and the button that saves one.
import { useState } from "react";
import { Link, needsOf, usePermissions, useRoute } from "../address";
import { Decision, Icon, IconButton, TextField } from "../components";
import { myName } from "../words/me";
import { when } from "../words/times";
import { Failed, refusal } from "../words/api-error";
import { change, refreshAll } from "../api";
import { addressOf, placeOf, useViews, type View, Views } from "../api/views";
import style from "./frame.module.css";

/** The rows that fit below the pages in a window 900 px high. */
const rows = 4;

export function SavedViews({ close }: { close: () => void }) {
  const place = useRoute();
  const can = usePermissions();
  const views = useViews(place.workspace).filter((view) => can(needsOf(placeOf(place.workspace, view))));
  const here = addressOf(place);
  const [expanded, setExpanded] = useState(false);
  if (views.length === 0) return null;
  const overflows = views.length > rows;
  const shown = overflows && !expanded ? views.slice(0, rows - 1) : views;
  return (
    <>
      <h2 className={style.group}>Saved views</h2>
      <ul>
        {shown.map((view) => (
          <li key={view.name}>
            <Link
              to={placeOf(place.workspace, view)}
              aria-current={view.address === here ? "page" : undefined}
              onClick={close}
            >
              <Icon name="star" />
              <span>{view.name}</span>
            </Link>
          </li>
        ))}
      </ul>
      {overflows && (
        <button type="button" className={style.more} aria-expanded={expanded} onClick={() => setExpanded(!expanded)}>
          <Icon name={expanded ? "up" : "down"} />
          {expanded ? "Show fewer" : `Show ${views.length - shown.length} more`}
        </button>
      )}
    </>
  );
}

function Save({ workspace, address, close }: { workspace: string; address: string; close: () => void }) {
  const views = useViews(workspace);
  const [name, setName] = useState("");
  const given = name.trim();
  const known = views.find((view) => view.name === given);
  const act = async () => {
    const request = { workspace, name: given, address, expectedRevision: known?.revision ?? 0n, actor: myName() };
    const { saved } = await change(Views.method.put, request);
    if (!saved) {
      throw new Failed(
        refusal("Someone else just saved a view with this name", "Choose another name, or save again to replace it."),
      );
    }
    void refreshAll();
  };
  return (
    <Decision
      title="Save this view"
      verb={known ? "Replace" : "Save"}
      needs={given === "" ? ["a name"] : []}
      close={close}
      act={act}
      done="View saved"
    >
      <TextField
        data-first
        label="Name"
        hint={
          known
            ? `${known.actor || "Someone"} saved a view with this name ${when(known.savedAt)}.`
            : "Appears in the navigation for everyone in this workspace."
        }
        value={name}
        maxLength={100}
        onChange={({ target }) => setName(target.value)}
      />
    </Decision>
  );
}

function Saved({ workspace, view, close }: { workspace: string; view: View; close: () => void }) {
  return (
    <Decision
      title={view.name}
      verb="Delete view"
      danger
      close={close}
      act={async () => {
        await change(Views.method.delete, { workspace, name: view.name, actor: myName() });
        void refreshAll();
      }}
      done="View deleted"
    >
      <p>
        {view.actor || "Someone"} saved this page {when(view.savedAt)}. Deleting the view doesn't affect any data.
      </p>
    </Decision>
  );
}

/** Saves the page as it is, or says that it is saved. */
export function SaveView() {
  const place = useRoute();
  const [open, setOpen] = useState(false);
  const address = addressOf(place);
  const view = useViews(place.workspace).find((one) => one.address === address);
  if (address === undefined) return null;
  const close = () => setOpen(false);
  return (
    <>
      <IconButton
        small
        needs="reports.write"
        icon="star"
        label={view ? `Saved as ${view.name}` : "Save this view"}
        aria-pressed={view !== undefined}
        onClick={() => setOpen(true)}
      />
      {open &&
        (view ? (
          <Saved workspace={place.workspace} view={view} close={close} />
        ) : (
          <Save workspace={place.workspace} address={address} close={close} />
        ))}
    </>
  );
}
