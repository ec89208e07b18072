// What a journey is drawn from. The drawing knows no server: a page reads the text with `read` of document/, asks for the
// figures, and passes both on.
//
//   const reading = read(text);
//   if ("journey" in reading)
//     <Drawing journey={reading.journey} show="customers" figures={figures} selected={at} onSelect={setAt} />
import type { Action, Journey, Path } from "../../document";

/** What the figures and colours are about. */
export type Show = "customers" | "time" | "flow";

/** Figures of one stage; what is not known is left out. Times are in seconds. */
export interface StageFigures {
  here?: number;
  entered?: number;
  median?: number;
  p90?: number;
  overdue?: number;
  stalled?: number;
}

/** What became of the messages of one action. */
export type MessageCounts = Record<"sent" | "opened" | "clicked" | "skipped" | "failed", number>;

export interface Figures {
  messages?: (stage: string, action: Action) => MessageCounts | undefined;
  /** How many have entered through each entry trigger with a limit, by its place. */
  entered?: ReadonlyMap<string, number>;
  /** How many have left by an exit rule, by its outcome, which may be blank. */
  exited?: ReadonlyMap<string, number>;
  stages: ReadonlyMap<string, StageFigures>;
  /** How many went from one stage to another; `ways`: by the place of the way that they took, where that was counted. */
  flows: readonly { from: string; to: string; count: number; byHand: number; ways?: ReadonlyMap<string, number> }[];
}

/** What is chosen: a stage, and one of its ways by its number in the card. */
export interface Chosen {
  stage: string;
  way?: number;
}

/** Something to see to, at a stage or at one of its ways. */
export interface Mark extends Chosen {
  text: string;
  warning: boolean;
}

/** Where a test customer has been. */
export interface Route {
  /** The badge on the customer's current stage. */
  badge: string;
  /** In order; the customer is in the last one. */
  stages: readonly string[];
  /** The transitions that were taken. */
  ways: readonly Chosen[];
}

/** What can be changed in the drawing. Without it, it is only to look at. */
export interface Edits {
  /** A way was drawn, or an existing one was led elsewhere; without `to`, to a new stage. */
  connect: (from: Chosen, to: string | undefined) => void;
  /** Opens the form for an action, entry trigger or exit rule that was clicked. */
  reveal: (path: Path) => void;
  /** A key was pressed that the drawing does not use itself; true if something was done. */
  key?: (event: KeyboardEvent) => boolean;
}

export interface DrawingProps {
  journey: Journey;
  show?: Show;
  figures?: Figures;
  /** Cards leave room for message counts, so that nothing moves when `figures` arrive. */
  counted?: boolean;
  /** Explains the counts, above the cards. */
  note?: string;
  /** `table`: the same, a row for each stage and way. */
  as?: "drawing" | "table";
  selected?: Chosen;
  onSelect?: (chosen: Chosen | undefined) => void;
  /** Enter, or a double click. */
  onOpen?: (chosen: Chosen) => void;
  /** Where the number of a stage leads: to the customers that it counts. */
  href?: (stage: string) => string;
  /** Highlighted, and followed as it grows. */
  route?: Route;
  marks?: readonly Mark[];
  edits?: Edits;
  /** The text cannot be read, and this is what it was before: drawn in grey. */
  old?: boolean;
}
