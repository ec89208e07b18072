// Saved views: in the navigation, and the button that saves one.
import { useState } from "react";
import { Link, requiredPermission, usePermissions, useRoute } from "../routing";
import { Icon, IconButton } from "../components";
import { useApiQuery } from "../api";
import { viewAddress, viewRoute, useViews } from "../api/workspaces/views";
import style from "./frame.module.css";

/** The rows that fit below the pages in a window 900 px high. */
const MAX_VISIBLE_ROWS = 3;

export function SavedViews({ close }: { close: () => void }) {
  const place = useRoute();
  const can = usePermissions();
  const views = useViews(place.workspace).filter((view) => can(requiredPermission(viewRoute(place.workspace, view))));
  const here = viewAddress(place);
  const [expanded, setExpanded] = useState(false);
  if (views.length === 0) return null;
  const overflows = views.length > MAX_VISIBLE_ROWS;
  const shown = overflows && !expanded ? views.slice(0, MAX_VISIBLE_ROWS - 1) : views;
  return (
    <>
      <h2 className={style.group}>Saved views</h2>
      <ul>
        {shown.map((view) => (
          <li key={view.name}>
            <Link
              to={viewRoute(place.workspace, view)}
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

/** Saves the page as it is, or says that it is saved. */
export function SaveView() {
  const place = useRoute();
  const [open, setOpen] = useState(false);
  const address = viewAddress(place);
  const view = useViews(place.workspace).find((one) => one.address === address);
  // The dialogs are loaded separately, so that they do not delay the first page.
  const dialogs = useApiQuery(["view dialogs"], () => import("./view-dialogs"), { every: false }).data;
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
        dialogs &&
        (view ? (
          <dialogs.SavedViewDialog workspace={place.workspace} view={view} close={close} />
        ) : (
          <dialogs.SaveViewDialog workspace={place.workspace} address={address} close={close} />
        ))}
    </>
  );
}
