/** What the cards say. The journey's labels must already be sentences, from `titledJourney`. */
import { type Action, type EntryRule, type Journey, type Stage, type Transition, humaniseId } from "../model";
import { emailVersionLetter } from "../email-test";
import { describeTeamRecipient, isToMembers } from "../members";
import type { Path, Value } from "../nodes";
import { NEUTRAL_OUTCOME } from "../outcomes";
import { fillWithSamples } from "../samples";
import { itemPaths, textOf, valueAt } from "../values";
import {
  type Wording,
  awaitedClause,
  conditionClause,
  conditionQuestion,
  exitSentence,
  repeatedClause,
  triggerOutline,
  waitSentence,
} from "../wording/sentences";
import { waitLabel } from "../wording/times";
import { capitalise, uncapitalise } from "../wording/vocabulary";
import { type ActionStep, type ChoiceStep, type FlowStep, type OpenEnd, type TriggerStep } from "./flow";
import { awaitsResult, entryActions, findStageByName, leavesAtOnce, transitionActions } from "./stages";

export interface CardText {
  /** The kind of step, above the title. */
  kind?: string;
  title: string;
  /** What the title leaves out. */
  notes: string[];
}

export const UNWRITTEN_EMAIL = "Not written yet";

/** The subject of a template, if it is known. */
export type SubjectLookup = (template: string) => string | undefined;

/** A deadline that moves the customer reads like a transition after a time. */
const ruleOf = ({ root }: Wording, way: Transition): Value | undefined =>
  way.deadline ? { after: valueAt(root, [...way.path, "after"]) ?? "" } : valueAt(root, way.path);

/** "End: converted". A neutral end needs no explanation. */
export const endLabel = ({ end }: Stage) =>
  !end || end === NEUTRAL_OUTCOME ? "End" : `End: ${humaniseId(end).toLowerCase()}`;

export function openEndLabel({ way }: OpenEnd, { exit, deadlines }: Journey): string {
  if (way) return "No next step yet";
  return exit.length + deadlines.length > 0 ? "Stays until they leave the journey" : "Stays here";
}

export function entryLabel({ label, period, atMost, perDay }: EntryRule): string {
  const limits = [period, atMost && `first ${atMost}`, perDay && `up to ${perDay} a day`];
  return [label, ...limits].filter(Boolean).join(", ");
}

/** A line on the trigger's card about a rule that applies at every step. */
export interface TriggerLine {
  text: string;
  path: Path;
  /** The outcome under which its customers are counted, if no other exit rule has it. */
  outcome?: string;
}

export function triggerLines({ rules }: TriggerStep, journey: Journey, wording: Wording): TriggerLine[] {
  const { root } = wording;
  const clauseAt = (path: Path) => awaitedClause(valueAt(root, path), wording);
  const exits = journey.exit.map(({ path, outcome }) => ({
    text: exitSentence(valueAt(root, path), wording),
    path,
    outcome: journey.exit.filter((other) => other.outcome === outcome).length === 1 ? (outcome ?? "") : undefined,
  }));

  // Such a rule usually repeats an exit, for a signal that arrives before the trigger.
  const earlyEnds = journey.entry
    .filter((rule) => !rules.includes(rule) && !journey.exit.some(({ path }) => clauseAt(path) === clauseAt(rule.path)))
    .map(({ path }) => ({ text: `Takes no steps if ${clauseAt(path)} first`, path }));

  const deadlines = journey.deadlines.map(({ path, label, to }) => {
    const acts = itemPaths(root, [...path, "escalate"]).length > 0 ? ", with actions of its own" : "";
    const end = findStageByName(journey, to)?.end;
    const outcome = end && end !== NEUTRAL_OUTCOME ? ` as ${humaniseId(end).toLowerCase()}` : "";
    return { text: `Ends${outcome} ${uncapitalise(label)} at the latest${acts}`, path };
  });

  const onMove = itemPaths(root, ["on_move"]).length > 0;
  const moves = onMove ? [{ text: "Also runs actions whenever they change stage", path: ["on_move"] }] : [];
  return [...exits, ...earlyEnds, ...deadlines, ...moves];
}

/** When an action of a waiting stage runs. */
export function timingLabel({ stage, action }: ActionStep, wording: Wording): string {
  if (action.path[2] === "leave") return "When they continue";
  if (action.path[2] !== "transitions") return capitalise(action.timing ?? "");

  const rule = valueAt(wording.root, action.path.slice(0, -2));
  const label = stage.ways.find(({ path }) => path[3] === action.path[3] && path[2] === "transitions")?.label ?? "";
  return valueAt(rule, ["on"]) === undefined ? label : `Whenever ${awaitedClause(rule, wording, stage.name)}`;
}

function isToCustomer(email: Value | undefined): boolean {
  const to = textOf(valueAt(email, ["to"]));
  return /\bcustomer\.email\b/.test(to) || (to.includes("{{") && valueAt(email, ["internal"]) === false);
}

function describeEmail(email: Value | undefined, subjectOf: SubjectLookup): Omit<CardText, "notes"> {
  const text = (key: string) => textOf(valueAt(email, [key]));
  const to = text("to");
  const recipient = to === "owner" ? "the owner" : to.includes("{{") ? "someone else" : to || "a colleague";
  const kind = isToCustomer(email) ? "Email" : `Email to ${describeTeamRecipient(email) ?? recipient}`;

  const template = text("template");
  if (text("subject") === "" && template.includes("{")) return { kind, title: "Chosen for each customer" };
  const subject = text("subject") || subjectOf(template) || humaniseId(template);
  return { kind, title: fillWithSamples(subject) || UNWRITTEN_EMAIL };
}

function describeAction({ stage, action }: ActionStep, { root = null }: Wording, subjectOf: SubjectLookup): CardText {
  const body = valueAt(root, [...action.path, action.kind]);
  const isWithdrawn =
    action.path[2] === "enter" && valueAt(body, ["only_in_stage"]) === true && leavesAtOnce(root, stage);
  const notes = isWithdrawn ? ["Cancelled at once, because no wait follows it"] : [];
  if (action.kind === "email") {
    const email = describeEmail(body, subjectOf);
    const letter = emailVersionLetter(root, action.path);
    return { ...email, ...(letter && { kind: `${email.kind}, version ${letter}` }), notes };
  }

  const [, kind, detail] = /^([^:]+): (.+)$/s.exec(action.label) ?? [];
  return { kind, title: detail ?? action.label, notes };
}

/** A wait for inactivity without a condition, as the time that it waits and the signals that start it again. */
function readInactivity({ ways }: ChoiceStep, wording: Wording) {
  const rule = ways.length === 1 && ways[0] ? ruleOf(wording, ways[0]) : undefined;
  const [on, length, where] = ["idle", "for", "where"].map((key) => valueAt(rule, [key]));
  if (on === undefined || valueAt(rule, ["when"]) !== undefined) return undefined;
  return { length, activity: { on, ...(where && { where }) } };
}

function waitTitle(step: ChoiceStep, wording: Wording): string {
  const inactivity = readInactivity(step, wording);
  if (inactivity) return `Wait for ${waitLabel(inactivity.length, wording)} of inactivity`;

  const { stage, ways } = step;
  const [only] = ways;
  if (!only) return "Keep waiting";
  if (ways.length === 1) return waitSentence(ruleOf(wording, only), wording, stage.name);

  const isLimit = (rule: Value | undefined) =>
    typeof valueAt(rule, ["after"]) === "string" && ["absent", "when"].every((key) => !valueAt(rule, [key]));
  const [limit, ...others] = ways.map((way) => ruleOf(wording, way)).filter(isLimit);
  if (limit === undefined || others.length > 0) return "Wait for the first of these";
  return waitSentence(limit, wording, stage.name).replace(/^Wait /, "Wait up to ");
}

/** Whether a wait is the last step, and follows an email that an exit could withdraw before it is sent. */
function guardsLastEmail({ stage, ways }: ChoiceStep, { root }: Wording): boolean {
  const [only, ...others] = ways;
  if (only?.trigger !== "time" || others.length > 0 || itemPaths(root, ["exit"]).length === 0) return false;

  const next = itemPaths(root, ["stages"]).find((path) => valueAt(root, [...path, "stage"]) === only.to);
  const ends = next && valueAt(root, [...next, "end"]) !== undefined && !valueAt(root, [...next, "enter"]);
  const canBeWithdrawn = ({ kind, path }: Action) => {
    const email = valueAt(root, [...path, kind]);
    return kind === "email" && (isToCustomer(email) || isToMembers(email)) && valueAt(email, ["required"]) !== true;
  };
  return Boolean(ends) && transitionActions(stage, only).length === 0 && entryActions(stage).some(canBeWithdrawn);
}

function waitNotes(step: ChoiceStep, wording: Wording): string[] {
  const { stage, ways, restarts, meanwhile } = step;
  const notes = restarts.map((way) => {
    const rule = ruleOf(wording, way);
    const clause = repeatedClause(rule, wording, stage.name) || "someone restarts it";
    return way.trigger === "time" ? `Starts again: ${uncapitalise(way.label)}` : `Starts again whenever ${clause}`;
  });

  const activity = readInactivity(step, wording)?.activity;
  if (activity) notes.push(`Starts again whenever ${repeatedClause(activity, wording, stage.name)}`);
  if (meanwhile.some(({ action }) => action.path[2] === "remind"))
    notes.push("Reminders follow the date, and are skipped if their time has already passed");

  const [only] = ways.length === 1 ? ways : [];
  const rule = only && ruleOf(wording, only);
  if (only?.trigger === "time" && valueAt(rule, ["when"]) !== undefined)
    notes.push("Everyone else waits until the condition is met");
  if (valueAt(rule, ["if_past"]) === "skip") notes.push("Anyone who arrives later stays here");
  if (ways.length > 1 && ways.some(({ otherwise }) => otherwise))
    notes.push("“Otherwise” applies once no date or result is pending");
  if (guardsLastEmail(step, wording))
    notes.push("If the email is delayed, it is cancelled for anyone who leaves during this wait");
  return notes;
}

const conditionOf = ({ root }: Wording, way: Transition | undefined) =>
  way ? textOf(valueAt(root, [...way.path, "when"])) : "";

function describeChoice(step: ChoiceStep, wording: Wording): CardText {
  const { kind, stage, ways } = step;
  if (kind === "wait") return { title: waitTitle(step, wording), notes: waitNotes(step, wording) };
  if (kind === "split") return { title: "Split at random", notes: [] };

  const notes = awaitsResult(wording.root ?? null, stage) ? ["Waits for the result first"] : [];
  const condition = ways.find(({ otherwise }) => !otherwise);
  const title =
    ways.length === 2 ? conditionQuestion(conditionOf(wording, condition), wording) : "Which applies first?";
  return { title, notes };
}

export function answerLabel(step: ChoiceStep, way: Transition, wording: Wording): string {
  if (step.kind !== "question") return way.label.replace(/^If /, "As soon as ");
  if (step.ways.length === 2) return way.otherwise ? "No" : "Yes";
  return way.otherwise ? "None of these" : capitalise(conditionClause(conditionOf(wording, way), wording));
}

export function describeStep(step: FlowStep, wording: Wording, subjectOf: SubjectLookup): CardText {
  if (step.kind === "action") return describeAction(step, wording, subjectOf);
  if (step.kind === "end") return { title: endLabel(step.stage), notes: [] };
  if (step.kind !== "trigger") return describeChoice(step, wording);

  // With several starts, each branch is labelled with its own rules.
  const starts = new Set(step.rules.map(({ stage }) => stage ?? textOf(valueAt(wording.root, ["stages", 0, "stage"]))));
  if (starts.size > 1) return { title: "Enters in one of these ways", notes: [] };

  // Below several rules, a line would not show which of them it restricts.
  const [only] = step.rules.length === 1 ? step.rules : [];
  if (only) {
    const { title: label, conditions } = triggerOutline(valueAt(wording.root, only.path), wording);
    return { title: entryLabel({ ...only, label }), notes: conditions };
  }
  const [title = "Choose a trigger", ...others] = step.rules.map(entryLabel);
  return { title, notes: others.map((label) => `Or: ${label}`) };
}
