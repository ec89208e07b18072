import type { TestRoute } from "../../components/drawing";
import type { JourneyResults } from "../../steps/results";
import type { BlockTarget } from "./blocks";
import type { Edit } from "./edits";
import type { LocatedProblem } from "./use-problems";
import type { useSelection } from "./use-selection";

/** The inputs that the canvases of steps and of stages share. */
export interface BoardProps {
  workspace: string;
  /** The journey, and where the palette inserts. */
  target: BlockTarget;
  results: JourneyResults | undefined;
  /** Explains the counts. */
  note: string | undefined;
  problems: readonly LocatedProblem[];
  selection: ReturnType<typeof useSelection>;
  route: TestRoute | undefined;
  /** The text no longer parses, and this is its last valid state. */
  isOld: boolean;
  act: (edit: Edit) => void;
}
