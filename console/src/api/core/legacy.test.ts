import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { TimelineEntrySchema } from "../generated/sojourn/v1/executions_pb";
import { isRoutineCheck } from "./legacy";

const otherCause = (value: string, routine = false) =>
  create(TimelineEntrySchema, { cause: { cause: { case: "other", value }, routine } });

test("a routine check is recognised by its mark, or by the text that 0.5.0 stored", () => {
  expect(isRoutineCheck(otherCause("reworded", true))).toBe(true);
  expect(isRoutineCheck(otherCause("audiences"))).toBe(true);
  expect(isRoutineCheck(otherCause("the account's members changed"))).toBe(false);
});
