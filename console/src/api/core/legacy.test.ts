import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { CardResultSchema } from "../generated/sojourn/v1/dashboards_pb";
import { TimelineEntrySchema } from "../generated/sojourn/v1/executions_pb";
import { EndpointStateSchema, Problem_Code, ProblemSchema } from "../generated/sojourn/v1/journeys_pb";
import { EventSchema, NoteCode_Code, ReceiptSchema, SkipCode } from "../generated/sojourn/v1/types_pb";
import {
  awaitsRestoreDecision,
  decodeWarnings,
  hasSameTimeNote,
  isImportSkip,
  isRoutineCheck,
  unseenSignalType,
} from "./legacy";

const disabledEndpoint = (error: string) => create(EndpointStateSchema, { disabled: true, error });

test("an endpoint awaits a restore decision only if a restore disabled it", () => {
  const reason = "it was changed or deleted after the restored backup; see `sojourn cluster restored`";
  expect(awaitsRestoreDecision(disabledEndpoint(reason))).toBe(true);
  expect(awaitsRestoreDecision(disabledEndpoint("410 Gone"))).toBe(false);
  expect(awaitsRestoreDecision({ ...disabledEndpoint("reworded"), disabledByRestore: true })).toBe(true);
});

const otherCause = (value: string, routine = false) =>
  create(TimelineEntrySchema, { cause: { cause: { case: "other", value }, routine } });

test("a routine check is recognised by its mark, or by the text of 0.5.0", () => {
  expect(isRoutineCheck(otherCause("reworded", true))).toBe(true);
  expect(isRoutineCheck(otherCause("audiences"))).toBe(true);
  expect(isRoutineCheck(otherCause("check for missed signals"))).toBe(true);
  expect(isRoutineCheck(otherCause("the account's members changed"))).toBe(false);
});

const receipt = (note: string, code?: NoteCode_Code) =>
  create(ReceiptSchema, { notes: [note], noteCodes: code === undefined ? [] : [{ note: 0, code }] });

test("a possibly edited row is recognised by its code, or by the note of 0.5.0", () => {
  expect(hasSameTimeNote(receipt("reworded", NoteCode_Code.SAME_TIME))).toBe(true);
  expect(hasSameTimeNote(receipt("the customer already has a signal of this type and time"))).toBe(true);
  expect(hasSameTimeNote(receipt("reworded", NoteCode_Code.NOT_LINKED))).toBe(false);
});

const skip = (value: string, skipCode = SkipCode.UNSPECIFIED) =>
  create(EventSchema, {
    what: { case: "settled", value: { outcome: { outcome: { case: "skipped", value }, skipCode } } },
  });

test("an import's skip is recognised by its code, or by the reason of 0.5.0", () => {
  expect(isImportSkip(skip("reworded", SkipCode.HISTORY_IMPORT))).toBe(true);
  expect(isImportSkip(skip("history import"))).toBe(true);
  expect(isImportSkip(skip("reworded", SkipCode.NO_RELAY))).toBe(false);
});

test("an unseen signal type comes from the problem's code, or from the message of 0.5.0", () => {
  const coded = { code: Problem_Code.UNSEEN_SIGNAL_TYPE, signalType: "a.b", message: "reworded" };
  expect(unseenSignalType(create(ProblemSchema, coded))).toBe("a.b");
  expect(unseenSignalType(create(ProblemSchema, { message: "no signal of type `a.b` has been received" }))).toBe("a.b");
  expect(unseenSignalType(create(ProblemSchema, { message: "no signal has set `a.b`" }))).toBeUndefined();
});

test("a warning's kind and subject come from its code, or from the text of 0.5.0", () => {
  const card = create(CardResultSchema, {
    warnings: [
      "some cells are blank",
      "reworded",
      "no opens or clicks were recorded; check that `email.tracking` is on",
      'the log has no activity that matches "path_finder.nudge.*"',
    ],
    warningCodes: [{ warning: "reworded", kind: "unknown_activity", name: "a.b" }],
  });
  expect(decodeWarnings(card).map(({ kind, name }) => [kind, name])).toEqual([
    ["", ""],
    ["unknown_activity", "a.b"],
    ["no_opens", ""],
    ["", "path_finder.nudge.*"],
  ]);
});
