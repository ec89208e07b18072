// Offers to act on a drop-off.
import { lazy, Suspense, useState } from "react";
import { type Condition, useCan } from "../../routing";
import { Button } from "../../components";
import { clusterFeatureLevel } from "../../api/access/session";
import { REORDER_FEATURE_LEVEL } from "../../document/feature-levels";
import { useCatalogue } from "../../api/signals/catalogue";
import { slugify } from "../../document/ids";
import { NUDGE_SIGNAL_PREFIX } from "../../format/notices";
import { canGenerateJourney } from "./generated-journey";
import { pathHash } from "./names";
import type { ViewProps } from "./view";

const NudgeDialog = lazy(() => import("./nudge-dialog"));

const EnrolStoppedDialog = lazy(() => import("./enrol-stopped-dialog"));

interface NudgeProps extends Pick<ViewProps, "place" | "names"> {
  /** The activity at which customers stop. */
  step: string;
  goal: string | undefined;
  /** Selects the paths that stopped there. */
  lost: Condition;
}

export interface NudgeDialogProps extends NudgeProps {
  /** The signal type that adds a customer to this step's nudge. */
  entrySignal: string;
  close: () => void;
}

export function NudgeButton(props: NudgeProps) {
  const [isOpen, setOpen] = useState(false);
  const mayGenerate = useCan("paths.draft");
  const { workspace, of = "", by = "" } = props.place;
  const entrySignal = `${NUDGE_SIGNAL_PREFIX}${slugify(props.step, "step")}_${pathHash([of, by, props.step])}`;
  const journeys = useCatalogue(workspace).data?.types.find(({ type }) => type === entrySignal)?.journeys ?? [];
  const isPublished = journeys.length > 0;
  const dialog = { ...props, entrySignal, close: () => setOpen(false) };

  if (props.goal === undefined) return null;
  if (!mayGenerate || !canGenerateJourney(props.place) || clusterFeatureLevel() < REORDER_FEATURE_LEVEL) return null;
  return (
    <>
      <Button
        small
        look={isPublished ? "primary" : undefined}
        needs={isPublished ? "signals.send" : "journeys.draft"}
        onClick={() => setOpen(true)}
      >
        {isPublished ? "Add them to the nudge…" : "Nudge these customers"}
      </Button>
      <Suspense>
        {isOpen && (isPublished ? <EnrolStoppedDialog {...dialog} journeys={journeys} /> : <NudgeDialog {...dialog} />)}
      </Suspense>
    </>
  );
}
