import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { Code, ConnectError } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { describeField } from "../../format/api-error";
import { toApiError } from "./errors";

const writeTextField = (field: number, value: string, writer = new BinaryWriter()) =>
  writer.tag(field, WireType.LengthDelimited).string(value);

function connectError(code: Code, rawMessage: string, details: [type: string, value: Uint8Array][]) {
  const error = new ConnectError(rawMessage, code);
  error.details = details.map(([type, value]) => ({ type: `google.rpc.${type}`, value }));
  return error;
}

const errorInfoDetail = (reason: string) =>
  ["ErrorInfo", writeTextField(2, "sojourn", writeTextField(1, reason)).finish()] as [string, Uint8Array];

test("an error's reason selects its message, and its retry delay is decoded", () => {
  const duration = new BinaryWriter()
    .tag(1, WireType.Varint)
    .int64(2)
    .tag(2, WireType.Varint)
    .int32(500_000_000)
    .finish();
  const retry = new BinaryWriter().tag(1, WireType.LengthDelimited).bytes(duration).finish();
  const error = toApiError(
    connectError(Code.Unavailable, "shard 3 has no owner", [errorInfoDetail("not_owner"), ["RetryInfo", retry]]),
    true,
  );
  expect(error).toMatchObject({ cause: "not_owner", retryAfter: 2500, unknown: false, passing: true });
  expect(error.title).toContain("shard");
});

test("every status code has its own title, and only a call without an answer blames the connection", () => {
  const codes = Object.values(Code).filter((code) => typeof code === "number");
  const titleOf = (code: Code) => toApiError(connectError(code, "no", [errorInfoDetail("other")])).title;
  expect(new Set(codes.map(titleOf)).size).toBe(codes.length);
  expect(codes.filter((code) => titleOf(code).includes("not responding"))).toEqual([Code.Unknown]);
  expect(toApiError(new ConnectError("HTTP 502", Code.Unavailable)).title).toBe("The server is not responding");

  const taken = connectError(Code.AlreadyExists, "workspace shop already exists", [errorInfoDetail("already_exists")]);
  expect(toApiError(taken, true)).toMatchObject({
    title: "This already exists",
    detail: "Workspace shop already exists",
    unknown: false,
  });
});

test.each([
  ["content.at", "Time"],
  ["content.subject_test.subjects", "Subject test, subjects"],
  ["cards[0].title", "Cards 1, title"],
  ["content", ""],
])("the field %s is called “%s”", (field, words) => expect(describeField(field)).toBe(words));

test("an error lists its invalid fields", () => {
  const violation = writeTextField(2, "expected at most 256 bytes", writeTextField(1, "actor")).finish();
  const bad = new BinaryWriter().tag(1, WireType.LengthDelimited).bytes(violation).finish();
  const error = toApiError(connectError(Code.InvalidArgument, "actor: too long", [["BadRequest", bad]]));
  expect(error.fields).toEqual([{ field: "actor", description: "expected at most 256 bytes" }]);
  expect(error.detail).toBeUndefined();
});

test("without a response, a write has an unknown outcome but a read has failed", () => {
  for (const error of [
    new ConnectError("timed out", Code.DeadlineExceeded),
    connectError(Code.DeadlineExceeded, "outcome unknown", [errorInfoDetail("unknown_outcome")]),
    new TypeError("Failed to fetch"),
  ]) {
    expect(toApiError(error, true).unknown).toBe(true);
    expect(toApiError(error).unknown).toBe(false);
    expect(toApiError(error).title).toMatch(/^The server (is not responding|took too long to respond)$/);
  }
  expect(
    toApiError(connectError(Code.FailedPrecondition, "it has ended", [errorInfoDetail("refused")]), true),
  ).toMatchObject({
    unknown: false,
    detail: "It has ended",
  });
});
