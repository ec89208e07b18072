import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { suggestCompletions, cursorContextAt } from "./complete";
import schema from "./journey.schema.json";

const knownNames = {
  stages: [{ name: "applied", title: "Applied" }],
  endpoints: ["scoring"],
  signals: ["docs.file.uploaded"],
  variables: ["amount"],
};

/** The suggestions at `|`. */
const suggestionsAt = (text: string) => {
  const offset = text.indexOf("|");
  return suggestCompletions(text.replace("|", ""), offset, knownNames)?.options.map((o) => o.text);
};

test("the console's journey schema matches the server's", () => {
  const own = readFileSync(new URL("../../../journey/schema/journey.schema.json", import.meta.url), "utf8");
  expect(schema).toEqual(JSON.parse(own));
});

test("the cursor's context is derived from incomplete YAML, except in comments and block text", () => {
  const text = 'journey: a\nstages:\n- stage: b\n  enter:\n    - webhook: { to: x, body: { id: "{{ y }}", ';
  expect(cursorContextAt(text)).toMatchObject({
    path: ["stages", "enter", "webhook", "body"],
    key: true,
    seen: ["id"],
  });
  expect(cursorContextAt("a:\n  - b: 1\n    c: 2\nd: tex")).toMatchObject({
    path: ["d"],
    key: false,
    word: "tex",
    from: 24,
  });
  expect(cursorContextAt("description: |\n  some: text")).toBeUndefined();
  expect(cursorContextAt("a: 1 # a comm")).toBeUndefined();
});

test("completion suggests only keys that are not present yet", () => {
  expect(suggestionsAt("journey: a\n|")).toContain("stages");
  expect(suggestionsAt("journey: a\n|")).not.toContain("journey");
  expect(suggestionsAt("stages:\n  - stage: a\n    transitions:\n      - to: b\n        |")).toEqual(
    expect.arrayContaining(["on", "after", "where"]),
  );
  expect(suggestionsAt("stages:\n  - stage: a\n    transitions:\n      - { to: b, | }")).toContain("absent");
  expect(suggestionsAt("stages:\n  - |")).toContain("stage");
  expect(suggestionsAt('{ "journey": "a", "goal": { |')).toEqual([
    "amount",
    "currency",
    "on",
    "once_per",
    "same_instance",
    "stage",
    "where",
    "within",
  ]);
});

test("completion suggests stages, endpoints, signal types and enum values", () => {
  expect(suggestionsAt("stages:\n  - stage: a\n    transitions:\n      - to: |")).toEqual(["applied"]);
  expect(suggestionsAt("deadline: { after: 3d, move: | }")).toEqual(["applied"]);
  expect(suggestionsAt("stages:\n  - stage: a\n    enter: [{ webhook: { to: | } }]")).toEqual(["scoring"]);
  expect(suggestionsAt("entry:\n  - on: |")).toEqual(["docs.file.uploaded"]);
  expect(suggestionsAt("entry:\n  - on: [a.b, do|")).toEqual(["docs.file.uploaded"]);
  expect(suggestionsAt("reentry: { mode: | }")).toEqual(["after_exit", "never", "concurrent"]);
  expect(suggestionsAt("entry:\n  - on: a.b\n    where: size(va|")).toContain("vars.amount");
  expect(suggestionsAt("title: |")).toBeUndefined();
});
