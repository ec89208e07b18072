// Keeps a wait for an open, a click or a reply tied to its own email. Without a filter, any newsletter would end it.
import {
  type Journey,
  type Path,
  type Stage,
  type Value,
  isMap,
  itemPaths,
  parsePlainValue,
  stepSignalTypes,
  stepSignal,
  textOf,
  valueAt,
} from "../../document";
import { type Edit, setOrRemove, combineEdits } from "./edits";

const journeyFilter = (name: string) => `signal.data.journey == ${JSON.stringify(name)}`;
const stageFilter = (name: string) => `signal.data.place.startsWith(${JSON.stringify(`stage/${name}/`)})`;
const stagesFilter = (names: string[]) =>
  names.length > 1 ? `(${names.map(stageFilter).join(" || ")})` : names.map(stageFilter).join("");
const STAGE_FILTER_PATTERN = String.raw`signal\.data\.place\.startsWith\("stage/([^/"]+)/"\)`;
/** Matches what `stagesFilter` writes: a stage's current ID, then the IDs under which it was published. */
const STAGES_FILTER_PATTERN = new RegExp(
  String.raw`(?<=^|\s)\(${STAGE_FILTER_PATTERN}(?: \|\| ${STAGE_FILTER_PATTERN})+\)|${STAGE_FILTER_PATTERN}`,
  "g",
);

/** Rewrites the stage IDs in each part of a filter that names `stage`. `change` receives that part's other IDs. */
const rewriteStageIds = (filter: string, stage: string, change: (others: string[]) => string[]) =>
  filter.replaceAll(STAGES_FILTER_PATTERN, (part) => {
    const ids = Array.from(part.matchAll(new RegExp(STAGE_FILTER_PATTERN, "g")), (match) => match[1] ?? "");
    return ids.includes(stage) ? stagesFilter([...new Set(change(ids.filter((id) => id !== stage)))]) : part;
  });

export const isEngagement = (type: string) => ["email.opened", "email.clicked", "email.replied"].includes(type);
const sendsEmail = ({ actions }: Stage) => actions.some(({ kind }) => kind === "email");
const stepsOf = (root: Value | undefined, transition: Path) =>
  ["all", "sequence"].flatMap((key) => itemPaths(root, [...transition, key]));

/** Whether a transition or step waits only for opens, clicks and replies. The filter would shut out any other signal. */
function waitsForEmail(value: Value | undefined): boolean {
  const types = isMap(value)
    ? ["on", "absent", "after"].flatMap((key) => stepSignalTypes(value[key]))
    : stepSignalTypes(value);
  return types.length > 0 && types.every(isEngagement);
}

/**
 * Wraps an edit of a transition. A new wait for such a signal gets a filter for the stage's email, or else for the
 * journey's emails. The filter is removed again when the wait changes to another signal.
 */
export const withDefaultEmailFilter =
  (edit: Edit, journey: Journey, stage: Stage, transition: Path): Edit =>
  (text) => {
    if (!journey.stages.some(sendsEmail)) return edit(text);
    const sendsFirst = stage.actions.some(({ kind, path }) => kind === "email" && path[2] === "enter");
    const where = [journeyFilter(journey.name), ...(sendsFirst ? [stageFilter(stage.name)] : [])].join(" && ");
    const emailWaitPaths = (root: Value | undefined) =>
      [transition, ...stepsOf(root, transition)].filter((path) => waitsForEmail(valueAt(root, path))).map(String);
    return combineEdits(edit, (now) => {
      const root = parsePlainValue(now);
      const before = emailWaitPaths(parsePlainValue(text));
      const after = emailWaitPaths(root);
      const edits = [transition, ...stepsOf(root, transition)].flatMap((path) => {
        const [value, filter] = [valueAt(root, path), valueAt(root, [...path, "where"])];
        const [was, is] = [before, after].map((all) => all.includes(String(path)));
        if (was && !is && rewriteStageIds(textOf(filter), stage.name, () => [stage.name]) === where)
          return setOrRemove([...path, "where"], undefined);
        // Reordering steps changes their paths, but must not add filters to them.
        const isNew =
          is &&
          !was &&
          (after.length > before.length || [before, after].some((all) => all.includes(String(transition))));
        if (!isNew || filter !== undefined) return [];
        return isMap(value)
          ? setOrRemove([...path, "where"], where)
          : setOrRemove(path, { on: stepSignal(value), where });
      });
      return combineEdits(...edits)(now);
    })(text);
  };

/** Rewrites the filters that name this journey. */
const rewriteFilters =
  (journey: string, rewrite: (filter: string) => string, only?: string): Edit =>
  (text) => {
    const root = parsePlainValue(text);
    const edits = itemPaths(root, ["stages"])
      .filter((stage) => only === undefined || valueAt(root, [...stage, "stage"]) === only)
      .flatMap((stage) => itemPaths(root, [...stage, "transitions"]))
      .flatMap((transition) => [transition].concat(stepsOf(root, transition)))
      .concat(only === undefined ? itemPaths(root, ["exit"]) : [])
      .flatMap((path) => {
        const filter = textOf(valueAt(root, [...path, "where"]));
        return filter.includes(journeyFilter(journey)) && rewrite(filter) !== filter
          ? setOrRemove([...path, "where"], rewrite(filter))
          : [];
      });
    return combineEdits(...edits)(text);
  };

const parseJourneyName = (text: string) => textOf(valueAt(parsePlainValue(text), ["journey"]));

/** Makes the filters for one stage's emails also match those of another, to which some of them have moved. */
export const withStageFiltersWidened =
  (stage: string, other: string): Edit =>
  (text) =>
    rewriteFilters(parseJourneyName(text), (filter) => rewriteStageIds(filter, stage, (ids) => [stage, other, ...ids]))(
      text,
    );

/** Makes filters follow an edit that renames the journey, or renames or copies a stage. A published ID stays in the filter, because sent emails carry it. */
export const withEmailFiltersUpdated =
  (edit: Edit, published: readonly string[] = []): Edit =>
  (text) => {
    const gesture = edit(text);
    if (!text.includes("signal.data.journey")) return gesture;
    const { renamed, copied } = gesture;
    const name = parseJourneyName(text);
    const stage = renamed ?? copied;
    const retainedStageIds = (others: string[]) =>
      renamed ? [...published.filter((id) => id === renamed.from), ...others] : [];
    return combineEdits(
      () => gesture,
      ...(stage
        ? [
            rewriteFilters(
              name,
              (filter) => rewriteStageIds(filter, stage.from, (others) => [stage.to, ...retainedStageIds(others)]),
              copied?.to,
            ),
          ]
        : []),
      (now) =>
        rewriteFilters(name, (filter) => filter.replaceAll(journeyFilter(name), journeyFilter(parseJourneyName(now))))(
          now,
        ),
    )(text);
  };
