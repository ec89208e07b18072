// Decides which log a file goes into, and under which activity.
import type { EventLogMapping, EventLogPreview } from "../../../api/signals/event-logs";

const MAX_NAME_LENGTH = 32;

/** What the user has decided. The rest is proposed. */
export interface LogChoices {
  /** An earlier log's name, or "" for a new log. A name that no log has is that of a new one. */
  earlier?: string;
  /** The name that they have typed for a new log. */
  name?: string;
  /** Whether they have typed the activity's name. */
  namesActivity?: boolean;
}

export interface LogPlan {
  definition: string;
  isNew: boolean;
  /** The earlier log's activity, if it replaces the proposed one. */
  activity?: string;
  /** A list may be the next part of an earlier one, such as more orders, or something else, such as refunds. */
  needsChoice?: boolean;
}

/** A name for the path definition, from the name of the file. */
function definitionName(file: string): string {
  const stem = file.replace(/\..*/, "").normalize("NFD").replaceAll(/\p{M}/gu, "").toLowerCase();
  const name = stem.replaceAll(/[^a-z0-9]+/g, "_").replace(/^[^a-z]+/, "");
  return name.slice(0, MAX_NAME_LENGTH).replace(/_$/, "") || "imported";
}

/** The name to preview a file under, before its earlier logs are known. */
export const firstDefinition = (file: string, { earlier, name }: LogChoices) =>
  earlier || (name ?? definitionName(file));

function unusedName(name: string, taken: readonly string[]): string {
  let unused = name;
  for (let number = 2; taken.includes(unused); number += 1) {
    const suffix = `_${number}`;
    unused = name.slice(0, MAX_NAME_LENGTH - suffix.length) + suffix;
  }
  return unused;
}

const isList = ({ activity, stageColumns }: EventLogMapping) => activity === "" && stageColumns.length === 0;

/** `preview` is that of `firstDefinition`. */
export function planLog(file: string, choices: LogChoices, preview: EventLogPreview): LogPlan {
  const { earlierLogs, definitionExists, mapping } = preview;
  const log = earlierLogs.find((one) =>
    choices.earlier === undefined ? one.isContinued : one.name === choices.earlier,
  );
  if (log) {
    const takesActivity = !choices.namesActivity && log.activity !== "" && mapping !== undefined && isList(mapping);
    return { definition: log.name, isNew: false, activity: takesActivity ? log.activity : undefined };
  }

  const first = firstDefinition(file, choices);
  if (choices.earlier || choices.name !== undefined) return { definition: first, isNew: true };
  const taken = [...earlierLogs.map(({ name }) => name), ...(definitionExists ? [first] : [])];
  const resemblesList = earlierLogs.some(({ sameColumns, activity }) => sameColumns && activity !== "");
  const needsChoice = choices.earlier === undefined && resemblesList && mapping !== undefined && isList(mapping);
  return { definition: unusedName(first, taken), isNew: true, needsChoice };
}
