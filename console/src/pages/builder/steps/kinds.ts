// The steps that can be inserted, as the keys that each writes into a stage.
import type { Journey, Path, Value, ValueMap } from "../../../document";
import { type CustomerChange, customerChanges } from "../../../document/customer-changes";
import { firstUnusedId } from "../../../document/ids";
import { type TriggerKind, newAction, withTrigger } from "../gestures";
import { immediateTransition } from "./flow";

export interface Step {
  /** The title of its stage, without the number. */
  title: string;
  enter?: Value;
  /** Instead of `enter`: a change to the customer. The next step waits for it, so that a branch sees the result. */
  change?: CustomerChange;
  /** A step with transitions shares the stage of the action before it. */
  transitions?: (next: string) => ValueMap[];
  split?: (next: string, journey: Journey) => ValueMap;
  /** What to fill in first, from its stage. */
  focus: Path;
}

export const actionStep = (title: string, enter: Value): Step => ({ title, enter, focus: ["enter", 0] });

export const customerChangeStep = (change: CustomerChange): Step => ({
  title: customerChanges[change].label,
  change,
  focus: ["enter", 0],
});

export const emailStep = actionStep("Email", newAction("email"));

const waitingStep = (title: string, trigger: TriggerKind): Step => ({
  title,
  transitions: (to) => [withTrigger({ to }, trigger)],
  focus: ["transitions", 0, trigger],
});

export const waitStep = waitingStep("Wait", "after");
export const signalStep = waitingStep("Wait for signal", "on");
export const inactivityStep = waitingStep("Wait for inactivity", "idle");

export const dateStep: Step = { ...waitStep, transitions: (to) => [{ to, after: { field: "" } }] };

/** Both paths lead to the next step, until the author puts something on them. */
export const branchStep: Step = {
  title: "Branch",
  transitions: (to) => [withTrigger({ to }, "when"), immediateTransition(to)],
  focus: ["transitions", 0, "when"],
};

export const splitStep: Step = {
  title: "Split",
  split: (to, { stages }) => ({
    name: firstUnusedId(
      "experiment",
      stages.flatMap(({ split }) => split ?? []),
    ),
    groups: ["control", "variant"].map((group) => ({ group, share: 50, to })),
  }),
  focus: ["title"],
};
