/** Puts the titles of signal types into sentences and into the labels of a journey. */
import type { Journey } from "./model";

export type SignalTitles = ReadonlyMap<string, string>;

/**
 * Replaces dotted types with their titles, in quotation marks. The types in `triggers` are the subject of the text, so they
 * need neither a dot nor the marks.
 */
export const withSignalTitles = (text: string, titles: SignalTitles, triggers: readonly string[] = []) =>
  text.replace(/[\w-]+(?:\.[\w-]+)*/g, (type) => {
    const title = titles.get(type);
    if (title === undefined) return type;
    if (triggers.includes(type)) return title;
    return type.includes(".") ? `“${title}”` : type;
  });

export function titledJourney(journey: Journey, titles: SignalTitles): Journey {
  if (titles.size === 0) return journey;
  const titled = <T extends { label: string; signals?: string[] }>(part: T): T => ({
    ...part,
    label: withSignalTitles(part.label, titles, part.signals),
  });
  return {
    ...journey,
    entry: journey.entry.map(titled),
    exit: journey.exit.map(titled),
    stages: journey.stages.map((stage) => ({
      ...stage,
      actions: stage.actions.map(titled),
      ways: stage.ways.map(titled),
    })),
  };
}
