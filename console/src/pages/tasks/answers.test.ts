import { expect, test } from "vitest";
import { answersOf, resultOf } from "./answers";

test("the answers that a journey asks for are offered", () => {
  const journey = `
    - { to: granted, when: action.look.result == "approve" }
    - { to: asked, when: action.look.result == 'ask again' }
    - { to: granted, when: action.look.result == "approve" && vars.amount > 5 }
    - { to: other, when: action.score.result == "high" }`;
  expect(answersOf(journey, "look")).toEqual(["approve", "ask again"]);
  expect(answersOf(journey, "score")).toEqual(["high"]);
});

test("who asks for yes takes no, too", () => {
  expect(answersOf('when: action.look.result == "yes"', "look")).toEqual(["yes", "no"]);
  expect(answersOf("when: has(action.look.result)", "look")).toEqual(["yes", "no"]);
});

test("who does not look at the result is given none", () => {
  expect(answersOf('when: action.look.status == "done"', "look")).toEqual([]);
  expect(answersOf('when: action.look.result == "yes"', "")).toEqual([]);
});

test("a text is a text, unless it is JSON", () => {
  expect(resultOf(" yes ")).toEqual({ json: '"yes"', words: 'the text "yes"' });
  expect(resultOf('"5"')).toEqual({ json: '"5"', words: 'the text "5"' });
  expect(resultOf("5")).toEqual({ json: "5", words: "5" });
  expect(resultOf('{"points": 3}')).toEqual({ json: '{"points": 3}', words: "JSON" });
  expect(resultOf("")).toEqual({ json: "", words: "" });
  expect(resultOf('{"points": ')).toHaveProperty("wrong");
});

test("a typed outcome matches an offered one in any case", () => {
  expect(resultOf(" Won ", ["won", "lost"])).toMatchObject({ json: '"won"' });
  expect(answersOf(`when: action.call.result in ["won", 'call back']`, "call")).toEqual(["won", "call back"]);
});
