// The builder's layout: palette, canvas or code, and side panel. All of them are views of one text.
import { Suspense, lazy, useCallback, useEffect, useMemo, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { go } from "../../address";
import { at as placeIn, read } from "../../document";
import { announce } from "../../parts";
import { Editor, type EditorHandle } from "../../parts/editor";
import { Journeys, type PublishResponse, useRead } from "../../wire";
import { Board } from "./board";
import style from "./builder.module.css";
import { type OpenedDraft, type Work, same } from "./drafts";
import type { Edit } from "./edits";
import { type Form, FormContext } from "./forms/context";
import { SidePanel } from "./forms/panel";
import { ProblemList, Published } from "./notices";
import { Palette } from "./palette";
import { Conflict, Saved } from "./saved";
import { Shortcuts, usePageShortcuts } from "./shortcuts";
import { Toolbar, type View } from "./toolbar";
import { withStageRenamed, withTrial } from "./trial";
import { useTried } from "./tried";
import { useAutosave } from "./use-autosave";
import { useKnown, useTakenIds } from "./use-known";
import { type Problem, useProblems } from "./use-problems";
import { type BuilderPlace, updatePlace, useSelection } from "./use-selection";
import { useSource } from "./use-source";

const Publish = lazy(() => import("./publish"));
const Try = lazy(() => import("./try"));

/** A first publication moves the builder to the journey's own URL. This carries the result there. */
const handover: { published?: PublishResponse } = {};

interface WorkbenchProps {
  place: BuilderPlace;
  session: string;
  opened: OpenedDraft;
  /** Starts again from the server's copy of a draft. */
  reload: (name: string | undefined) => void;
}

export function Workbench({ place, session, opened, reload }: WorkbenchProps) {
  const { workspace, name } = place;
  const editor = useRef<EditorHandle>(null);
  const panel = useRef<HTMLElement>(null);
  const [view, setView] = useState<View>("canvas");
  const [dialog, setDialog] = useState<"shortcuts" | "publish">();
  const [listingProblems, setListingProblems] = useState(false);
  const [counting, setCounting] = useState(false);
  const [published, setPublished] = useState(() =>
    handover.published?.journey === name ? handover.published : undefined,
  );
  useEffect(() => {
    handover.published = undefined;
  }, []);

  const source = useSource(opened.text);
  const { text, journey, value } = source;
  const [tests, setTests] = useState(opened.tests);
  const work = useMemo<Work>(() => ({ text, tests }), [text, tests]);
  const autosave = useAutosave(workspace, session, opened, work);
  const { base } = autosave;
  const isNew = base.version === 0;
  useEffect(() => {
    if (isNew) updatePlace({ draft: autosave.name });
  }, [isNew, autosave.name]);
  const live = useRead(
    Journeys.method.get,
    { workspace, journey: name ?? "" },
    { when: name !== undefined, every: 15_000 },
  );

  const known = useKnown(workspace, journey, value);
  const takenIds = useTakenIds(workspace, isNew && dialog !== "publish", autosave.name);
  const problems = useProblems(workspace, source.shown, takenIds?.includes(journey?.name ?? "") ?? false);
  const selection = useSelection(place.at, journey, editor, panel);
  const { stage, way, select, reveal } = selection;

  const act = useCallback(
    (edit: Edit, join = false) => {
      const gesture = edit(editor.current?.text() ?? "");
      const { changes, renamed, notice } = gesture;
      editor.current?.change(changes, join);
      if (renamed) setTests((now) => withStageRenamed(now, renamed.from, renamed.to));
      if (gesture.reveal) reveal(gesture.reveal);
      else if (gesture.chosen) select(gesture.chosen);
      if (notice !== undefined && changes.length > 0) announce(notice);
    },
    [select, reveal],
  );

  const showView = (next: View) => {
    flushSync(() => setView(next));
    const span = way?.span ?? stage?.span;
    if (next === "code" && span) editor.current?.reveal(span);
  };
  const showProblem = (problem: Problem) => {
    if (view === "canvas" && !problem.inCode && !source.unreadable) return reveal(problem.path);
    flushSync(() => setView("code"));
    return editor.current?.reveal(problem, true);
  };
  const lastProblem = useRef(-1);
  usePageShortcuts({
    nextProblem: () => {
      lastProblem.current = (lastProblem.current + 1) % Math.max(1, problems.list.length);
      const problem = problems.list[lastProblem.current];
      if (problem) showProblem(problem);
      announce(
        problem ? [problem.message, problem.help].filter(Boolean).join("; ").replaceAll("`", "") : "No problems",
      );
    },
    save: autosave.save,
    undo: () => editor.current?.undo(),
    redo: () => editor.current?.redo(),
    help: () => setDialog("shortcuts"),
  });

  // Without any tests, the test panel starts with a customer who is saved from the first step on.
  const trials = place.try !== undefined && tests.trim() === "" ? withTrial("", value) : tests;
  const tried = useTried(workspace, text, trials);

  const publishedStages = useMemo(() => {
    const reading = read(base.version === 0 ? "" : base.work.text);
    return "journey" in reading ? reading.journey.stages.map((s) => s.name) : [];
  }, [base]);
  const form: Omit<Form, "journey"> = {
    value,
    known,
    takenIds: isNew ? (takenIds ?? []) : undefined,
    publishedStages,
    problems: problems.list,
    opened: selection.opened,
    open: selection.open,
    act,
    select,
    showProblem,
  };
  const startOver = () => {
    autosave.abandon();
    reload(autosave.name);
  };
  const title = journey?.title ?? name ?? "New journey";

  return (
    <div className={style.workbench} data-full-window>
      <Toolbar
        title={title}
        name={name}
        version={base.version}
        liveVersion={live.data?.journey?.liveVersion}
        view={view}
        showView={showView}
        undo={source.canUndo ? () => editor.current?.undo() : undefined}
        redo={source.canRedo ? () => editor.current?.redo() : undefined}
        problems={problems}
        listingProblems={listingProblems}
        toggleProblems={() => setListingProblems(!listingProblems)}
        showSettings={() => {
          select(undefined);
          selection.setPanelOpen(true);
        }}
        tried={tried}
        testing={place.try !== undefined}
        toggleTesting={() => updatePlace({ try: place.try === undefined ? 1 : undefined })}
        publish={
          journey && !source.unreadable && problems.errors === 0 && (isNew || !same(work, base.work))
            ? () => setDialog("publish")
            : undefined
        }
      >
        <Saved
          autosave={autosave}
          reload={startOver}
          discarded={() => (isNew ? go({ page: "journeys" }) : startOver())}
        />
      </Toolbar>
      {published && <Published response={published} close={() => setPublished(undefined)} />}
      {autosave.state.is === "conflict" && (
        <Conflict mine={work} theirs={autosave.state.theirs} take={startOver} overwrite={autosave.overwrite} />
      )}
      <div className={style.columns}>
        {view === "canvas" && journey && (
          <Palette
            target={stage ?? journey.stages[0]}
            act={act}
            counting={isNew ? undefined : counting}
            setCounting={setCounting}
            showShortcuts={() => setDialog("shortcuts")}
          />
        )}
        <div className={style.centre}>
          {listingProblems && <ProblemList problems={problems} journey={journey} show={showProblem} />}
          <div className={style.view} hidden={view !== "canvas"}>
            <Board
              workspace={workspace}
              counted={counting ? name : undefined}
              journey={journey}
              unreadable={source.unreadable}
              problems={problems.list}
              selection={selection}
              act={act}
            />
          </div>
          <div className={`${style.view} ${style.code}`} hidden={view !== "code"}>
            <Editor
              ref={editor}
              initial={opened.text}
              label="Code of the journey"
              remarks={problems.list}
              onText={source.onText}
              onCursor={(offset) => {
                const now = read(editor.current?.text() ?? "");
                if (!("journey" in now) || !selection.panelOpen) return;
                const here = placeIn(now.journey, offset);
                select(here && { stage: here.stage.name, way: here.way?.number });
              }}
              complete={async (now, offset) => (await import("../../document/complete")).complete(now, offset, known)}
            />
          </div>
          {place.try !== undefined && journey && (
            <Suspense>
              <Try
                journey={journey}
                value={value}
                known={known.signals}
                tests={trials}
                tried={tried}
                change={setTests}
                at={place.try}
                show={(at) => updatePlace({ try: at })}
                close={() => updatePlace({ try: undefined })}
              />
            </Suspense>
          )}
        </div>
        {journey && selection.panelOpen && (
          <FormContext value={{ ...form, journey }}>
            <SidePanel ref={panel} stage={stage} way={way} close={() => selection.setPanelOpen(false)} />
          </FormContext>
        )}
      </div>
      {dialog === "shortcuts" && <Shortcuts close={() => setDialog(undefined)} />}
      {dialog === "publish" && journey && (
        <Suspense>
          <Publish
            workspace={workspace}
            journey={journey}
            work={work}
            base={base.version}
            editing={name}
            tried={tried}
            warnings={problems.list.filter((problem) => problem.warning)}
            close={() => setDialog(undefined)}
            published={async (response) => {
              await autosave.published(response.version, work);
              setPublished(response);
              if (name === response.journey) return;
              handover.published = response;
              go({ page: "builder", name: response.journey }, true);
            }}
          />
        </Suspense>
      )}
    </div>
  );
}
