// Random journeys are edited as steps. The cards change as the user asked, the rest of the file stays as it was, and the
// simulator does what the cards say.
import { expect, inject, test } from "vitest";
import { type Journey, type Path, applyChanges, valueAt } from "../../src/document";
import { seededRandom } from "../../src/document/seeded-random";
import { type FlowBox, isChoice, isStep, listParts } from "../../src/document/steps/flow";
import { randomJourney, sampleValues } from "../../src/document/steps/random-journey";
import { conditionQuestion } from "../../src/document/wording/sentences";
import { type Edit, combineEdits, setOrRemove } from "../../src/pages/builder/edits";
import { endAtGap, insertAtGap } from "../../src/pages/builder/steps/at-gap";
import { branchStep, emailStep, signalStep, waitStep } from "../../src/pages/builder/steps/kinds";
import { moveFlowStep } from "../../src/pages/builder/steps/move";
import { deleteFlowStep } from "../../src/pages/builder/steps/remove";
import { apiOf } from "../support/server";
import { type Stop, readCards } from "./card-reader";

const api = apiOf(inject("server"));
const workspace = "default";
const START = Date.parse("2026-01-05T09:00:00Z");
const MINUTE = 60_000;

type Cards = ReturnType<typeof readCards>;
type Random = (below: number) => number;

const pick = <T>(random: Random, items: readonly T[]) => items[random(items.length)] as T;
const numberIn = (text: string, pattern: RegExp) => Number(pattern.exec(text)?.[1]);

/** A card as text, with the answer that is taken from it. */
const wordsOf = ({ title, answer, meanwhile = [] }: Stop): string[] =>
  title === "" ? [] : [[title, ...meanwhile.map((one) => one.title), answer].filter(Boolean).join(" / ")];
const describeRoutes = (routes: string[][]) => [...new Set(routes.map((route) => route.join(" → ")))].toSorted();

interface Operation {
  name: string;
  edit: Edit;
  /** The routes that the user expects in place of one. */
  expected: (route: Stop[]) => string[][];
  /** The stages whose own content may change. */
  touches: string[];
}

/** Replaces a box, and with `cuts` all that follows it, by each of some alternatives. */
const replacing =
  (box: FlowBox, alternatives: (stop: Stop) => string[][], cuts = false) =>
  (route: Stop[]) => {
    const at = route.findIndex((stop) => stop.box === box);
    const stop = route[at];
    if (!stop) return [route.flatMap(wordsOf)];
    const [before, after] = [route.slice(0, at).flatMap(wordsOf), cuts ? [] : route.slice(at + 1).flatMap(wordsOf)];
    return alternatives(stop).map((words) => [...before, ...words, ...after]);
  };

/** Accepts whatever an edit asks, with the answer at `index`. */
const answering =
  (edit: Edit, index = 0): Edit =>
  (text) =>
    (edit(text).question?.answers[index]?.edit ?? edit)(text);

/** Fills in the field that an edit opens. */
const filling =
  (edit: Edit, fill: (path: Path) => Edit): Edit =>
  (text) =>
    combineEdits(edit, fill(edit(text).reveal ?? []))(text);

function insertion({ flow, wording }: Cards, random: Random, count: number): Operation | undefined {
  const box = pick(
    random,
    listParts(flow).filter((part) => part.kind === "gap"),
  );
  const touches = [box.gap.stage];
  if (random(6) === 0) {
    const edit = endAtGap(box.gap, []);
    // An end that is there already is only opened, unless other paths share it.
    if (!edit || listParts(flow)[listParts(flow).indexOf(box) + 1]?.kind === "end") return undefined;
    const expected = replacing(box, () => [["End"]], true);
    return { name: `end at ${box.id}`, edit: answering(edit), expected, touches };
  }

  const question = conditionQuestion(sampleValues.condition(count), wording);
  const [step, key, value, routes] = pick(random, [
    [emailStep, ["email"], sampleValues.email(count), [[`Mail ${count}`]]],
    [waitStep, [], sampleValues.wait(count), [[`Wait ${count + 20} minutes`]]],
    [signalStep, [], sampleValues.signal(count), [[`Wait until app.event${count} happens`]]],
    [branchStep, [], sampleValues.condition(count), [[`${question} / Yes`], [`${question} / No`]]],
  ] as const);
  const edit = insertAtGap(step, box.gap, []);
  return (
    edit && {
      name: `${step.title} at ${box.id}`,
      edit: filling(edit, (path) => setOrRemove([...path, ...key], value)),
      expected: replacing(box, () => routes.map((words) => [...words])),
      touches,
    }
  );
}

function deletion({ flow, wording, routes }: Cards, random: Random): Operation | undefined {
  const step = pick(random, routes.flat()).box;
  const edit = isStep(step) && deleteFlowStep(step, wording);
  if (!edit || step.kind === "trigger" || listParts(flow).filter(isStep).length < 5) return undefined;

  const kept = isChoice(step) ? random(step.ways.length) : 0;
  const isKept = ({ answer, answers }: Stop) => answer === undefined || answer === answers?.[kept];
  const expected = replacing(step, (stop) => (isKept(stop) ? [[]] : []));
  return { name: `delete ${step.id}`, edit: answering(edit, kept), expected, touches: [step.stage.name] };
}

function move({ flow, routes }: Cards, random: Random): Operation | undefined {
  const step = pick(random, routes.flat()).box;
  const by = pick(random, [-1, 1] as const);
  const edit = isStep(step) && moveFlowStep(flow, step, by, []);
  if (!edit) return undefined;

  const swap = (route: Stop[]) => {
    const cards = route.filter(({ title }) => title !== "");
    const at = cards.findIndex(({ box }) => box === step);
    const [own, other] = [cards[at], cards[at + by]];
    return own && other ? cards.with(at, other).with(at + by, own) : cards;
  };
  const route = routes.find((one) => one.some(({ box }) => box === step)) ?? [];
  const at = route.findIndex(({ box }) => box === step);
  const touches = [step, route[at + 2 * by]?.box].flatMap((box) => (box && "stage" in box ? box.stage.name : []));
  return { name: `move ${step.id} by ${by}`, edit, expected: (one) => [swap(one).flatMap(wordsOf)], touches };
}

function change({ routes }: Cards, random: Random, count: number): Operation | undefined {
  const { box, title } = pick(random, routes.flat());
  const way = isChoice(box) && /^Wait \d+ minutes$/.test(title) ? box.ways[0] : undefined;
  if (!way || !isChoice(box)) return undefined;
  return {
    name: `change ${box.id}`,
    edit: setOrRemove([...way.path, "after"], sampleValues.wait(count)),
    expected: replacing(box, (stop) => [wordsOf({ ...stop, title: `Wait ${count + 20} minutes` })]),
    touches: [box.stage.name],
  };
}

/** Other stages keep their names and their text, apart from where they lead. They go only if nobody can reach them. */
function expectRestUntouched([before, after]: [string, string], [old, now]: [Journey, Journey], operation: Operation) {
  const withoutTargets = (text: string) => text.replaceAll(/\bto: "?\w+"?/g, "to").replaceAll(/[\s{},]|- /g, "");
  const removesStages = /^(?:end|delete)/.test(operation.name);
  for (const stage of old.stages) {
    const kept = now.stages.find(({ name }) => name === stage.name);
    if (!kept && removesStages) continue;
    expect(kept?.name).toBe(stage.name);
    if (!kept || operation.touches.includes(stage.name)) continue;

    const texts = [before.slice(stage.span.from, stage.span.to), after.slice(kept.span.from, kept.span.to)] as const;
    const isSame =
      JSON.stringify(valueAt(old.definition, stage.path)) === JSON.stringify(valueAt(now.definition, kept.path));
    if (isSame) expect(texts[1]).toBe(texts[0]);
    else expect(withoutTargets(texts[1])).toBe(withoutTargets(texts[0]));
  }

  expect(after.slice(0, after.indexOf("stages:"))).toBe(before.slice(0, before.indexOf("stages:")));
  for (const [comment, subject] of before.matchAll(/# About (Mail \d+)\./g))
    expect(after.split(comment).length - 1, comment).toBe(new RegExp(`subject: "?${subject}\\b`).test(after) ? 1 : 0);
}

/** A test in which a customer takes a route, and the emails that its cards promise. */
function playRoute(route: Stop[], random: Random) {
  const attributes: Record<string, boolean> = {};
  const groups: Record<string, string> = {};
  const steps: object[] = [];
  const emails: [number, string][] = [];
  let minute = 0;
  const sendAfter = (minutes: number, signal: string) => {
    minute += minutes;
    steps.push({ at: new Date(START + minute * MINUTE).toISOString(), signal });
  };

  let outcome = "";
  for (const { box, title, notes, answer, meanwhile = [] } of route) {
    if (box.kind === "action") emails.push([minute, title]);
    if (box.kind === "end") outcome = title.replace(/^End:? ?/, "") || "neutral";
    if (box.kind === "split") groups[box.stage.split ?? ""] = answer?.charAt(0).toLowerCase() ?? "";
    if (box.kind === "question" && answer !== "No" && answer !== "None of these")
      attributes[/flag\d+/i.exec(answer === "Yes" ? title : (answer ?? ""))?.[0].toLowerCase() ?? ""] = true;
    if (box.kind !== "wait") continue;

    for (const one of meanwhile) emails.push([minute + numberIn(one.timing, /^Every (\d+) minutes, once$/), one.title]);
    if (random(12) === 0) {
      sendAfter(10, "app.quit");
      outcome = "quit";
      break;
    }

    // A signal ends the wait, unless the card also has a time, which it then restarts.
    const words = answer ?? [title, ...notes].join(" ");
    const signal = /app\.event\d+/i.exec(words)?.[0].toLowerCase();
    if (signal !== undefined) sendAfter(10, signal);
    minute += numberIn(words, /(\d+) minutes/) || 0;
  }

  const last = { after: "30d", expect: { outcome } };
  const first = { signal: "app.start", attributes };
  return { test: { customer: { email: "ada@example.com" }, groups, steps: [first, ...steps, last] }, emails };
}

async function expectSimulatorAgrees(text: string, { routes }: Cards, random: Random) {
  const played = Array.from({ length: 4 }, () => playRoute(pick(random, routes), random));
  const tests = JSON.stringify({ tests: played.map((one, index) => ({ test: `route ${index}`, ...one.test })) });
  const response = await api.journeys.try({ workspace, text, tests });
  const problems = [...response.problems, ...response.testProblems].filter(({ warning }) => !warning);
  expect(problems.map(({ message }) => message)).toEqual([]);

  const results = response.tests.map(({ steps }) => ({
    failures: steps.flatMap(({ failures }) => failures),
    emails: steps.flatMap(({ actions }) =>
      actions.map(({ at, subject }) => [(Number(at) / 1_000 - START) / MINUTE, subject]),
    ),
  }));
  expect(results, tests).toEqual(played.map(({ emails }) => ({ failures: [], emails })));
}

async function editAtRandom(seed: number, edits: number): Promise<string[]> {
  const random = seededRandom(seed);
  let text = randomJourney(random, 2 + random(6));
  let cards = readCards(text);
  const done: string[] = [];
  for (let count = 100; done.length < edits; count += 1) {
    const operation = pick(random, [insertion, insertion, deletion, move, move, change])(cards, random, count);
    if (!operation) continue;

    const edited = applyChanges(text, operation.edit(text).changes);
    try {
      const next = readCards(edited);
      expect(describeRoutes(next.routes.map((route) => route.flatMap(wordsOf)))).toEqual(
        describeRoutes(cards.routes.flatMap(operation.expected)),
      );
      expectRestUntouched([text, edited], [cards.journey, next.journey], operation);
      await expectSimulatorAgrees(edited, next, random);
      [text, cards] = [edited, next];
    } catch (error) {
      if (error instanceof Error) error.message += `\nseed ${seed}, ${operation.name}:\n${text}\nbecame\n${edited}`;
      throw error;
    }
    done.push(operation.name.split(" ")[0] ?? "");
  }
  return done;
}

async function editJourneys(from: number, count: number, edits: number) {
  const done = new Set<string>();
  for (let seed = from; seed < from + count; seed += 1)
    for (const name of await editAtRandom(seed, edits)) done.add(name);
  expect([...done]).toEqual(expect.arrayContaining(["Email", "Wait", "Branch", "delete", "move", "change"]));
}

test("random edits of steps change only what they should, and the simulator does what the cards say", () =>
  editJourneys(0, 8, 6));

test("many random edits of steps keep the cards true", { tags: ["slow"], timeout: 600_000 }, () =>
  editJourneys(100, 100, 8),
);
