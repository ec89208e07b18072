import { expect, test } from "vitest";
import { parse } from "yaml";
import { readPolicy, writePolicy } from "./policy";

const text = `caps:
  - { of: email, at_most: 3, within: 1d12h } # agreed with legal
quiet:
  - { of: [ email, sms ], from: "21:00", to: "8:00" }
`;

test("a handwritten contact policy is parsed into the form's values", () => {
  expect(readPolicy(text)).toEqual({
    country: "",
    channels: [],
    tracking: "default",
    caps: [{ of: ["email"], atMost: "3", amount: "36", unit: "h", postpone: false, maxDelay: "" }],
    topics: [],
    quiet: [{ of: ["email", "sms"], from: "21:00", to: "08:00", zone: "UTC" }],
  });
});

test("saving a contact policy keeps the sections that were not edited", () => {
  const edited = { ...readPolicy(text), country: "NO", channels: ["sms"], quiet: [] };
  const saved = writePolicy(text, edited);
  expect(saved).toContain("within: 1d12h } # agreed with legal");
  expect(readPolicy(saved)).toEqual(edited);
});

test("a policy can be created from nothing and removed again", () => {
  expect(readPolicy(writePolicy("", readPolicy(text)))).toEqual(readPolicy(text));
  expect(writePolicy(text, readPolicy(""))).toBe("");
});

test("topics, translations and postponement settings are unchanged after saving and reading a policy", () => {
  const policy = {
    caps: [{ of: ["email"], at_most: 1, within: "1d", postpone: true, max_delay: "36h" }],
    topics: [{ topic: "beta", default: "unsubscribed", translations: { de: { title: "Vorschau" } } }],
  };
  expect(parse(writePolicy("", readPolicy(JSON.stringify(policy))))).toEqual(policy);
});

test("the consent setting is written only once it is chosen, and choosing none is an answer too", () => {
  expect(writePolicy(text, { ...readPolicy(text), country: "NO" })).not.toContain("require_consent");
  expect(writePolicy("", { ...readPolicy(""), requireConsent: "none" })).toBe("require_consent: none\n");

  const saved = "require_consent: broadcasts\n";
  expect(parse(writePolicy(saved, { ...readPolicy(saved), country: "NO" }))).toEqual({
    require_consent: "broadcasts",
    country: "NO",
  });
});

test("going back to the default tracking is written out, because the server keeps an omitted setting", () => {
  const agreed = writePolicy("", { ...readPolicy(""), tracking: "agreed" });
  expect(parse(agreed)).toEqual({ tracking: "agreed" });
  expect(parse(writePolicy(agreed, readPolicy("")))).toEqual({ tracking: "default" });
});
