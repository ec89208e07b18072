// A published journey, with the results of its steps.
import { lazy, Suspense, useMemo, useState } from "react";
import { useCorrections } from "../../api/journeys/corrections";
import { navigate, Link, type JourneyPeriod } from "../../routing";
import { journeyFromJson } from "../../document/model";
import { isNudge } from "../../document/nudge";
import { readSteps } from "../../document/steps/read";
import {
  Button,
  buttonClass,
  ChoiceGroup,
  EmptyState,
  ErrorBox,
  Menu,
  MutedText,
  Page,
  Panel,
  ReadResult,
} from "../../components";
import { Notice } from "../../components/notice";
import { humaniseId } from "../../format/states";
import { zoneName } from "../../format/times";
import { Journeys, JourneyState, useRead } from "../../api";
import { useCan } from "../../api/access/can";
import { hasRevenue, useResults } from "../../api/analytics/results";
import { useSession } from "../../api/access/session";
import { useTitledJourney } from "../../api/signals/wording";
import { useWorkspaces } from "../../api/workspaces/workspaces";
import { ResultsStatus } from "../../revenue/status";
import { useJourneyResults } from "../../steps/results";
import { JourneySummary } from "../../steps/summary";
import { JourneyCanvas, defaultView } from "./canvas";
import style from "./journeys.module.css";
import { StateTag } from "./state-tag";
import { type JourneyRoute, Toolbar } from "./toolbar";

const StagePanel = lazy(() => import("./stage-panel"));
const CopyToWorkspaceDialog = lazy(() => import("./copy-to-workspace"));
const CorrectionNotice = lazy(() => import("./correction"));
const CurrentMembersNotices = lazy(() => import("../../enrolment/current-members"));
const GoalPanel = lazy(() => import("./goal"));
const JourneyDetails = lazy(() => import("./details"));
const ExperimentPanels = lazy(async () => ({ default: (await import("./details")).ExperimentPanels }));
const NudgePanels = lazy(() => import("./nudge"));
const PeriodSummary = lazy(() => import("./period-summary"));
const RevenuePanel = lazy(() => import("./revenue"));
const RolloutNotice = lazy(() => import("./rollout"));
const ChangeStateDialog = lazy(async () => ({ default: (await import("./state")).ChangeStateDialog }));
const PauseNotice = lazy(async () => ({ default: (await import("./state")).PauseNotice }));
const DeleteJourneyDialog = lazy(async () => ({ default: (await import("./state")).DeleteJourneyDialog }));
const DuplicateJourneyDialog = lazy(async () => ({ default: (await import("./copies")).DuplicateJourneyDialog }));
const RestoreVersionDialog = lazy(async () => ({ default: (await import("./copies")).RestoreVersionDialog }));

const periodOptions = [
  ["all", "All time"],
  ["7d", "7 days"],
  ["30d", "30 days"],
  ["90d", "90 days"],
] as const satisfies readonly (readonly [JourneyPeriod | "all", string])[];

export default function JourneyPage({ place }: { place: JourneyRoute }) {
  const { workspace, name, version, show = "customers", at, period } = place;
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
  const reading = useMemo(() => journey && readSteps(journey), [journey]);
  const as = place.as ?? defaultView(place, reading);
  const { report, goal, stored, live, results, rate } = useJourneyResults({
    workspace,
    journey: name,
    liveVersion: info?.liveVersion,
    version,
    inside: reading !== undefined && (as !== "steps" || at !== undefined),
  });
  const days = period && Number.parseInt(period);
  const inPeriod = useResults({ workspace, journey: name, version, days, timeZone: zoneName() }, days !== undefined);
  const shown = days === undefined ? stored : inPeriod;
  const periodTitle = days === undefined ? "All time" : `Last ${days} days`;
  const title = journey?.title ?? info?.title ?? humaniseId(name);
  const shownVersion = read.data?.version ?? 0;
  const [correction] = useCorrections(workspace, name);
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
        {info?.state === JourneyState.ACTIVE && !isOld && written && values.includes('"joins"') && (
          <CurrentMembersNotices journey={name} definition={written.definition} />
        )}
        {info && correction && !isOld && (
          <CorrectionNotice key={name} workspace={workspace} journey={info} correction={correction} />
        )}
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
      {results &&
        (results.report.started + results.report.migratedIn > 0n || results.report.missingShards.length > 0) && (
          <div className={style.results}>
            {days === undefined && <JourneySummary results={results} live={live} rate={rate} />}
            <Suspense>
              {days !== undefined && shown.data && (
                <PeriodSummary
                  workspace={workspace}
                  days={days}
                  results={results}
                  stored={shown.data}
                  live={live}
                  canConvert={rate?.measure === "converted"}
                />
              )}
            </Suspense>
            <div className={style.period}>
              <ChoiceGroup
                label="Period"
                value={period ?? "all"}
                options={periodOptions}
                choose={(next) => navigate({ ...place, period: next === "all" ? undefined : next }, true)}
              />
              {period && <MutedText>The canvas counts all time.</MutedText>}
            </div>
          </div>
        )}
      <ResultsStatus results={shown.data} />
      {seesReports && shown.error && !shown.data && !report.error && (
        <ErrorBox error={{ ...shown.error, title: "The revenue could not be loaded" }} again={shown.again} />
      )}
      {read.data && <Toolbar place={place} show={show} as={as} info={info} hasSteps={reading?.flow !== undefined} />}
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
                    results={results}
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
        {seesReports && read.data && <ExperimentPanels workspace={workspace} journey={name} />}
        {journey && report.data && hasRevenue(shown.data) && (
          <RevenuePanel
            name={name}
            version={version}
            journey={journey}
            report={report.data}
            results={shown.data}
            periodTitle={periodTitle}
          />
        )}
      </Suspense>
      <Suspense>
        {live && (live.goalSignals ?? live.goal) && (
          <GoalPanel
            workspace={workspace}
            live={live}
            report={report.data}
            results={goal}
            counts={shown.data?.current?.journeys[name]?.goal}
            periodTitle={periodTitle}
          />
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
