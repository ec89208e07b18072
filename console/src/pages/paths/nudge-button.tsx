// Offers to act on a drop-off.
import { lazy, Suspense, useState } from "react";
import { useCan } from "../../routing";
import { Button } from "../../components";
import { usePathDefinitions } from "../../api/analytics/paths";
import { useCatalogue } from "../../api/signals/catalogue";
import { useSignalTitles } from "../../api/signals/signal-titles";
import { slugify } from "../../document/ids";
import { NUDGE_SIGNAL_PREFIX } from "../../format/notices";
import { canGenerateJourney } from "./generated-journey";
import { pathHash } from "./names";
import type { GoalReports } from "./progress";
import type { ViewProps } from "./view";

const NudgeDialog = lazy(() => import("./nudge-dialog"));

const EnrolStoppedDialog = lazy(() => import("./enrol-stopped-dialog"));

interface NudgeProps extends Pick<ViewProps, "place" | "names"> {
  /** The activity at which customers stop. */
  step: string;
  reports: GoalReports;
}

export interface NudgeDialogProps extends NudgeProps {
  goal: string;
  /** The signal type that adds a customer to this step's nudge. */
  entrySignal: string;
  close: () => void;
}

/** A step's entry signal, and the live journeys that use it. A signal type is the same step in every data source. */
function usePublishedNudge({ workspace, of = "", by = "" }: ViewProps["place"], step: string) {
  const types = useCatalogue(workspace).data?.types ?? [];
  const definitions = usePathDefinitions(workspace).data?.definitions ?? [];
  const { typeOf } = useSignalTitles(workspace);

  const isStage = by === "" && typeOf(step) === undefined && !types.some(({ type }) => type === step);
  const sources = isStage ? [of] : [of, "", ...definitions.map(({ name }) => name)];
  const signalFor = (source: string) =>
    `${NUDGE_SIGNAL_PREFIX}${slugify(step, "step")}_${pathHash([source, by, step])}`;
  const [published] = sources
    .map(signalFor)
    .flatMap((signal) => types.filter(({ type, journeys }) => type === signal && journeys.length > 0));
  return { entrySignal: published?.type ?? signalFor(of), journeys: published?.journeys ?? [] };
}

export function NudgeButton(props: NudgeProps) {
  const { place, step, reports } = props;
  const [isOpen, setOpen] = useState(false);
  const mayGenerate = useCan("paths.draft");
  const seesCustomers = useCan("executions.read");
  const { entrySignal, journeys } = usePublishedNudge(place, step);

  const [goal] = reports.goal_progress.goals;
  if (goal === undefined) return null;
  if (!mayGenerate || !canGenerateJourney(place)) return null;

  const dialog = { ...props, goal, entrySignal, close: () => setOpen(false) };
  const enrols = journeys.length > 0 && place.nudge === undefined;
  if (enrols && !seesCustomers) return null;

  const createLabel = place.nudge === undefined ? "Nudge these customers" : "Update the nudge for this step…";
  return (
    <>
      <Button
        small
        look={journeys.length > 0 ? "primary" : undefined}
        needs={enrols ? "signals.send" : "journeys.draft"}
        onClick={() => setOpen(true)}
      >
        {enrols ? "Add them to the nudge…" : createLabel}
      </Button>
      <Suspense>
        {isOpen && (enrols ? <EnrolStoppedDialog {...dialog} journeys={journeys} /> : <NudgeDialog {...dialog} />)}
      </Suspense>
    </>
  );
}
