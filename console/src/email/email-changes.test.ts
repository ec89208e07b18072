import { expect, test } from "vitest";
import { describeEmailChange } from "./email-changes";

const before = "Subject: 10% off\n\nUse FERN10.";

test.each([
  [before, "Subject: 20% off\n\nUse FERN10.", "The subject “10% off” becomes “20% off”."],
  [before, "Subject: 10% off\n\nUse FERN20.", "The content of the email “10% off” changes."],
  [
    before,
    "Subject: 20% off\n\nUse FERN20.",
    "The subject “10% off” becomes “20% off”, and the email’s content changes.",
  ],
  [before, `From: Maya\n${before}`, "The content of the email “10% off” changes."],
  ["", before, "The email “10% off” is new."],
])("a change from %j to %j is described", (old, after, expected) => {
  expect(describeEmailChange({ before: old, after })).toBe(expected);
});
