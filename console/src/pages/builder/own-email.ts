// Keeps a wait for an open or a click tied to its own email. Without a filter, any newsletter would end it.
import {
  type Journey,
  type Path,
  type Stage,
  type Value,
  isMap,
  itemPaths,
  plain,
  signalsOf,
  stepSignal,
  textOf,
  valueAt,
} from "../../document";
import { type Edit, put, together } from "./edits";

const ofJourney = (name: string) => `signal.data.journey == ${JSON.stringify(name)}`;
const ofStage = (name: string) => `signal.data.place.startsWith(${JSON.stringify(`stage/${name}/`)})`;
const ofStages = (names: string[]) =>
  names.length > 1 ? `(${names.map(ofStage).join(" || ")})` : names.map(ofStage).join("");
const PLACE = String.raw`signal\.data\.place\.startsWith\("stage/([^/"]+)/"\)`;
/** Matches what `ofStages` writes: a stage's current ID, then the IDs under which it was published. */
const PLACES = new RegExp(String.raw`(?<=^|\s)\(${PLACE}(?: \|\| ${PLACE})+\)|${PLACE}`, "g");

/** Rewrites the stage IDs in each part of a filter that names `stage`. `change` receives that part's other IDs. */
const withIds = (filter: string, stage: string, change: (others: string[]) => string[]) =>
  filter.replaceAll(PLACES, (part) => {
    const ids = Array.from(part.matchAll(new RegExp(PLACE, "g")), (match) => match[1] ?? "");
    return ids.includes(stage) ? ofStages([...new Set(change(ids.filter((id) => id !== stage)))]) : part;
  });

const isEngagement = (type: string) => type === "email.opened" || type === "email.clicked";
const sendsEmail = ({ actions }: Stage) => actions.some(({ kind }) => kind === "email");
const stepsOf = (root: Value | undefined, transition: Path) =>
  ["all", "sequence"].flatMap((key) => itemPaths(root, [...transition, key]));

/** Whether a transition or step waits only for opens and clicks. The filter would shut out any other signal. */
function waitsForEmail(value: Value | undefined): boolean {
  const types = isMap(value) ? ["on", "absent", "after"].flatMap((key) => signalsOf(value[key])) : signalsOf(value);
  return types.length > 0 && types.every(isEngagement);
}

/**
 * Wraps an edit of a transition. A new wait for an open or click gets a filter for the stage's email, or else for the
 * journey's emails. The filter is removed again when the wait changes to another signal.
 */
export const withOwnEmail =
  (edit: Edit, journey: Journey, stage: Stage, transition: Path): Edit =>
  (text) => {
    if (!journey.stages.some(sendsEmail)) return edit(text);
    const sendsFirst = stage.actions.some(({ kind, path }) => kind === "email" && path[2] === "enter");
    const where = [ofJourney(journey.name), ...(sendsFirst ? [ofStage(stage.name)] : [])].join(" && ");
    const waits = (root: Value | undefined) =>
      [transition, ...stepsOf(root, transition)].filter((path) => waitsForEmail(valueAt(root, path))).map(String);
    return together(edit, (now) => {
      const root = plain(now);
      const [before, after] = [waits(plain(text)), waits(root)];
      const edits = [transition, ...stepsOf(root, transition)].flatMap((path) => {
        const [value, filter] = [valueAt(root, path), valueAt(root, [...path, "where"])];
        const [was, is] = [before, after].map((all) => all.includes(String(path)));
        if (was && !is && withIds(textOf(filter), stage.name, () => [stage.name]) === where)
          return put([...path, "where"], undefined);
        // Reordering steps changes their paths, but must not add filters to them.
        const isNew =
          is &&
          !was &&
          (after.length > before.length || [before, after].some((all) => all.includes(String(transition))));
        if (!isNew || filter !== undefined) return [];
        return isMap(value) ? put([...path, "where"], where) : put(path, { on: stepSignal(value), where });
      });
      return together(...edits)(now);
    })(text);
  };

/** Rewrites the filters that name this journey. */
const refilter =
  (journey: string, rewrite: (filter: string) => string, only?: string): Edit =>
  (text) => {
    const root = plain(text);
    const edits = itemPaths(root, ["stages"])
      .filter((stage) => only === undefined || valueAt(root, [...stage, "stage"]) === only)
      .flatMap((stage) => itemPaths(root, [...stage, "transitions"]))
      .flatMap((transition) => [transition].concat(stepsOf(root, transition)))
      .flatMap((path) => {
        const filter = textOf(valueAt(root, [...path, "where"]));
        return filter.includes(ofJourney(journey)) && rewrite(filter) !== filter
          ? put([...path, "where"], rewrite(filter))
          : [];
      });
    return together(...edits)(text);
  };

const nameOf = (text: string) => textOf(valueAt(plain(text), ["journey"]));

/** Makes filters follow an edit that renames the journey, or renames or copies a stage. A published ID stays in the filter, because sent emails carry it. */
export const keepingOwnEmails =
  (edit: Edit, published: readonly string[] = []): Edit =>
  (text) => {
    const gesture = edit(text);
    if (!text.includes("signal.data.journey")) return gesture;
    const { renamed, copied } = gesture;
    const [name, stage] = [nameOf(text), renamed ?? copied];
    const kept = (others: string[]) => (renamed ? [...published.filter((id) => id === renamed.from), ...others] : []);
    return together(
      () => gesture,
      ...(stage
        ? [refilter(name, (filter) => withIds(filter, stage.from, (others) => [stage.to, ...kept(others)]), copied?.to)]
        : []),
      (now) => refilter(name, (filter) => filter.replaceAll(ofJourney(name), ofJourney(nameOf(now))))(now),
    )(text);
  };
