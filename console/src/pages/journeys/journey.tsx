// A published journey, with the results of its steps.
import { lazy, Suspense, useMemo, useState } from "react";
import { navigate, Link } from "../../routing";
import { journeyFromJson } from "../../document/model";
import { isNudge } from "../../document/nudge";
import { readSteps } from "../../document/steps/read";
import { Button, buttonClass, EmptyState, ErrorBox, Menu, Page, Panel, ReadResult } from "../../components";
import { Notice } from "../../components/notice";
import { humaniseId } from "../../format/states";
import { Journeys, JourneyState, useRead } from "../../api";
import { useCan } from "../../api/access/can";
import { useSession } from "../../api/access/session";
import { useTitledJourney } from "../../api/signals/wording";
import { useWorkspaces } from "../../api/workspaces/workspaces";
import { useJourneyResults } from "../../steps/results";
import { JourneySummary } from "../../steps/summary";
import { JourneyCanvas, defaultView } from "./canvas";
import style from "./journeys.module.css";
import { StateTag } from "./state-tag";
import { type JourneyRoute, Toolbar } from "./toolbar";

const StagePanel = lazy(() => import("./stage-panel"));
const CopyToWorkspaceDialog = lazy(() => import("./copy-to-workspace"));
const GoalPanel = lazy(() => import("./goal"));
const JourneyDetails = lazy(() => import("./details"));
const NudgePanels = lazy(() => import("./nudge"));
const RolloutNotice = lazy(() => import("./rollout"));
const ChangeStateDialog = lazy(async () => ({ default: (await import("./state")).ChangeStateDialog }));
const PauseNotice = lazy(async () => ({ default: (await import("./state")).PauseNotice }));
const DeleteJourneyDialog = lazy(async () => ({ default: (await import("./state")).DeleteJourneyDialog }));
const DuplicateJourneyDialog = lazy(async () => ({ default: (await import("./copies")).DuplicateJourneyDialog }));
const RestoreVersionDialog = lazy(async () => ({ default: (await import("./copies")).RestoreVersionDialog }));

export default function JourneyPage({ place }: { place: JourneyRoute }) {
  const { workspace, name, version, show = "customers", at } = place;
  const read = useRead(Journeys.method.get, { workspace, journey: name, version, values: true });
  const seesReports = useCan("reports.read");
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
  const { report, goal, live, results, rate } = useJourneyResults({
    workspace,
    journey: name,
    liveVersion: info?.liveVersion,
    version,
  });
  const reading = useMemo(() => journey && readSteps(journey), [journey]);
  const as = place.as ?? defaultView(place, reading);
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
      {read.data?.literalTags && (
        <Notice tone="warn">
          Version {read.data.version} was published before Sojourn supported Liquid, so it sends tags such as{" "}
          <code>{"{% if %}"}</code> as text, along with everything between them. To run the tags, edit and publish the
          journey, then migrate the customers who are in it.
        </Notice>
      )}
      <Suspense>
        {journey && !isOld && isNudge(journey.definition) && <NudgePanels workspace={workspace} journey={journey} />}
      </Suspense>
      {results && <JourneySummary results={results} live={live} rate={rate} />}
      {read.data && <Toolbar place={place} show={show} as={as} info={info} />}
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
          journey && reading ? (
            <div className={style.view}>
              <Panel flush>
                <JourneyCanvas place={place} as={as} journey={journey} reading={reading} results={results} />
              </Panel>
              {at !== undefined && seesReports && (
                <Suspense>
                  <StagePanel
                    place={place}
                    journey={journey}
                    report={report.data}
                    goalResults={results?.goal}
                    at={at}
                    close={() => navigate({ ...place, at: undefined }, true)}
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
        {live && journey && (live.goalSignals ?? live.goal) && (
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
