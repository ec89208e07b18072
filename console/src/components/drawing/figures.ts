import type { Action, Stage, Transition } from "../../document";
import { actionKey } from "../../document/actions";
import type { DiagramMetrics, MessageCounts } from "./types";
import { printPlace } from "../../document/place";

/** The fields of the `Journeys.Report` response that the diagram uses. */
interface DiagramReport {
  readonly messages?: readonly (Record<keyof MessageCounts, bigint> &
    Record<"place" | "stage" | "kind" | "label", string> & { untracked?: boolean })[];
  readonly outcomes?: readonly { status: number; outcome: string; count: bigint }[];
  readonly entryCaps?: readonly { place: string; taken: number }[];
  readonly stages: readonly {
    stage: string;
    here: bigint;
    entered: bigint;
    migratedIn?: bigint;
    migratedOut?: bigint;
    completed: bigint;
    medianSeconds: number;
    p90Seconds: number;
    overdue: bigint;
    stalled: bigint;
  }[];
  readonly flows: readonly {
    from: string;
    to: string;
    count: bigint;
    ways: readonly { place: string; byHand: boolean; count: bigint }[];
  }[];
}

/** In an edited journey, actions may have moved, so they are recognised by what they send. */
export function findMessageCounts<T extends Record<"place" | "stage" | "kind" | "label", string>>(
  messages: readonly T[],
  edited: boolean,
  stage: string,
  action: Action,
): T | undefined {
  const candidates = messages.filter(
    (one) =>
      one.stage === stage &&
      one.place !== "" &&
      (!edited || (one.kind === action.kind && one.label === action.reportedAs)),
  );
  return (
    candidates.find(({ place }) => actionKey(place) === actionKey(action.path.slice(2))) ??
    (edited && candidates.length === 1 ? candidates[0] : undefined)
  );
}

function messageCountLookup(
  { messages = [] }: DiagramReport,
  edited: boolean,
  stage: string,
  action: Action,
): MessageCounts | undefined {
  const found = findMessageCounts(messages, edited, stage, action);
  if (!found) return undefined;
  const { sent, opened, clicked, skipped, failed } = found;
  return {
    sent: Number(sent),
    opened: found.untracked ? undefined : Number(opened),
    clicked: found.untracked ? undefined : Number(clicked),
    skipped: Number(skipped),
    failed: Number(failed),
  };
}

/** `STATUS_EXITED` in the API. */
const STATUS_EXITED = 4;

function countExits({ outcomes = [] }: DiagramReport) {
  const counts = new Map<string, number>();
  for (const { status, outcome, count } of outcomes) {
    if (status === STATUS_EXITED) counts.set(outcome, (counts.get(outcome) ?? 0) + Number(count));
  }
  return counts;
}

/** Converts a report to diagram metrics. Set `edited` for a draft, whose transitions may differ from those counted. */
export const diagramMetrics = (report: DiagramReport, edited = false): DiagramMetrics => ({
  messages: (stage, action) => messageCountLookup(report, edited, stage, action),
  entered: new Map(edited ? [] : report.entryCaps?.map(({ place, taken }) => [place, taken])),
  exited: countExits(report),
  stages: new Map(
    report.stages.map(({ stage, here, entered, completed, medianSeconds, p90Seconds, overdue, stalled, ...other }) => [
      stage,
      {
        here: Number(here),
        // A migrated visit counts in the stage in which it continued.
        entered: Number(entered + (other.migratedIn ?? 0n) - (other.migratedOut ?? 0n)),
        overdue: Number(overdue),
        stalled: Number(stalled),
        ...(completed > 0n && { median: medianSeconds, p90: p90Seconds }),
      },
    ]),
  ),
  flows: report.flows.map(({ from, to, count, ways }) => ({
    from,
    to,
    count: Number(count),
    byHand: Number(ways.find((way) => way.byHand)?.count ?? 0n),
    ...(!edited &&
      ways.reduce((sum, way) => sum + way.count, 0n) === count && {
        ways: new Map(ways.filter((way) => way.place !== "").map((way) => [way.place, Number(way.count)])),
      }),
  })),
});

/**
 * How many customers took a transition. Undefined if none did, or if several transitions share its target and were not
 * counted separately.
 */
export function transitionCount(
  stage: Stage,
  way: Transition,
  figures: DiagramMetrics | undefined,
): number | undefined {
  const flow = figures?.flows.find(({ from, to }) => from === stage.name && to === way.to);
  if (!flow) return undefined;
  const last = way.path.at(-1);
  const kind = way.deadline ? "deadline" : way.trigger === "split" ? "split" : "transition";
  const place = printPlace(stage.name, kind, typeof last === "number" ? last : 0);
  const alone = stage.ways.filter(({ to }) => to === way.to).length === 1;
  const count = flow.ways ? flow.ways.get(place) : alone ? flow.count - flow.byHand : undefined;
  return count === 0 ? undefined : count;
}
