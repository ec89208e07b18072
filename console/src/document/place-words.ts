// Describes a place in a journey.
import { humaniseId } from "./labels";
import { parsePlace } from "./place";

const partLabels: Record<string, string> = {
  transition: "transition",
  deadline: "deadline",
  repeat: "repeat",
  remind: "reminder",
  enter: "on entering",
  leave: "on leaving",
  on_move: "on every move, action",
  exit: "exit rule",
  entry: "entry rule",
  stalled_after: "stalled after",
};

/** "Applied, transition 2". */
export function describePlace(text: string, title: (stage: string) => string = humaniseId): string {
  const { stage, part, index, action } = parsePlace(text);
  if (stage !== undefined && part === "") return title(stage);
  const position = part === "on_move" ? action : index;
  const words = `${partLabels[part] ?? part.replaceAll("_", " ")}${position === undefined ? "" : ` ${position + 1}`}`;
  return stage === undefined ? words : `${title(stage)}, ${words}`;
}
