import { expect, test } from "vitest";
import { journeyFromJson } from "../../document/model";
import { titledJourney } from "../../document/wording/titled-journey";
import { emptyVocabulary } from "../../document/wording/vocabulary";
import { describeMove, optionalActions } from "./move-effects";

const email = (subject: string) => ({ email: { to: "{{ customer.email }}", subject } });
const stages = [
  { stage: "first", leave: [email("Bye")], transitions: [{ to: "second", after: "2d", do: [email("On the way")] }] },
  { stage: "second", enter: [email("Pro tips")], transitions: [{ to: "done", when: 'customer.plan == "pro"' }] },
  { stage: "done", end: "converted" },
];
const written = journeyFromJson(JSON.stringify({ journey: "j", stages }));
if (!written) throw new Error("the journey is unreadable");
const journey = titledJourney(written, emptyVocabulary);
const wording = { vocabulary: emptyVocabulary, root: journey.definition };

test("a move asks for a transition's actions only if there are some, because the server refuses otherwise", () => {
  expect(optionalActions(journey, "first", "second")).toHaveLength(1);
  expect(optionalActions(journey, "first", "done")).toEqual([]);
  expect(optionalActions(journey, "second", "first")).toEqual([]);
});

test("a move says which emails it sends and what follows, in words", () => {
  expect(describeMove(journey, ["first"], "second", wording)).toBe(
    "This runs at once: Email “Bye” and Email “Pro tips”. Next step: “Wait until plan is pro”.",
  );
  expect(describeMove(journey, ["second"], "done", wording)).toBe("This ends the journey as converted.");
});
