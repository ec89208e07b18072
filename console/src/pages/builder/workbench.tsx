// The builder's layout: palette, canvas or code, and side panel. All of them are views of one text.
import { Suspense, lazy, useRef, useState } from "react";
import { navigate } from "../../routing";
import { locateOffset, parseJourney } from "../../document";
import { Editor, type EditorHandle } from "../../components/editor";
import { Journeys, useRead } from "../../api";
import { EditedSubjectsContext, useTitledJourney } from "../../api/signals/wording";
import { useJourneyResults } from "../../steps/results";
import { JourneySummary } from "../../steps/summary";
import type { BlockTarget } from "./blocks";
import { BuilderCanvas } from "./board";
import style from "./builder.module.css";
import type { OpenedDraft } from "./drafts";
import type { EditQuestion } from "./edits";
import { NO_EMAIL_EDITS } from "./email-edits";
import { type FormContextValue, FormContext } from "./forms/context";
import { SidePanel } from "./forms/panel";
import { Palette } from "./palette";
import { QuestionDialog } from "./question-dialog";
import { SaveStatus } from "./saved";
import { usePageShortcuts } from "./shortcuts";
import { useSignalData } from "./signal-data/use-signal-data";
import { Toolbar } from "./toolbar";
import { useApplyEdit } from "./use-act";
import { useDraft } from "./use-draft";
import { DraftEmailsContext } from "./use-email-edits";
import { useWorkspaceVocabulary, useTakenIds } from "./use-known";
import { useProblems } from "./use-problems";
import { usePublication } from "./use-publication";
import { type BuilderRoute, updateRoute, useSelection } from "./use-selection";
import { useTestPanel } from "./use-test-panel";
import { useStepsView } from "./use-steps-view";
import { useBuilderView } from "./use-view";

const loadNotices = () => import("./notices");
const ProblemList = lazy(async () => ({ default: (await loadNotices()).ProblemList }));
const PublishedNotice = lazy(async () => ({ default: (await loadNotices()).PublishedNotice }));
const TemplateOffer = lazy(async () => ({ default: (await loadNotices()).TemplateOffer }));
const ConflictDialog = lazy(() => import("./conflict"));
const PublishDialog = lazy(() => import("./publish"));
const ShortcutsDialog = lazy(async () => ({ default: (await import("./shortcuts-dialog")).ShortcutsDialog }));
const StarterGallery = lazy(() => import("./starters/gallery"));
const TestPanel = lazy(() => import("./try"));

interface WorkbenchProps {
  place: BuilderRoute;
  session: string;
  opened: OpenedDraft;
  /** Starts again from the server's copy of a draft. */
  reload: (name: string | undefined) => void;
}

/** Keeps an open side panel on the stage or transition under the cursor. */
function followCursor(text: string, offset: number, selection: ReturnType<typeof useSelection>) {
  const now = parseJourney(text);
  if (!("journey" in now) || !selection.panelOpen) return;
  const here = locateOffset(now.journey, offset);
  selection.select(here && { stage: here.stage.name, way: here.way?.number });
}

export function Workbench({ place, session, opened, reload }: WorkbenchProps) {
  const { workspace, name } = place;
  const editor = useRef<EditorHandle>(null);
  const panel = useRef<HTMLElement>(null);
  const [dialog, setDialog] = useState<"shortcuts" | "publish">();
  const [question, setQuestion] = useState<EditQuestion>();
  const [listingProblems, setListingProblems] = useState(false);
  const [counting, setCounting] = useState(true);
  const publication = usePublication(place);
  const { source, work, setTests, emails, autosave, isNew, isChanged, publishedStages } = useDraft(
    workspace,
    session,
    opened,
    editor,
  );
  const { value } = source;
  const journey = useTitledJourney(workspace, source.journey, emails.subjects);
  const { base } = autosave;
  const live = useRead(
    Journeys.method.get,
    { workspace, journey: name ?? "" },
    { when: name !== undefined, every: 15_000 },
  );

  const liveVersion = live.data?.journey?.liveVersion;
  const counted = useJourneyResults({ workspace, journey: counting ? name : undefined, liveVersion, isDraft: true });

  const known = useWorkspaceVocabulary(workspace, journey, value, emails.subjects);
  const signalData = useSignalData(workspace, value, known.received, work.emails);
  const takenIds = useTakenIds(workspace, isNew && dialog !== "publish", autosave.name);
  const isIdTaken = takenIds?.includes(journey?.name ?? "") ?? false;
  const problems = useProblems(workspace, source.shown, work.emails, isIdTaken, known.properties, signalData);
  const selection = useSelection(place.at, journey, editor, panel);
  const { stage, way, select } = selection;
  const act = useApplyEdit(editor, selection, setTests, publishedStages, setQuestion, signalData);
  const steps = useStepsView(place.view, journey, selection);
  const { view, showView, showProblem, nextProblem } = useBuilderView(
    steps.canvas,
    editor,
    selection,
    problems.list,
    source.unreadable !== undefined,
  );
  usePageShortcuts({
    nextProblem,
    save: autosave.save,
    undo: emails.undo,
    redo: emails.redo,
    help: () => setDialog("shortcuts"),
  });

  const { testing, toggleTesting, trials, tried, route } = useTestPanel(place, work, value, journey);

  const form: Omit<FormContextValue, "journey"> = {
    value,
    known,
    signalData,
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
  const target: BlockTarget | undefined = journey && {
    journey,
    ...(steps.flow ? { gap: steps.nextGap } : { stage, way }),
    publishedStages,
    operations: known.operations,
  };
  const title = journey?.title ?? name ?? "New journey";

  const page = (
    <div className={style.workbench} data-full-window>
      <Toolbar
        title={title}
        name={name}
        version={base.version}
        liveVersion={liveVersion}
        needsCode={source.unreadable !== undefined}
        needsStages={steps.reason !== undefined}
        view={view}
        showView={showView}
        undo={source.canUndo || emails.canUndo ? emails.undo : undefined}
        redo={source.canRedo || emails.canRedo ? emails.redo : undefined}
        problems={problems}
        listingProblems={listingProblems}
        toggleProblems={() => setListingProblems(!listingProblems)}
        showSettings={() => {
          select(undefined);
          selection.setPanelOpen(true);
        }}
        tried={tried}
        testing={testing}
        toggleTesting={toggleTesting}
        publish={
          journey && !source.unreadable && problems.errors === 0 && isChanged ? () => setDialog("publish") : undefined
        }
      >
        <SaveStatus
          autosave={autosave}
          reload={startOver}
          discarded={() => (isNew ? navigate({ page: "journeys" }) : startOver())}
        />
      </Toolbar>
      <Suspense>
        {publication.latest && <PublishedNotice publication={publication.latest} close={publication.dismiss} />}
        {place.template !== undefined && target && (
          <TemplateOffer
            template={place.template}
            target={target}
            act={act}
            close={() => updateRoute({ template: undefined })}
          />
        )}
      </Suspense>
      {autosave.state.is === "conflict" && (
        <Suspense>
          <ConflictDialog mine={work} theirs={autosave.state.theirs} take={startOver} overwrite={autosave.overwrite} />
        </Suspense>
      )}
      {counted.results && (
        <div className={style.results}>
          <JourneySummary results={counted.results} live={counted.live} rate={counted.rate} />
        </div>
      )}
      <div className={style.columns}>
        {view !== "code" && target && (
          <Palette
            target={target}
            act={act}
            counting={isNew ? undefined : counting}
            setCounting={setCounting}
            showShortcuts={() => setDialog("shortcuts")}
          />
        )}
        <div className={style.centre}>
          <Suspense>
            {listingProblems && <ProblemList problems={problems} journey={journey} show={showProblem} />}
          </Suspense>
          <div className={style.view} hidden={view === "code"}>
            <BuilderCanvas
              workspace={workspace}
              target={target}
              steps={steps}
              counted={counting ? name : undefined}
              results={counted.results}
              unreadable={source.unreadable}
              problems={problems.list}
              selection={selection}
              route={route}
              act={act}
            >
              {takenIds && (
                <Suspense>
                  <StarterGallery takenIds={takenIds} act={act} setTests={setTests} />
                </Suspense>
              )}
            </BuilderCanvas>
          </div>
          <div className={`${style.view} ${style.code}`} hidden={view !== "code"}>
            <Editor
              ref={editor}
              initial={opened.text}
              label="Code of the journey"
              remarks={problems.list}
              onText={source.onText}
              onCursor={(offset) => followCursor(editor.current?.text() ?? "", offset, selection)}
              complete={async (now, offset) =>
                (await import("../../document/complete")).suggestCompletions(now, offset, known)
              }
            />
          </div>
          {place.try !== undefined && journey && (
            <Suspense>
              <TestPanel
                workspace={workspace}
                journey={journey}
                value={value}
                known={known.signals}
                received={known.received}
                tests={trials}
                tried={tried}
                change={setTests}
                at={place.try}
                show={(at) => updateRoute({ try: at })}
                close={() => updateRoute({ try: undefined })}
              />
            </Suspense>
          )}
        </div>
        {journey && selection.panelOpen && (
          <FormContext value={{ ...form, journey }}>
            <SidePanel ref={panel} stage={stage} way={way} steps={steps} close={() => selection.setPanelOpen(false)} />
          </FormContext>
        )}
      </div>
      {question && <QuestionDialog question={question} act={act} close={() => setQuestion(undefined)} />}
      <Suspense>
        {dialog === "shortcuts" && <ShortcutsDialog canvas={steps.canvas} close={() => setDialog(undefined)} />}
      </Suspense>
      {dialog === "publish" && journey && (
        <Suspense>
          <PublishDialog
            workspace={workspace}
            journey={journey}
            work={work}
            base={base.version}
            editing={name}
            tried={tried}
            warnings={problems.list.filter((problem) => problem.warning)}
            close={() => setDialog(undefined)}
            published={async (result) => {
              emails.clear();
              await autosave.published(result.response.version, { ...work, emails: NO_EMAIL_EDITS });
              publication.show(result);
            }}
          />
        </Suspense>
      )}
    </div>
  );
  return (
    <DraftEmailsContext value={emails}>
      <EditedSubjectsContext value={emails.subjects}>{page}</EditedSubjectsContext>
    </DraftEmailsContext>
  );
}
