// Places in a journey, such as `stage/applied/transition/1/do/0`. Only this module reads and writes their text.

export interface JourneyPlace {
  /** Absent if the place belongs to the whole journey. */
  stage?: string;
  /** Such as transition, deadline, repeat, enter or on_move. Blank for a stage itself. */
  part: string;
  /** Which transition, deadline and so on, from 0. */
  index?: number;
  /** The position of an action in its list, from 0. */
  action?: number;
}

const parseIndex = (segment = "") => (/^\d+$/.test(segment) ? Number(segment) : undefined);

/** Segments are read by position, because a stage may be named like any keyword. */
export function parsePlace(text: string): JourneyPlace {
  const segments = text.split("/");
  const [, stage] = segments[0] === "stage" ? segments.splice(0, 2) : [];
  const [part = "", first, , last] = segments;
  return ["enter", "leave", "on_move"].includes(part)
    ? { stage, part, action: parseIndex(first) }
    : { stage, part, index: parseIndex(first), action: parseIndex(last) };
}

export const printPlace = (stage: string, part: string, index: number) => `stage/${stage}/${part}/${index}`;

/** Whether a fact is one in which the server tracks the progress of a trigger or reminder. */
export const isProgressNote = (path: string) => path.startsWith("vars.stage/");

/** Whether a fact is the server's note of the messages that are due because the customer had not acted. */
export const isDemandsNote = (path: string) => path === "vars.demand/list";
