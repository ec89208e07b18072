// A published journey, with the metrics of its stages.
import { lazy, Suspense, useCallback, useMemo, useState } from "react";
import { navigate, Link, formatRoute } from "../../routing";
import { journeyFromJson } from "../../document/model";
import { Button, buttonClass, EmptyState, ErrorBox, Menu, Page, Panel, ReadResult } from "../../components";
import { type DiagramSelection, JourneyDiagram, diagramMetrics, FullHeightContainer } from "../../components/drawing";
import { Notice } from "../../components/notice";
import { humaniseId } from "../../format/states";
import { Journeys, JourneyState, useRead } from "../../api";
import { useCan } from "../../api/access/can";
import { useMessagePeriod } from "../../api/analytics/daily";
import { successRateOf, useGoalResults } from "../../api/analytics/goals";
import { useJourneys } from "../../api/journeys/journey";
import { useSession } from "../../api/access/session";
import { useTitledJourney } from "../../api/signals/wording";
import { useWorkspaces } from "../../api/workspaces/workspaces";
import style from "./journeys.module.css";
import { StateTag } from "./state-tag";
import { type JourneyRoute, Toolbar } from "./toolbar";

const StagePanel = lazy(() => import("./stage-panel"));
const CopyToWorkspaceDialog = lazy(() => import("./copy-to-workspace"));
const GoalPanel = lazy(() => import("./goal"));
const JourneyDetails = lazy(() => import("./details"));
const RolloutNotice = lazy(() => import("./rollout"));
const StrandedNotice = lazy(() => import("./stranded"));
const ChangeStateDialog = lazy(async () => ({ default: (await import("./state")).ChangeStateDialog }));
const PauseNotice = lazy(async () => ({ default: (await import("./state")).PauseNotice }));
const DeleteJourneyDialog = lazy(async () => ({ default: (await import("./state")).DeleteJourneyDialog }));
const DuplicateJourneyDialog = lazy(async () => ({ default: (await import("./copies")).DuplicateJourneyDialog }));
const RestoreVersionDialog = lazy(async () => ({ default: (await import("./copies")).RestoreVersionDialog }));

export default function JourneyPage({ place }: { place: JourneyRoute }) {
  const { workspace, name, version, show = "customers", at } = place;
  const as = place.as ?? (globalThis.matchMedia?.("(max-width: 640px)").matches ? "table" : "drawing");
  const Frame = as === "drawing" ? FullHeightContainer : "div";
  const read = useRead(Journeys.method.get, { workspace, journey: name, version, values: true });
  const report = useRead(
    Journeys.method.report,
    { workspace, journey: name, version, inside: true, partial: true },
    { every: 10_000 },
  );
  const seesReports = useCan("reports.read");
  const seesRecords = useCan("executions.read");
  const [dialog, setDialog] = useState<"state" | "delete" | "duplicate" | "copy" | "restore">();
  const close = () => setDialog(undefined);
  const { can } = useSession();
  const canCopy = useWorkspaces().data?.workspaces.some(
    (one) => one.name !== workspace && can("journeys.draft", one.name),
  );
  const info = read.data?.journey;
  const text = read.data?.text;
  const values = read.data?.values ?? "";
  const written = useMemo(() => journeyFromJson(values), [values]);
  const journey = useTitledJourney(workspace, written);
  // Every version is measured by the live version's goal.
  const liveVersion = { name, version: info?.liveVersion ?? 0 };
  const live = useJourneys(workspace, info && seesReports ? [liveVersion] : [])(liveVersion);
  const hasSignalGoal = live?.goalSignals !== undefined;
  const goal = useGoalResults(workspace, name, version, hasSignalGoal);
  const goalResults = hasSignalGoal ? goal.data : undefined;
  const period = useMessagePeriod(workspace, name);
  const figures = useMemo(() => report.data && diagramMetrics(report.data), [report.data]);
  const selected = useMemo(() => (at === undefined ? undefined : { stage: at }), [at]);
  const [way, setWay] = useState<DiagramSelection>();
  const select = useCallback(
    (chosen: DiagramSelection | undefined) => {
      setWay(chosen);
      navigate({ ...place, at: chosen?.stage }, true);
    },
    [place],
  );
  const href = (stage: string) => {
    const ended = journey?.stages.find((one) => one.name === stage)?.end !== undefined;
    const filter = {
      journey: [name],
      stage: [stage],
      ...(!ended && { status: ["active", "held"] }),
      ...(version !== undefined && { version: [String(version)] }),
    };
    return formatRoute({ workspace, page: "executions", filter });
  };
  const title = journey?.title ?? info?.title ?? humaniseId(name);
  const shownVersion = read.data?.version ?? 0;
  const isOld = info !== undefined && shownVersion !== info.liveVersion;
  if (read.error && !read.data) {
    return (
      <Page title={title} named={title}>
        <ErrorBox error={read.error} again={read.again}>
          <Link to={{ page: "journeys" }} className={buttonClass({ small: true })}>
            Open Journeys
          </Link>
        </ErrorBox>
      </Page>
    );
  }
  return (
    <Page
      title={title}
      named={title}
      beside={
        info && (
          <>
            version {shownVersion}
            {info.deleted && " · deleted"}
            {shownVersion === info.liveVersion && !info.deleted && (
              <>
                {" "}
                · <StateTag state={info.state} />
              </>
            )}
          </>
        )
      }
      actions={
        info && (
          <>
            {info.active === 0n && !info.deleted && (
              <Button needs="journeys.publish" onClick={() => setDialog("delete")}>
                Delete…
              </Button>
            )}
            <Menu
              label="More actions"
              items={[
                info.state === JourneyState.ACTIVE &&
                  !info.deleted && { label: "Enrol from CSV", to: { page: "enrol", journey: name } },
                { label: "Duplicate…", needs: "journeys.draft", run: () => setDialog("duplicate") },
                canCopy === true && { label: "Copy to workspace…", run: () => setDialog("copy") },
              ]}
            />
            <Button needs="journeys.publish" onClick={() => setDialog("state")}>
              {info.state === JourneyState.ACTIVE ? "Pause or deactivate…" : "Activate…"}
            </Button>
            {isOld && (
              <Button needs="journeys.publish" look="primary" onClick={() => setDialog("restore")}>
                Restore this version…
              </Button>
            )}
            <Link to={{ page: "builder", name }} className={buttonClass({ look: isOld ? "plain" : "primary" })}>
              {isOld ? "Edit live version" : "Edit"}
            </Link>
          </>
        )
      }
    >
      <Suspense>
        {info?.state === JourneyState.HELD && <PauseNotice journey={info} />}
        {info?.rollout && <RolloutNotice workspace={workspace} journey={info} rollout={info.rollout} />}
      </Suspense>
      <Suspense>
        {seesReports && info && info.active > 0n && (
          <StrandedNotice workspace={workspace} journey={name} version={version} />
        )}
      </Suspense>
      {read.data?.literalTags && (
        <Notice tone="warn">
          Version {read.data.version} was published before Sojourn supported Liquid, so it sends tags such as{" "}
          <code>{"{% if %}"}</code> as text, along with everything between them. To run the tags, edit and publish the
          journey, then migrate the customers who are in it.
        </Notice>
      )}
      <Toolbar
        place={place}
        show={show}
        as={as}
        info={info}
        report={report.data}
        rate={successRateOf(live, report.data, goalResults)}
        goalResults={goalResults}
      />
      {seesReports && report.error && !report.data && (
        <ErrorBox
          error={{
            ...report.error,
            title: "The metrics could not be loaded",
            detail: report.error.detail ?? report.error.title,
          }}
          again={report.again}
        />
      )}
      <ReadResult read={read} lines={8}>
        {() =>
          journey ? (
            <div className={style.view}>
              <Panel flush>
                <Frame className={as === "drawing" ? style.drawing : undefined}>
                  <JourneyDiagram
                    journey={journey}
                    show={show}
                    figures={figures}
                    counted={seesReports}
                    note={period}
                    as={as}
                    selected={way?.stage === at ? way : selected}
                    onSelect={select}
                    href={seesRecords ? href : undefined}
                  />
                </Frame>
              </Panel>
              {at !== undefined && seesReports && (
                <Suspense>
                  <StagePanel
                    place={place}
                    journey={journey}
                    report={report.data}
                    goalResults={goalResults}
                    at={at}
                    close={() => select(undefined)}
                  />
                </Suspense>
              )}
            </div>
          ) : (
            <Panel title="Code">
              <EmptyState title="This version cannot be shown on the canvas">{read.data?.problem}</EmptyState>
              <pre className={style.text}>{text}</pre>
            </Panel>
          )
        }
      </ReadResult>
      <Suspense>
        {live && journey && (hasSignalGoal || live.goal) && (
          <GoalPanel workspace={workspace} live={live} journey={journey} report={report.data} results={goal} />
        )}
      </Suspense>
      <Suspense>
        {read.data && (
          <JourneyDetails
            workspace={workspace}
            title={title}
            source={read.data}
            journey={journey}
            report={report.data}
          />
        )}
      </Suspense>
      <Suspense>
        {dialog === "delete" && info && <DeleteJourneyDialog workspace={workspace} journey={info} close={close} />}
        {dialog === "state" && info && <ChangeStateDialog workspace={workspace} journey={info} close={close} />}
        {dialog === "duplicate" && read.data && (
          <DuplicateJourneyDialog workspace={workspace} title={title} source={read.data} close={close} />
        )}
        {dialog === "copy" && (
          <CopyToWorkspaceDialog
            workspace={workspace}
            journey={name}
            version={shownVersion}
            title={title}
            close={close}
          />
        )}
        {dialog === "restore" && read.data && (
          <RestoreVersionDialog workspace={workspace} title={title} source={read.data} close={close} />
        )}
      </Suspense>
    </Page>
  );
}
