import { expect, test } from "vitest";
import {
  type EmailHistory,
  editedTexts,
  recordEmailEdit,
  redoEdit,
  startEmailHistory,
  undoEdit,
  withEmailText,
} from "./email-edits";

const saved = { text: "10% off", revision: 7n };

function type(history: EmailHistory, offer: string, { from = "journey", to = "journey", join = false } = {}) {
  const emails = withEmailText(history.emails, "offer", offer, saved);
  return recordEmailEdit(history, from, { text: to, emails }, join);
}

test("an edit remembers the revision that it began with, and ends when the saved text is typed again", () => {
  const first = withEmailText({}, "offer", "20% off", saved);
  const second = withEmailText(first, "offer", "30% off", { text: "A colleague's", revision: 9n });
  expect(second).toEqual({ offer: { text: "30% off", baseRevision: "7" } });
  expect(withEmailText(first, "offer", "10% off", saved)).toEqual({});
});

test("undo takes back a typed subject in one step, and leaves the journey's text alone", () => {
  const typed = type(type(startEmailHistory({}), "2"), "20% off", { join: true });

  const undone = undoEdit(typed, "journey");
  expect([undone.history.emails, undone.movesText]).toEqual([{}, false]);
  const redone = redoEdit(undone.history, "journey");
  expect([editedTexts(redone.history.emails), redone.movesText]).toEqual([{ offer: "20% off" }, false]);
});

test("undo first takes back a later edit to the journey's text", () => {
  const typed = type(startEmailHistory({}), "20% off");
  expect(undoEdit(typed, "journey with a longer wait")).toEqual({ history: typed, movesText: true });
});

test("an email and the field that it added to the journey are undone together", () => {
  const typed = type(startEmailHistory({}), "{{ vars.total }} off", { to: "journey with a total" });
  const undone = undoEdit(typed, "journey with a total");
  expect([undone.history.emails, undone.movesText]).toEqual([{}, true]);
});
