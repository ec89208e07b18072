import { expect, test } from "vitest";
import { parseJourney } from "..";
import { emptyVocabulary } from "../wording/sentences";
import { titledJourney } from "../wording/titled-journey";
import { isStep, listBoxes } from "./flow";
import { readSteps } from "./read";
import { describeStep } from "./words";

const mail = "{ email: { to: '{{ customer.email }}', subject: Hi } }";

/** Each card with its notes, or else the reason why there are none. */
function read(stages: string[], header = "entry: [{ on: a }]") {
  const lines = [...stages, "stage: done, end: neutral"].map((stage) => `  - { ${stage} }`);
  const reading = parseJourney(`journey: j\n${header}\nstages:\n${lines.join("\n")}\n`);
  if (!("journey" in reading)) throw new Error(reading.unreadable.message);

  const { flow, reason } = readSteps(titledJourney(reading.journey, emptyVocabulary));
  const wording = { vocabulary: emptyVocabulary, root: reading.value };
  const cards = (flow ? listBoxes(flow) : [])
    .filter(isStep)
    .map((step) => describeStep(step, wording, () => undefined));
  return reason ?? cards.slice(1).map(({ title, notes }) => [title, ...notes].join("; "));
}

test.each([
  [["stage: a, transitions: [{ to: b, on: x }]", "stage: b, transitions: [{ to: a, on: y }]"], /can return to “A”/],
  [[`stage: a, enter: [${mail}], transitions: [{ to: a, on: x }, { to: done, after: 1d }]`], /repeat the actions/],
  [["stage: a, transitions: [{ to: done, on: x }]", "stage: b, transitions: [{ to: done, on: x }]"], /leads to “B”/],
  [["stage: a, transitions: [{ to: gone, on: x }]"], /does not exist/],
  [["stage: a, transitions: [{ to: done, after: 1d }, { to: done, otherwise: true }]"], /leave “A” at once/],
])("the stages %j cannot be drawn as steps", (stages, reason) => expect(read(stages)).toMatch(reason));

test("a deadline of the journey can be a line on the trigger only if it leads to an end", () => {
  const stages = ["stage: a, transitions: [{ to: b, on: x }]", `stage: b, enter: [${mail}], end: lost`];
  const withDeadline = (move: string) => read(stages, `entry: [{ on: a }]\ndeadline: { after: 9d, move: ${move} }`);
  expect(withDeadline("b")).toMatch(/from any step/);
  expect(withDeadline("done")).toHaveLength(3);
});

test.each([
  ["transitions: [{ to: a, on: x }, { to: done, after: 1h }]", /^Wait 1 hour; Starts again whenever x/],
  ["transitions: [{ to: done, idle: x, for: 1h }]", /^Wait for 1 hour of inactivity; Starts again whenever x/],
  ["transitions: [{ to: done, after: 1h, when: customer.vip == true }]", /Everyone else waits/],
  ["transitions: [{ to: done, at: vars.due, if_past: skip }]", /arrives later stays here/],
  [
    "enter: [{ email: { subject: Hi, only_in_stage: true } }], transitions: [{ to: done, otherwise: true }]",
    /Cancelled/,
  ],
])("the card of %s says what its title leaves out", (stage, words) =>
  expect(read([`stage: a, ${stage}`])).toEqual([expect.stringMatching(words), "End"]),
);

test("a last wait says that it lets an exit cancel the email before it, if that is so", () => {
  const withExit = "entry: [{ on: a }]\nexit: [{ on: b }]";
  const series = (email: string) => [`stage: a, enter: [${email}], transitions: [{ to: done, after: 1d }]`];
  expect(read(series(mail), withExit)[1]).toMatch(/^Wait 1 day; .*cancelled for anyone who leaves/);
  expect(read(series(mail))[1]).toBe("Wait 1 day");
  expect(read(series(mail.replace("Hi", "Hi, required: true")), withExit)[1]).toBe("Wait 1 day");
  expect(read(series(mail.replace("customer.email", "customer.email_of_manager")), withExit)[1]).toBe("Wait 1 day");
});
