import { expect, test } from "vitest";
import { applyChanges, parseJourney, valueAt } from "../../../document";
import { conditionQuestion } from "../../../document/wording/sentences";
import { emptyVocabulary } from "../../../document/wording/vocabulary";
import { withDerivedParts } from "../derived";
import { type Edit, setOrRemove } from "../edits";
import { checkMistimedConditions } from "../steps/mistimed-tests";
import { readOwnVariables } from "../variable-signals";
import { checkEmailActivity, withActivityRows, withoutActivityRows } from "./email-activity";

const plain = `journey: guide
entry: [{ on: shop.order }]
stages:
  - stage: mailing
    enter: [{ email: { to: a, template: plant_guide } }]
    transitions: [{ to: branch, after: 2d }]
  - stage: branch
    transitions: [{ to: done, when: customer.vip }, { to: done, otherwise: true }]
  - { stage: done, end: neutral }
`;
const condition = ["stages", 1, "transitions", 0, "when"];
const setTemplate = (name: string) => setOrRemove(["stages", 0, "enter", 0, "email", "template"], name);
const rowAbout = (template: string) => `happened("email.clicked", signal.data.template == "${template}")`;
const setRows = (rows: string) => setOrRemove(condition, withoutActivityRows(rows));

const context = { received: new Map(), templates: new Map() };
const apply = (text: string, ...edits: Edit[]) =>
  edits.reduce((now, edit) => applyChanges(now, withDerivedParts(edit, [], context)(now).changes), text);

function read(text: string) {
  const reading = parseJourney(text);
  if (!("journey" in reading)) throw new Error(reading.unreadable.message);
  return reading;
}

const branching = apply(plain, setRows(rowAbout("plant_guide")));

test("a branch on one email's click records it in a variable, for as long as the branch asks", () => {
  const { value } = read(branching);
  expect(valueAt(value, condition)).toBe("has(vars.clicked__plant_guide)");
  expect(valueAt(value, ["variables"])).toEqual({
    clicked__plant_guide: { from: 'signal.data.template == "plant_guide" ? true : {}.unchanged', on: "email.clicked" },
  });
  expect(readOwnVariables(value)).toEqual([]);
  expect(withActivityRows("!has(vars.clicked__plant_guide)", value)).toBe(`!${rowAbout("plant_guide")}`);
  expect(apply(branching, setRows("customer.vip"))).toBe(plain);
});

test("the branch asks about the email by its name", () => {
  const wording = { vocabulary: emptyVocabulary, root: read(branching).value };
  expect(conditionQuestion("has(vars.clicked__plant_guide)", wording)).toBe("Did they click the email “Plant guide”?");
  expect(conditionQuestion("!has(vars.clicked__plant_guide)", wording)).toBe(
    "Did they not click the email “Plant guide”?",
  );
});

test("long template names get distinct variables that fit the limit", () => {
  const names = ["everything_about_your_new_plant_1", "everything_about_your_new_plant_2"].flatMap((template) => {
    const { value } = read(apply(plain, setTemplate(template), setRows(rowAbout(template))));
    expect(withActivityRows(String(valueAt(value, condition)), value)).toBe(rowAbout(template));
    return Object.keys(valueAt(value, ["variables"]) ?? {});
  });
  expect(new Set(names).size).toBe(2);
  expect(names.map(({ length }) => length)).toEqual([32, 32]);
});

test("a branch about an email that is no longer sent gets a warning", () => {
  const findingsOf = (text: string) => checkEmailActivity(read(text).journey, read(text).value);
  expect(findingsOf(branching)).toEqual([]);
  expect(findingsOf(apply(branching, setTemplate("other")))).toMatchObject([
    { path: condition, message: "This asks about the email “Plant guide”, which no step sends." },
  ]);
});

test("a branch straight after its email gets a warning", () => {
  const transitions = valueAt(read(branching).value, ["stages", 1, "transitions"]);
  const early = apply(branching, setOrRemove(["stages", 0, "transitions"], transitions));
  expect(checkMistimedConditions(read(early).journey)).toMatchObject([
    { message: expect.stringContaining("before anyone can open") },
  ]);
});
