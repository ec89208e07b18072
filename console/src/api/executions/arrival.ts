// Finds and describes the signals that arrived out of order.
import { spellOutDuration } from "../../document/duration";
import { toSentence } from "../../format/states";
import { formatTimePhrase, toMicros } from "../../format/times";
import type { TimelineEntry } from "../generated/sojourn/v1/executions_pb";
import type { Event, Signal } from "../generated/sojourn/v1/types_pb";

/**
 * - `early`: a journey caught up on the signal later.
 * - `late`: a signal that occurred after it had already arrived.
 * - `stale`: it was so late that a journey refused to move.
 */
export type ArrivalTiming = "early" | "late" | "stale";

/** Many senders give whole seconds, so closer times say nothing about the order. */
const MIN_ORDER_GAP_MICROS = 1_000_000n;

/** Splits a decision's events into those of its cause, and then those of each signal that it caught up on. */
export function splitAtCatchUps(events: readonly Event[]): { signal?: Signal; events: Event[] }[] {
  const steps: ReturnType<typeof splitAtCatchUps> = [{ events: [] }];
  for (const event of events) {
    if (event.what.case === "caughtUp") steps.push({ signal: event.what.value.signal, events: [] });
    else steps.at(-1)?.events.push(event);
  }
  return steps;
}

const signalKey = ({ source, id }: Signal) => JSON.stringify([source, id]);
const isStaleRefusal = ({ what }: Event) => what.case === "refused" && what.value.stale;

/** `entries` are in order of arrival. Those that arrived in order are not in the result. */
export function classifyArrivals(
  entries: readonly TimelineEntry[],
  isTrigger: (journey: string, type: string) => boolean,
): Map<TimelineEntry, ArrivalTiming> {
  const stepsOf = ({ parts }: TimelineEntry) => parts.flatMap(({ events }) => splitAtCatchUps(events));
  const caughtUp = new Set(entries.flatMap(stepsOf).flatMap(({ signal }) => (signal ? signalKey(signal) : [])));

  const arrivals = new Map<TimelineEntry, ArrivalTiming>();
  const newestByExecution = new Map<string, bigint>();
  for (const entry of entries) {
    const cause = entry.cause?.cause;
    if (cause?.case !== "signal") continue;

    let isOvertaken = false;
    for (const { execution, journey, events } of entry.parts) {
      // A signal that means nothing to a journey has no place in its order.
      if (events.every(({ what }) => what.case === "unmatched") && !isTrigger(journey, cause.value.type)) continue;
      const newest = newestByExecution.get(execution) ?? entry.occurred;
      isOvertaken ||= newest - entry.occurred >= MIN_ORDER_GAP_MICROS;
      newestByExecution.set(execution, newest > entry.occurred ? newest : entry.occurred);
    }

    const steps = stepsOf(entry);
    if (steps.some(({ signal, events }) => !signal && events.some(isStaleRefusal))) arrivals.set(entry, "stale");
    else if (caughtUp.has(signalKey(cause.value))) arrivals.set(entry, "early");
    else if (isOvertaken || steps.some(({ signal }) => signal)) arrivals.set(entry, "late");
  }
  return arrivals;
}

/** Rewrites the server's advice about such a signal, which is meant for a terminal, in the console's words and time zone. */
export const rewordOrderAdvice = (advice: string, now?: bigint) =>
  toSentence(
    advice
      .replace(/\bat (\d{4}-[\d-]+T[\d:.]+Z)/g, (_, time: string) => formatTimePhrase(toMicros(new Date(time)), now))
      .replace(/\bover (\w+) ago\b/, (_, period: string) => `over ${spellOutDuration(period)} ago`)
      .replace(/\b(this|the) execution\b/g, "$1 record"),
  );
