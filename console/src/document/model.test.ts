import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { locateOffset, journeyFromJson, parseProblemPath, isWithinPath } from "./model";
import { parseJourney } from "./read";
import { parsePlainValue } from "./tree";

const colourExample = readFileSync(new URL("../../../examples/colour/journey.yaml", import.meta.url), "utf8");
const journey = (text: string) => {
  const reading = parseJourney(text);
  if ("unreadable" in reading) throw new Error(reading.unreadable.message);
  return reading.journey;
};

test("the example journey is parsed into stages and rules with readable labels", () => {
  const loan = journey(colourExample);
  expect([loan.name, loan.title, loan.goal]).toEqual(["loan", "Quick loan", { stage: "disbursed", within: "30d" }]);
  expect(loan.exit.map((r) => [r.text, r.outcome])).toEqual([["crm.lead.deleted", "withdrawn"]]);
  expect(loan.entry.map((r) => r.text)).toEqual(['web.form.submitted, if signal.data.form == "loan"']);
  expect(loan.deadlines.map((d) => [d.text, d.to])).toEqual([["after 90d", "expired"]]);
  expect(loan.stages.map((s) => `${s.title} ${s.end ?? ""}`.trim())).toEqual([
    "Applied",
    "Nudged",
    "Documents submitted",
    "Live",
    "Disbursed converted",
    "Abandoned lost",
    "Expired lost",
  ]);
  expect(loan.stages[0]?.ways.map((w) => [w.number, w.trigger, w.to, w.text])).toEqual([
    [
      1,
      "signal",
      "documents_submitted",
      'docs.file.uploaded or desk.ticket.closed, if signal.data.kind == "kyc", if customer.country in ["NL", "BE"]',
    ],
    [2, "time", "nudged", 'no email.opened within 3d, if signal.data.journey == "loan"'],
    [3, "time", "abandoned", "after 14d"],
  ]);
  expect(loan.stages[0]?.ways[2]?.path).toEqual(["stages", 0, "deadline", 1]);
});

test("a journey built from the server's JSON matches the parsed one, except for source positions", () => {
  const jsonWithoutSpans = (journey: unknown) =>
    JSON.stringify(journey, (key, value: unknown) => (key === "span" ? undefined : value), 2);
  const read = journeyFromJson(JSON.stringify(parsePlainValue(colourExample)));
  expect(jsonWithoutSpans(read)).toBe(jsonWithoutSpans(journey(colourExample)));
  expect(journeyFromJson("")).toBeUndefined();
});

test("deadlines are numbered after transitions", () => {
  const stage = journey(
    "journey: a\nstages:\n  - stage: b\n    deadline: { after: { months: 1, zone: UTC }, move: c }\n    transitions:\n      - { to: c, when: x.y }\n      - { to: c, on: z }\n      - { to: c }",
  ).stages[0];
  expect(stage?.ways.map((w) => `${w.number} ${w.label}`)).toEqual([
    "1 If x.y is true",
    "2 z",
    "3 Manual",
    "4 After 1 month",
  ]);
  expect(stage?.ways[3]?.path).toEqual(["stages", 0, "deadline"]);
});

test("a text offset resolves to its stage and transition", () => {
  const loan = journey(colourExample);
  const found = locateOffset(loan, colourExample.indexOf(" within: 3d"));
  expect([found?.stage.name, found?.way?.to]).toEqual(["applied", "nudged"]);
  expect(locateOffset(loan, 0)).toBeUndefined();
});

test("problem locations are parsed in both dotted and slash notation", () => {
  const loan = journey(colourExample);
  expect(parseProblemPath("stages[0].transitions[1].when")).toEqual(["stages", 0, "transitions", 1, "when"]);
  expect(parseProblemPath("stage/nudged/transition/1", loan)).toEqual(["stages", 1, "transitions", 1]);
  expect(isWithinPath(["stages", 0, "title"], ["stages", 0])).toBe(true);
  expect(isWithinPath(["stages"], ["stages", 0])).toBe(false);
});

test("a syntax error reports its position", () => {
  const reading = parseJourney("journey: a\nstages: [\n");
  expect("unreadable" in reading && reading.unreadable.line).toBeGreaterThan(1);
  expect("unreadable" in parseJourney("- a")).toBe(true);
  expect(journey("journey: a\nstages: 3").stages).toEqual([]);
});

test("a stage lists its actions with their subject and timing", () => {
  const [stage] = journey(`journey: a
stages:
  - stage: b
    enter: [{ task: { to: sales, title: Call back } }]
    leave: [{ log: gone }]
    repeat: { every: 3d, at_most: 5, do: [{ email: { template: cart_reminder } }] }
    deadline: [{ after: { field: vars.starts, offset: -1d }, escalate: [{ email: { subject: See you tomorrow } }] }]
    transitions: [{ to: b, on: x, do: [{ update: { to: crm, record: lead } }] }]
`).stages;
  expect(stage?.actions.map(({ label, timing }) => [label, timing])).toEqual([
    ["Task: Call back", undefined],
    ["Email: Cart reminder", "every 3 days, up to 5 times"],
    ["Email: See you tomorrow", "1 day before “starts”"],
    ["Update: lead in crm", "on transition 1"],
    ["Log: gone", "on exit"],
  ]);
  expect(stage?.actions[1]?.path).toEqual(["stages", 0, "repeat", "do", 0]);
});

test("an email action is required only if it says so", () => {
  const text = `journey: a
stages:
  - stage: b
    enter:
      - email: { template: first, required: true }
      - email: { template: second, required: false }
      - email: { template: third }
`;
  expect(journey(text).stages[0]?.actions.map((action) => action.required)).toEqual([true, undefined, undefined]);
});
