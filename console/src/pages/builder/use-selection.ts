// What is selected on the canvas and open in the side panel. The selection is part of the URL.
import { type RefObject, useCallback, useEffect, useMemo, useState } from "react";
import { flushSync } from "react-dom";
import { type WorkspaceRoute, navigate, parseRoute } from "../../routing";
import { type Journey, type Path, parseJourney, isWithinPath } from "../../document";
import type { DiagramSelection } from "../../components/drawing";
import type { EditorHandle } from "../../components/editor";

export type BuilderRoute = Extract<WorkspaceRoute, { page: "builder" }>;

/** Changes the builder's URL without adding a history entry. */
export function updateRoute(change: Partial<BuilderRoute>) {
  const place = parseRoute(location.pathname, location.hash);
  if (place.page === "builder") navigate({ ...place, ...change }, true);
}

/** `applied`, or `applied/2` for its second transition. */
const formatSelection = (chosen: DiagramSelection | undefined) =>
  chosen && (chosen.way === undefined ? chosen.stage : `${chosen.stage}/${chosen.way}`);

function parseSelection(at: string | undefined): DiagramSelection | undefined {
  const [stage, way] = (at ?? "").split("/");
  if (!stage) return undefined;
  return way !== undefined && /^\d+$/.test(way) ? { stage, way: Number(way) } : { stage };
}

/** The selection whose form shows a path. Deadlines are edited in their stage's form. */
function selectionForPath(text: string, path: Path): DiagramSelection | undefined {
  const reading = parseJourney(text);
  const stage = "journey" in reading ? reading.journey.stages.find((s) => isWithinPath(path, s.path)) : undefined;
  return stage && { stage: stage.name, way: stage.ways.find((w) => !w.deadline && isWithinPath(path, w.path))?.number };
}

const CONTROL_SELECTOR = ":is(input, select, textarea, [data-leads]):not([data-secondary])";

/** Focuses the field for a path. In a group of fields, the first blank one is preferred. */
function focusField(panel: HTMLElement, path: Path) {
  let target = panel;
  for (let length = path.length; length > 0 && target === panel; length -= 1)
    target = panel.querySelector(`[data-path="${CSS.escape(path.slice(0, length).join("."))}"]`) ?? panel;
  for (const details of panel.querySelectorAll("details")) if (details.contains(target)) details.open = true;
  const control =
    target.querySelector<HTMLElement>(`[data-blank] ${CONTROL_SELECTOR}`) ??
    target.querySelector<HTMLElement>(CONTROL_SELECTOR);
  if (target !== panel) target.scrollIntoView({ block: "nearest" });
  control?.focus();
  if (control instanceof HTMLInputElement) control.select();
}

export function useSelection(
  at: string | undefined,
  journey: Journey | undefined,
  editor: RefObject<EditorHandle | null>,
  panel: RefObject<HTMLElement | null>,
) {
  const chosen = useMemo(() => parseSelection(at), [at]);
  const stage = journey?.stages.find((s) => s.name === chosen?.stage);
  const way = stage?.ways.find((w) => w.number === chosen?.way);
  const [panelOpen, setPanelOpen] = useState(true);
  // The list items on this path are expanded.
  const [opened, open] = useState<Path>(["entry", 0]);

  const select = useCallback((next: DiagramSelection | undefined) => {
    updateRoute({ at: formatSelection(next) });
    if (next) setPanelOpen(true);
  }, []);

  const show = useCallback(
    (path: Path) => {
      select(selectionForPath(editor.current?.text() ?? "", path));
      setPanelOpen(true);
      open(path);
    },
    [select, editor],
  );

  const reveal = useCallback(
    (path: Path) => {
      flushSync(() => show(path));
      if (panel.current) focusField(panel.current, path);
    },
    [show, panel],
  );

  useEffect(() => {
    editor.current?.mark(way?.span ?? stage?.span);
  }, [stage, way, editor]);

  return { chosen, stage, way, select, show, reveal, opened, open, panelOpen, setPanelOpen };
}
