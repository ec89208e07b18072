// Describes the changes between two versions with titles and plain words, in place of IDs and expressions.
import { parseJourney, humaniseId, textOf, valueAt } from "../../document";
import { actionKey } from "../../document/actions";
import { spellOutDuration } from "../../document/duration";
import { collectConditionSources, humaniseSentence } from "../../document/sentences";
import { ChangeKind, type JourneyChange } from "../../api";
import { parsePlace } from "../../document/place";
import { withSignalTitles } from "../../document/signal-titles";
import { capitalise, emptyVocabulary } from "../../document/wording/vocabulary";
import { withStageNames } from "../../document/steps/names";
import { describeChange, outlineChange } from "./rule-changes";

export function changeWording(before: string, after: string, vocabulary = emptyVocabulary) {
  const [old, now] = [parseJourney(before), parseJourney(after)].map((reading) =>
    "journey" in reading ? reading : undefined,
  );
  const stages = [now, old].flatMap((version) => (version ? withStageNames(version.journey, vocabulary).stages : []));
  const conditions = [now, old].flatMap((version) => collectConditionSources(version?.value));
  /** As in the new version, or else as in the old one. */
  const title = (stage: string) => stages.find(({ name }) => name === stage)?.title ?? humaniseId(stage);

  const change = ({ kind, place, text }: Pick<JourneyChange, "kind" | "place" | "text">): string => {
    if (place === "reorder_within") {
      const period = textOf(valueAt(now?.value, [place])) || "7d";
      const rule = period === "off" ? "don’t catch up" : `catch up within ${spellOutDuration(period)}`;
      return `If signals arrive out of order: ${rule}`;
    }

    const wordings = {
      old: { vocabulary, root: old?.value },
      now: { vocabulary, root: now?.value },
      stageTitle: title,
    };
    const sentence = describeChange({ kind, place }, wordings);
    if (sentence !== undefined) return sentence;

    const { stage: name, part } = parsePlace(place);
    const stage = (kind === ChangeKind.REMOVED ? old : now)?.journey.stages.find((one) => one.name === name);
    const action = stage?.actions.find(({ path }) => actionKey(path.slice(2)) === actionKey(place));
    if (!action || (part !== "enter" && part !== "leave")) {
      const words = capitalise(withSignalTitles(humaniseSentence(text, title, conditions), vocabulary.titles));
      return /\bsignal\.data\b/.test(words) ? outlineChange({ kind, place }, wordings) : words;
    }
    const verb = kind === ChangeKind.ADDED ? "New" : kind === ChangeKind.REMOVED ? "Removed" : "Changed";
    return `${verb} on ${part === "enter" ? "entry" : "exit"}: ${action.label}`;
  };

  /** A warning may also quote keys of the language, which stay as they are. */
  const warning = (message: string) =>
    message.replace(/`([\w.-]+)`/g, (quoted, id: string) => {
      if (id.includes(".") && vocabulary.titles.has(id)) return `“${vocabulary.titles.get(id)}”`;
      if (stages.some(({ name }) => name === id)) return `“${title(id)}”`;
      return stages.some(({ split }) => split === id) ? `“${humaniseId(id)}”` : quoted;
    });
  return { title, change, warning };
}

export type ChangeWording = ReturnType<typeof changeWording>;
