import { expect, test } from "vitest";
import { parseJourney } from "../../document";
import { rewordProblem } from "./plain-problems";

const reading = parseJourney(`journey: guide
entry: [{ on: shop.order }]
stages:
  - stage: mailing
    transitions: [{ to: branch, after: 2d }, { to: done, on: email.opened }]
  - stage: branch
    transitions: [{ to: done, when: has(vars.clicked__guide) }, { to: done, otherwise: true }]
  - { stage: done, end: neutral }
`);
if (!("journey" in reading)) throw new Error(reading.unreadable.message);
const { journey } = reading;

test("a warning about tracking is shown at the step that needs it", () => {
  expect(rewordProblem("opens are not tracked, so no new email counts as opened", [], journey)).toMatchObject({
    message: "Tracking is off, so no new email counts as opened.",
    path: ["stages", 0, "transitions", 1],
  });
  expect(rewordProblem("clicks are not tracked, so no new email counts as clicked", [], journey)?.path).toEqual([
    "stages",
    1,
    "transitions",
    0,
  ]);
});

test("only an entry trigger that asks about its own signal is pointed to the right condition", () => {
  const message =
    "`happened(shop.order)` includes the signal that triggers this rule, so it cannot tell whether there was an earlier one";
  expect(rewordProblem(message, ["entry", 0], journey)?.help).toContain("“This is their first order”");
  expect(rewordProblem(message, ["stages", 0, "transitions", 1], journey)).toBeUndefined();
  expect(rewordProblem("something else", ["entry", 0], journey)).toBeUndefined();
});
