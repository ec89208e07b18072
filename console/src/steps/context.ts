// The inputs of the canvas of steps, which all its cards share.
import { createContext, use } from "react";
import type { TestRoute } from "../components/drawing/types";
import type { Journey, Transition } from "../document/model";
import type { Path } from "../document/nodes";
import type { Flow, FlowBox, FlowStep, Gap } from "../document/steps/flow";
import type { CardText } from "../document/steps/words";
import type { Wording } from "../document/wording/sentences";
import type { JourneyResults } from "./results";

/** What the user chose on the canvas. */
export interface StepChoice {
  step: FlowStep;
  /** One of the step's answers. */
  way?: Transition;
  /** The part of the journey that was chosen, such as one exit rule of the trigger. */
  path: Path;
  byKeyboard: boolean;
}

export interface StepProblem {
  path: Path;
  message: string;
  warning: boolean;
}

export interface StepEditing {
  /** The + that is highlighted, because the palette inserts there. */
  nextGap: Gap | undefined;
  offerSteps: (gap: Gap, button: Element) => void;
  /** Receives the keys that are pressed on a card. Returns true if it handled the key. */
  key: (event: KeyboardEvent, step: FlowStep) => boolean;
}

export interface StepsCanvasProps {
  workspace: string;
  /** Its labels must be sentences, from `useTitledJourney`. */
  journey: Journey;
  flow: Flow;
  selected: FlowStep | undefined;
  choose: (choice: StepChoice) => void;
  results?: JourneyResults;
  /** Explains the counts, above the cards. */
  note?: string;
  /** The texts of the templates that are not saved yet, by name. */
  unsavedEmails?: ReadonlyMap<string, string>;
  problems?: readonly StepProblem[];
  route?: TestRoute;
  /** Without it, the canvas is read-only. */
  editing?: StepEditing;
  /** Dims the canvas, because the text no longer parses and this is its last valid state. */
  isOld?: boolean;
}

export interface StepsContextValue extends StepsCanvasProps {
  /** The flow's boxes and the parts of its cards, in reading order. */
  parts: readonly FlowBox[];
  /** The card at which the test customer is. */
  current: FlowBox | undefined;
  problemsOf: (box: FlowBox) => StepProblem[];
  wording: Wording;
  describe: (step: FlowStep) => CardText;
}

export const StepsContext = createContext<StepsContextValue | undefined>(undefined);

export function useSteps(): StepsContextValue {
  const steps = use(StepsContext);
  if (!steps) throw new Error("a card is rendered outside the canvas of steps");
  return steps;
}
