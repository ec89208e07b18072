// Offers to act on a drop-off.
import { lazy, Suspense, useState } from "react";
import { useCan } from "../../routing";
import { Button } from "../../components";
import { clusterFeatureLevel } from "../../api/access/session";
import { REORDER_FEATURE_LEVEL } from "../../document/feature-levels";
import { canGenerateJourney } from "./generated-journey";
import type { ViewProps } from "./view";

const NudgeDialog = lazy(() => import("./nudge-dialog"));

export interface NudgeProps extends Pick<ViewProps, "place" | "names"> {
  /** The activity at which customers stop. */
  step: string;
  goal: string | undefined;
}

export function NudgeButton(props: NudgeProps) {
  const [isOpen, setOpen] = useState(false);
  const mayGenerate = useCan("paths.draft");
  if (props.goal === undefined) return null;
  if (!mayGenerate || !canGenerateJourney(props.place) || clusterFeatureLevel() < REORDER_FEATURE_LEVEL) return null;
  return (
    <>
      <Button small needs="journeys.draft" onClick={() => setOpen(true)}>
        Nudge these customers
      </Button>
      <Suspense>{isOpen && <NudgeDialog {...props} close={() => setOpen(false)} />}</Suspense>
    </>
  );
}
