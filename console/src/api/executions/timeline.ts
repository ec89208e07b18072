// Builds the timeline for display: newest first, grouped by day. A cause and its effects form one item, as do all
// attempts of an action.
import { type Journey, listTriggerSignals } from "../../document/model";
import { formatMoney } from "../../format/money";
import { formatList, formatNumber, pluralise } from "../../format/numbers";
import { isDemandsNote, isProgressNote, parsePlace } from "../../document/place";
import { describePlace } from "../../document/place-words";
import { describeSkipReason } from "../../format/skip-reasons";
import { humaniseId } from "../../format/states";
import { formatTimePhrase, dayKey } from "../../format/times";
import type { ExecutionEvents, TimelineEntry } from "../generated/sojourn/v1/executions_pb";
import { type Event, SkipCode, Status } from "../generated/sojourn/v1/types_pb";
import { type ActionLabels, actionName, describeAction } from "./actions";
import { type ArrivalTiming, classifyArrivals, splitAtCatchUps } from "./arrival";
import { stageTitleLookup } from "../journeys/journey";
import { toStatusKeyword } from "./list";
import { ATTRIBUTE_EDIT_SIGNAL } from "../signals/signals";
import { readJson, formatPlainValue, formatProtoValue } from "../core/values";

/** Whether an action was skipped because it belongs to imported history. */
export const isImportSkip = ({ what }: Event) =>
  what.case === "settled" && what.value.outcome?.skipCode === SkipCode.HISTORY_IMPORT;

/** The place of the timer that ends a skipped message's wait for the customer's address. */
const ADDRESS_WAIT_PLACE = "address_wait";
/** The same for the end of the week in which an account can answer a reminder to its members. */
const ANSWER_WAIT_PLACE = "answer_wait";

export type Tone = "bad" | "warn" | "good" | "plain" | "quiet";

export interface JourneyEffect {
  /** The name of the affected journey. */
  journey: string;
  execution: string;
  text: string;
  tone: Tone;
  /** The type of the signal that caused this, if it is not the item's own but one that had arrived early. */
  earlySignal?: string;
  /** Nothing happened in this journey. */
  empty: boolean;
}

export interface TimelineItem {
  key: string;
  at: bigint;
  /** When the event was processed, if that was noticeably later than it occurred. */
  decidedAt?: bigint;
  /** Set if the item is a signal that arrived out of order. */
  arrival?: ArrivalTiming;
  /** Who caused the event: an application, the clock or a person. */
  source: string;
  sourceKind: "application" | "clock" | "person" | "action" | "email" | "server";
  /** What happened. */
  title: string;
  effects: JourneyEffect[];
  /** What changed in the customer record. */
  note?: string;
  /** The item had no notable effect, so it can be collapsed with similar ones. */
  routine: boolean;
  /** The records behind it, the newest first. */
  entries: TimelineEntry[];
}

export type JourneyLookup = (journey: string) => Journey | undefined;

/** `Shop.Order.status`, from a signal of type `Shop.Order.updated`, is `status`. */
function shortFieldName(path: string, type: string): string {
  const prefix = type.slice(0, type.lastIndexOf(".") + 1);
  return prefix !== "" && path.startsWith(prefix) ? path.slice(prefix.length) : path;
}

const describeActor = (who: { actor: string; reason: string } | undefined) =>
  who && who.actor !== "" ? ` by ${who.actor}${who.reason === "" ? "" : `: ${who.reason}`}` : "";

/** The names of actions by their number, as far as the timeline has them. */
type ActionNames = Map<string, ActionLabels>;

interface PhraseWithTone {
  text: string;
  tone: Tone;
}

interface WordingContext {
  title: (stage: string) => string;
  type: string;
  actionOf: (number: bigint) => ActionLabels;
}

const toPhrase = (text: string, tone: Tone = "plain"): PhraseWithTone => ({ text, tone });

/** `reached` is the title of the stage that the same decision moved to. */
function describeEvent(
  event: Event,
  { title, type, actionOf }: WordingContext,
  reached?: string,
): PhraseWithTone | undefined {
  const { what } = event;
  switch (what.case) {
    case "started":
      return toPhrase(`started in ${title(what.value.stage)}`, "good");
    case "fact":
      // The server stores trigger progress as facts. Only an `idle` trigger's are marked as changed.
      if (what.value.changed && isProgressNote(what.value.path)) return toPhrase("inactivity timer restarted");
      if (what.value.changed && isDemandsNote(what.value.path)) return toPhrase("any waiting reminder is cancelled");
      return what.value.changed
        ? toPhrase(`${shortFieldName(what.value.path, type)} set to ${formatProtoValue(what.value.value)}`)
        : undefined;
    case "variable":
      return what.value.changed
        ? toPhrase(`${what.value.name} set to ${formatProtoValue(what.value.value)}`)
        : undefined;
    case "kept":
      return toPhrase(`saved ${what.value.name}: ${formatProtoValue(what.value.value)}`);
    case "seen":
      return toPhrase(`counted towards ${describePlace(what.value.place, title)}`);
    case "migrated": {
      const { fromVersion, version, fromStage, stage } = what.value;
      const renamed = stage === fromStage ? "" : `, continuing in ${title(stage)}`;
      return toPhrase(`version ${fromVersion} → ${version}${renamed}${describeActor(what.value.by)}`);
    }
    case "timerCancelled":
      return toPhrase("reminder cancelled");
    case "assigned":
      return toPhrase(`in group ${humaniseId(what.value.group)} of ${humaniseId(what.value.split)}`);
    case "goalReached":
      return what.value.within ? toPhrase("goal reached", "good") : toPhrase("goal reached late", "warn");
    case "credited":
      return toPhrase(
        `counted as a success for group ${humaniseId(what.value.group)} of ${humaniseId(what.value.split)}`,
        "good",
      );
    case "timeRepaired":
      return toPhrase("times from a wrong clock were corrected", "warn");
    case "inherited": {
      const groups = what.value.experiments.map(
        ({ group, split }) => `group ${humaniseId(group)} of ${humaniseId(split)}`,
      );
      const from = what.value.customer?.value ?? "a merged customer";
      return toPhrase(`took over from the record of ${from}${groups.length > 0 ? `, in ${formatList(groups)}` : ""}`);
    }
    case "unrendered":
      if (what.value.context?.lacksAddress)
        return toPhrase(`${actionName(what.value.action)} skipped: ${what.value.error}`, "warn");
      return toPhrase(`${actionName(what.value.action)} could not be prepared: ${what.value.error}`, "bad");
    case "overdue":
      return toPhrase("overdue", "warn");
    case "stalled":
      return toPhrase("stalled", "warn");
    case "incident":
      return toPhrase(`incident at ${describePlace(what.value.place, title)}: ${what.value.message}`, "bad");
    case "incidentCleared":
      return toPhrase(what.value.by ? `incident cleared${describeActor(what.value.by)}` : "incident resolved", "good");
    case "held":
      return toPhrase(`paused${describeActor(what.value)}`, "warn");
    case "resumed":
      return toPhrase(`resumed${describeActor(what.value)}`);
    case "signalWaits":
      return toPhrase("queued until resumed", "warn");
    case "signalTaken":
      return toPhrase("processed after resuming");
    case "timerWaits":
      return toPhrase("queued until resumed", "warn");
    case "ended": {
      const { status, outcome } = what.value;
      const as = outcome && humaniseId(outcome) !== reached ? ` as ${outcome.replaceAll("_", " ")}` : "";
      return toPhrase(
        `${status === Status.COMPLETED ? "journey ended" : toStatusKeyword(status)}${as}${describeActor(what.value.by)}`,
        outcome === "converted" ? "good" : "plain",
      );
    }
    case "refused": {
      const { reason, stale, laterStage } = what.value;
      if (!stale) return toPhrase(`refused: ${reason}`, "bad");
      const since = laterStage === "" ? "entered the journey" : `moved to ${title(laterStage)}`;
      return toPhrase(`no move, because it happened before the customer ${since}`, "warn");
    }
    case "retried":
      return toPhrase(`${actionOf(what.value.action).name} retried${describeActor(what.value.by)}`);
    case "claimed": {
      const { action, to } = what.value;
      return toPhrase(to ? `${actionOf(action).name} assigned to ${to}` : `${actionOf(action).name} unassigned`);
    }
    case "skipped":
      return toPhrase(`${actionOf(what.value.action).name} skipped${describeActor(what.value.by)}`);
    case "attempted":
      return toPhrase(`waiting: ${what.value.error} (next attempt ${formatTimePhrase(what.value.next)})`, "warn");
    case "settled": {
      const outcome = what.value.outcome?.outcome;
      const { name, done, manual, isToTeam } = actionOf(what.value.action);
      const times = what.value.attempt > 1 ? ` on attempt ${what.value.attempt}` : "";
      if (outcome?.case === "failed")
        return toPhrase(`${name} failed after ${pluralise(what.value.attempt, "attempt")}: ${outcome.value}`, "bad");
      if (outcome?.case === "skipped")
        return toPhrase(
          `${name} skipped: ${describeSkipReason(outcome.value)}`,
          isImportSkip(event) ? "quiet" : "warn",
        );
      if (isToTeam && outcome?.value) return toPhrase(outcome.value);
      if (manual && outcome?.value) return toPhrase(`${done} by ${outcome.value}`);
      return toPhrase(`${done}${times}`, "quiet");
    }
    default:
      return undefined;
  }
}

/** Joins consecutive moves into one path: Applied → Nudged → Live. A manual move says who made it, and why. */
function joinMoves(events: readonly Event[], title: (stage: string) => string): string | undefined {
  const path: string[] = [];
  let manual = "";
  for (const { what } of events) {
    if (what.case !== "moved") continue;
    if (path.length === 0) path.push(title(what.value.from));
    path.push(title(what.value.to));
    manual ||= describeActor(what.value.cause?.by);
  }
  return path.length > 0 ? path.join(" → ") + manual : undefined;
}

const worstTone = (tones: Tone[]): Tone =>
  (["bad", "warn", "good", "plain"] as const).find((tone) => tones.includes(tone)) ?? "quiet";

/** Describes `events`, which are those of `part` that one signal or other cause led to. */
function toJourneyEffect(part: ExecutionEvents, events: readonly Event[], telling: WordingContext): JourneyEffect {
  // An action that failed permanently or could not be rendered also produces an incident and a fact. Report it only
  // once.
  const settled = part.events.some(({ what }) => what.case === "settled" || what.case === "unrendered");
  const reported = events.filter(
    ({ what }) =>
      !(settled && what.case === "incident" && what.value.action !== undefined) &&
      !(what.case === "fact" && what.value.path.startsWith("action.")),
  );
  const reached = events.flatMap(({ what }) => (what.case === "moved" ? telling.title(what.value.to) : [])).at(-1);
  const phrases = reported
    .map((event) => describeEvent(event, telling, reached))
    .filter((words) => words !== undefined);
  const path = joinMoves(events, telling.title);
  // An action that is settled in the same decision was never queued.
  const isSettled = (number: bigint) =>
    part.events.some(({ what }) => what.case === "settled" && what.value.action === number);
  const owed = events.flatMap(({ what, number }) =>
    what.case === "action" && !isSettled(number) ? [describeAction(what.value).queued] : [],
  );
  const words = [...(path === undefined ? [] : [path]), ...new Set(phrases.map(({ text }) => text))];
  const nothing = words.length === 0 && owed.length === 0;
  if (owed.length > 0) words.push(formatList([...new Set(owed)]));
  const text = nothing ? "no change" : words.join("; ");
  const tones = [
    ...phrases.map(({ tone }) => tone),
    ...(path === undefined && owed.length === 0 ? [] : (["plain"] as const)),
  ];
  return { journey: part.journey, execution: part.execution, text, tone: worstTone(tones), empty: nothing };
}

/** The effect of a decision's cause on an execution, and then that of each signal that it caught up on. */
const toJourneyEffects = (part: ExecutionEvents, telling: WordingContext): JourneyEffect[] =>
  splitAtCatchUps(part.events)
    .map(({ signal, events }) => ({
      ...toJourneyEffect(part, events, { ...telling, type: signal?.type ?? telling.type }),
      ...(signal && { earlySignal: signal.type }),
    }))
    .filter(({ empty }, index, all) => !empty || index > 0 || all.length === 1);

/** The title of an item that says why a broadcast left the customer out. The server records the broadcast's name. */
export function describeExclusion({ entries }: TimelineItem, broadcastTitle: (name: string) => string) {
  const cause = entries[0]?.cause?.cause;
  const found = cause?.case === "other" ? /^left out of the broadcast ([\w-]+): (.*)/s.exec(cause.value) : null;
  return found ? `Left out of the broadcast “${broadcastTitle(found[1] ?? "")}”: ${found[2]}` : undefined;
}

/** An effect's text, after the name of the early signal that caused it, if one did. */
export const describeEffect = ({ earlySignal, text }: JourneyEffect, signalTitle: (type: string) => string) =>
  earlySignal === undefined ? text : `caught up on “${signalTitle(earlySignal)}”, which arrived early: ${text}`;

const commandLabels: Record<string, string> = {
  override: "Moved manually",
  migrate: "Migrated",
  hold: "Paused",
  resume: "Resumed",
  stop: "Stopped",
  retry: "Action retried",
  retry_action: "Action retried",
  skip: "Action skipped",
  skip_action: "Action skipped",
  clear_incident: "Incident cleared",
  claim_task: "Task assigned",
  complete_task: "Task closed",
};

const serverEventLabels: Record<string, string> = {
  release: "Queued signals processed",
  audiences: "Audiences and entry dates updated",
};

function actorOf(entry: TimelineEntry): { actor: string; reason: string } | undefined {
  for (const { what } of entry.parts.flatMap((part) => part.events)) {
    if (what.case === "held" || what.case === "resumed") return what.value;
    if (what.case === "moved" && what.value.cause?.by) return what.value.cause.by;
    if (what.case === "migrated") return what.value.by;
    if (what.case === "incidentCleared" && what.value.by) return what.value.by;
    if ((what.case === "ended" || what.case === "retried" || what.case === "skipped") && what.value.by)
      return what.value.by;
  }
  return undefined;
}

function timerTitle(place: string, journey: Journey | undefined, title: (stage: string) => string): string {
  const { stage, part, index } = parsePlace(place);
  const ways = journey?.stages.find((one) => one.name === stage)?.ways ?? [];
  const way = ways.find((one) => one.deadline === (part === "deadline") && one.path.at(-1) === index);
  if ((part === "transition" || part === "deadline") && way) return (way.bare ?? way).label;
  if (part === "stalled_after") return `Stalled in ${title(stage ?? "")}`;
  if (part === "remind") return `Reminder in ${title(stage ?? "")}`;
  if (part === "repeat") return `Repeat in ${title(stage ?? "")}`;
  if (part === "deadline") return stage === undefined ? "Journey deadline" : `Deadline of ${title(stage)}`;
  return humaniseId(describePlace(place, title));
}

function describeCause(
  entry: TimelineEntry,
  find: JourneyLookup,
  actions: ActionNames,
): Pick<TimelineItem, "source" | "sourceKind" | "title"> {
  const cause = entry.cause?.cause;
  const journey = find(entry.parts[0]?.journey ?? "");
  const title = stageTitleLookup(journey);
  switch (cause?.case) {
    case "signal":
      return {
        source: cause.value.source,
        sourceKind: "application",
        title: cause.value.type === ATTRIBUTE_EDIT_SIGNAL.type ? "Attribute edited" : cause.value.type,
      };
    case "timer":
      if (cause.value.place === ADDRESS_WAIT_PLACE)
        return { source: "clock", sourceKind: "clock", title: "Wait for an address ended" };
      if (cause.value.place === ANSWER_WAIT_PLACE)
        return { source: "clock", sourceKind: "clock", title: "Wait for an answer to the reminder ended" };
      return { source: "clock", sourceKind: "clock", title: timerTitle(cause.value.place, journey, title) };
    case "command": {
      const who = actorOf(entry);
      const word = cause.value.split(" ")[0] ?? "";
      return { source: who?.actor || "manual", sourceKind: "person", title: commandLabels[word] ?? humaniseId(word) };
    }
    case "action": {
      const name = actions.get(`${entry.parts[0]?.execution} ${cause.value}`)?.name;
      return {
        source: "action",
        sourceKind: "action",
        title: name === undefined ? `Action ${cause.value}` : name.charAt(0).toUpperCase() + name.slice(1),
      };
    }
    case "other":
      if (entry.cause?.identity) {
        const title = cause.value.charAt(0).toUpperCase() + cause.value.slice(1);
        return { source: "identity", sourceKind: "server", title };
      }
      return {
        source: "server",
        sourceKind: "server",
        title: serverEventLabels[cause.value] ?? humaniseId(cause.value),
      };
    default:
      return { source: "server", sourceKind: "server", title: "Unknown event" };
  }
}

/** The attributes that were edited in the console. */
function editedAttributes({ cause }: TimelineEntry): string | undefined {
  if (cause?.cause.case !== "signal" || cause.cause.value.type !== ATTRIBUTE_EDIT_SIGNAL.type) return undefined;
  const attributes = readJson(cause.cause.value.attributes);
  const pairs = typeof attributes === "object" && attributes !== null ? Object.entries(attributes) : [];
  return pairs.length > 0
    ? pairs.map(([name, value]) => `${name} set to ${formatPlainValue(value)}`).join("; ")
    : undefined;
}

/** Such as "£240.00: 2 × Wool rug, Lamp". */
function describeOrder({ order }: TimelineEntry): string | undefined {
  if (!order) return undefined;
  const { total, currency, products, moreProducts } = order;
  const names = products.map(({ name, quantity = 1 }) =>
    quantity === 1 ? name : `${formatNumber(quantity)} × ${name}`,
  );
  if (moreProducts > 0) names.push(`and ${formatNumber(moreProducts)} more`);
  const amount = total === undefined ? "" : formatMoney({ amount: total, currency });
  return [amount, names.join(", ")].filter(Boolean).join(": ") || undefined;
}

/** What a signal says about its customer's accounts. It may only repeat a membership, so this does not say "joined". */
function statedMemberships({ cause }: TimelineEntry): string | undefined {
  const entries = cause?.cause.case === "signal" ? cause.cause.value.memberOf : [];
  const phrases = entries.map(({ accountId, role, left }) =>
    left ? `Left the account ${accountId}` : `Member of the account ${accountId}${role && `, as ${role}`}`,
  );
  return phrases.join(". ") || undefined;
}

/** The delay, in microseconds, beyond which an item also shows when it was processed, as after an import. */
const NOTABLE_DELAY_MICROS = 60_000_000n;

/** The effects describe only the events that pass `shows`. */
export function timelineItems(
  entries: readonly TimelineEntry[],
  find: JourneyLookup,
  shows: (event: Event, part: ExecutionEvents) => boolean = () => true,
): TimelineItem[] {
  const actions: ActionNames = new Map();
  for (const part of entries.flatMap((entry) => entry.parts)) {
    for (const { what, number } of part.events) {
      const action = what.case === "action" ? what.value : what.case === "unrendered" ? what.value.action : undefined;
      if (action) actions.set(`${part.execution} ${number}`, describeAction(action));
    }
  }
  const arrivals = classifyArrivals(entries, (name, type) => {
    const journey = find(name);
    return journey !== undefined && listTriggerSignals(journey).includes(type);
  });
  const items: TimelineItem[] = [];
  const attempts = new Map<string, TimelineItem>();
  for (const entry of entries) {
    const cause = describeCause(entry, find, actions);
    const type = entry.cause?.cause.case === "signal" ? entry.cause.cause.value.type : "";
    const effects = entry.parts.flatMap((part) =>
      toJourneyEffects(
        { ...part, events: part.events.filter((event) => shows(event, part)) },
        {
          title: stageTitleLookup(find(part.journey)),
          type,
          actionOf: (number) =>
            actions.get(`${part.execution} ${number}`) ?? {
              name: `action ${number}`,
              queued: "",
              done: "action completed",
            },
        },
      ),
    );
    const note = editedAttributes(entry) ?? describeOrder(entry) ?? statedMemberships(entry);
    const arrival = arrivals.get(entry);
    const routine = note === undefined && arrival === undefined && effects.every((effect) => effect.tone === "quiet");
    const item: TimelineItem = {
      key: `${entry.position?.shard} ${entry.position?.index} ${entry.decision}`,
      at: entry.occurred,
      decidedAt: entry.at - entry.occurred > NOTABLE_DELAY_MICROS ? entry.at : undefined,
      arrival,
      ...cause,
      effects,
      note,
      routine,
      entries: [entry],
    };
    // All attempts of an action share one line, which shows the latest result.
    const action =
      entry.cause?.cause.case === "action" ? `${entry.parts[0]?.execution} ${entry.cause.cause.value}` : undefined;
    const before = action === undefined ? undefined : attempts.get(action);
    if (before) {
      items.splice(items.indexOf(before), 1);
      item.entries.push(...before.entries);
    }
    if (action !== undefined) attempts.set(action, item);
    items.push(item);
  }
  return items.toReversed().toSorted((a, b) => (a.at === b.at ? 0 : a.at < b.at ? 1 : -1));
}

export interface ItemGroup {
  key: string;
  /** Whether these are routine items, collapsed into one line. */
  folded: boolean;
  items: TimelineItem[];
}

/** This many routine entries in a row with the same title become one line. */
const MIN_ENTRIES_TO_FOLD = 3;

export interface TimelineDay {
  key: string;
  at: bigint;
  runs: ItemGroup[];
}

export function groupByDay(items: readonly TimelineItem[], folding: boolean): TimelineDay[] {
  const days: TimelineDay[] = [];
  for (const item of items) {
    const key = dayKey(item.at);
    let day = days.at(-1);
    if (day?.key !== key) {
      day = { key, at: item.at, runs: [] };
      days.push(day);
    }
    const last = day.runs.at(-1);
    if (last?.folded && item.routine && last.items[0]?.title === item.title) last.items.push(item);
    else day.runs.push({ key: item.key, folded: item.routine, items: [item] });
  }
  for (const day of days) {
    day.runs = day.runs.flatMap((run) =>
      folding && run.folded && run.items.length >= MIN_ENTRIES_TO_FOLD
        ? [run]
        : run.items.map((item) => ({ key: item.key, folded: false, items: [item] })),
    );
  }
  return days;
}

/** The source of the signal that set an attribute, if that signal is among `entries`. */
export function attributeSource(
  entries: readonly TimelineEntry[],
  attribute: string,
  occurred: bigint,
): string | undefined {
  for (const { cause, occurred: at } of entries) {
    if (at !== occurred || cause?.cause.case !== "signal") continue;
    const stated = readJson(cause.cause.value.attributes);
    if (typeof stated === "object" && stated !== null && attribute in stated) return cause.cause.value.source;
  }
  return undefined;
}
