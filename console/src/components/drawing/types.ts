// The inputs of a journey diagram. The diagram makes no requests: the page parses the text with `read` from document/,
// fetches the metrics, and passes in both.
//
//   const reading = read(text);
//   if ("journey" in reading)
//     <Drawing journey={reading.journey} show="customers" figures={figures} selected={at} onSelect={setAt} />
import type { Action, Journey, Path } from "../../document";

/** The metric that the diagram's numbers and colours show. */
export type DisplayedMetric = "customers" | "time" | "flow";

/** The metrics of one stage. Unknown values are absent, and times are in seconds. */
export interface StageMetrics {
  here?: number;
  entered?: number;
  median?: number;
  p90?: number;
  overdue?: number;
  stalled?: number;
}

/** What became of the messages of one action. */
export type MessageCounts = Record<"sent" | "skipped" | "failed", number> &
  // These are undefined if they are not tracked.
  Record<"opened" | "clicked", number | undefined>;

export interface DiagramMetrics {
  messages?: (stage: string, action: Action) => MessageCounts | undefined;
  /** How many have entered through each entry trigger with a limit, by its place. */
  entered?: ReadonlyMap<string, number>;
  /** How many have left by an exit rule, by its outcome, which may be blank. */
  exited?: ReadonlyMap<string, number>;
  stages: ReadonlyMap<string, StageMetrics>;
  /**
   * Move counts between stages. `ways` splits a count by transition, keyed by its place in the journey, if available.
   */
  flows: readonly { from: string; to: string; count: number; byHand: number; ways?: ReadonlyMap<string, number> }[];
}

/** The selection: a stage, and optionally one of its transitions by its number on the card. */
export interface DiagramSelection {
  stage: string;
  way?: number;
}

/** Where a step can be inserted: on a transition, or else after a stage that leads nowhere. */
export interface InsertionPoint extends DiagramSelection {
  /** The point is before the stage, for the customers who start there. */
  atEntry?: true;
}

/** An error or warning on a stage or one of its transitions. */
export interface ProblemMarker extends DiagramSelection {
  text: string;
  warning: boolean;
}

/** Where a test customer has been. */
export interface TestRoute {
  /** The badge on the customer's current stage. */
  badge: string;
  /** In order; the customer is in the last one. */
  stages: readonly string[];
  /** The transitions that were taken. */
  ways: readonly DiagramSelection[];
}

/** Editing callbacks. Without them, the diagram is read-only. */
export interface EditCallbacks {
  /** The + that is highlighted, because the next step goes there. */
  nextPoint: InsertionPoint | undefined;
  /** Called when a + is clicked. */
  offerSteps: (point: InsertionPoint, button: Element) => void;
  /** Called when a new or existing transition is dragged to a stage. An undefined `to` asks for a new stage. */
  connect: (from: DiagramSelection, to: string | undefined) => void;
  /** Opens the form for an action, entry trigger or exit rule that was clicked. */
  reveal: (path: Path) => void;
  /** Receives the keys that the diagram does not use. Returns true if it handled the key. */
  key?: (event: KeyboardEvent) => boolean;
}

export interface JourneyDiagramProps {
  journey: Journey;
  show?: DisplayedMetric;
  figures?: DiagramMetrics;
  /** Cards leave room for message counts, so that nothing moves when `figures` arrive. */
  counted?: boolean;
  /** Explains the counts, above the cards. */
  note?: string;
  /** `table` shows a row for each stage and transition in place of the diagram. */
  as?: "drawing" | "table";
  selected?: DiagramSelection;
  onSelect?: (chosen: DiagramSelection | undefined) => void;
  /** Called on Enter or a double click. */
  onOpen?: (chosen: DiagramSelection) => void;
  /** The link from a stage's count to the list of those customers. */
  href?: (stage: string) => string;
  /** Highlighted, and followed as it grows. */
  route?: TestRoute;
  marks?: readonly ProblemMarker[];
  edits?: EditCallbacks;
  /** Dims the diagram, because the text no longer parses and this is its last valid state. */
  old?: boolean;
}
