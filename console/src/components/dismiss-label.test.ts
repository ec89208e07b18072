import { expect, test } from "vitest";
import { dismissLabel } from "./dialog";

test("a dialog that cancels something has no second Cancel button", () => {
  const labels = ["Cancel broadcast", "Cancel 3 batches", "Pause broadcast"].map(dismissLabel);
  expect(labels).toEqual(["Go back", "Go back", "Cancel"]);
});
