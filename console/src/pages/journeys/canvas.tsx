// A published journey as steps, as stages or as a table.
import { useCallback, useMemo, useState } from "react";
import { Journeys, useRead } from "../../api";
import { useCan } from "../../api/access/can";
import { useMessagePeriod } from "../../api/analytics/daily";
import { type DiagramSelection, FullHeightContainer, JourneyDiagram } from "../../components/drawing";
import type { Journey } from "../../document/model";
import type { Path } from "../../document/nodes";
import { type Flow, findStep } from "../../document/steps/flow";
import type { StepsReading } from "../../document/steps/read";
import { findStageByName } from "../../document/steps/stages";
import { type JourneyView, formatRoute, navigate } from "../../routing";
import { StepsCanvas } from "../../steps/canvas";
import { NoSteps } from "../../steps/no-steps";
import type { JourneyResults } from "../../steps/results";
import style from "./journeys.module.css";
import type { JourneyRoute } from "./toolbar";

/** Only stages have metrics to choose from, so a link to one of those opens them. */
export function defaultView({ show }: JourneyRoute, reading: StepsReading | undefined): JourneyView {
  if (reading?.flow && show === undefined) return "steps";
  return globalThis.matchMedia?.("(max-width: 640px)").matches ? "table" : "drawing";
}

interface ViewProps {
  place: JourneyRoute;
  journey: Journey;
  results: JourneyResults | undefined;
}

/** The texts that an earlier version sends instead of its templates' current ones. */
function useEarlierEmails({ workspace, name, version }: JourneyRoute) {
  const read = useRead(Journeys.method.get, { workspace, journey: name, version }, { when: version !== undefined });
  const emails = read.data?.earlierEmails;
  return useMemo(() => new Map(emails?.map(({ template, text }) => [template, text])), [emails]);
}

function Steps({ place, journey, results, flow }: ViewProps & { flow: Flow }) {
  const note = useMessagePeriod(place.workspace, place.name);
  const earlierEmails = useEarlierEmails(place);
  // The URL names only the stage, which several cards can share.
  const [clicked, setClicked] = useState<Path>();
  const stage = findStageByName(journey, place.at);
  const selected = stage && findStep(flow, clicked && clicked[1] === stage.path[1] ? clicked : stage.path);
  return (
    <StepsCanvas
      workspace={place.workspace}
      journey={journey}
      flow={flow}
      unsavedEmails={earlierEmails}
      results={results}
      note={note}
      selected={selected}
      choose={({ step, path }) => {
        setClicked(path);
        navigate({ ...place, at: step.kind === "trigger" ? undefined : step.stage.name }, true);
      }}
    />
  );
}

function Stages({ place, journey, results, as }: ViewProps & { as: "drawing" | "table" }) {
  const { workspace, name, version, show, at } = place;
  const note = useMessagePeriod(workspace, name);
  const seesReports = useCan("reports.read");
  const seesRecords = useCan("executions.read");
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
    const ended = findStageByName(journey, stage)?.end !== undefined;
    const filter = {
      journey: [name],
      stage: [stage],
      ...(!ended && { status: ["active", "held"] }),
      ...(version !== undefined && { version: [String(version)] }),
    };
    return formatRoute({ workspace, page: "executions", filter });
  };
  return (
    <JourneyDiagram
      journey={journey}
      show={show ?? "customers"}
      figures={results?.metrics}
      counted={seesReports}
      note={note}
      as={as}
      selected={way?.stage === at ? way : selected}
      onSelect={select}
      href={seesRecords ? href : undefined}
    />
  );
}

export function JourneyCanvas({ as, reading, ...props }: ViewProps & { as: JourneyView; reading: StepsReading }) {
  if (as === "table") return <Stages {...props} as={as} />;
  if (as === "drawing") {
    return (
      <FullHeightContainer className={style.drawing}>
        <Stages {...props} as={as} />
      </FullHeightContainer>
    );
  }

  if (!reading.flow)
    return <NoSteps reason={reading.reason} showStages={() => navigate({ ...props.place, as: "drawing" }, true)} />;
  return (
    <div className={style.steps}>
      <Steps {...props} flow={reading.flow} />
    </div>
  );
}
