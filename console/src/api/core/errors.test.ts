import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { Code, ConnectError } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { toApiError } from "./errors";

const text = (field: number, value: string, writer = new BinaryWriter()) =>
  writer.tag(field, WireType.LengthDelimited).string(value);

function failed(code: Code, rawMessage: string, details: [type: string, value: Uint8Array][]) {
  const error = new ConnectError(rawMessage, code);
  error.details = details.map(([type, value]) => ({ type: `google.rpc.${type}`, value }));
  return error;
}

const info = (reason: string) => ["ErrorInfo", text(2, "sojourn", text(1, reason)).finish()] as [string, Uint8Array];

test("the cause makes the sentence, and the delay is read", () => {
  const duration = new BinaryWriter()
    .tag(1, WireType.Varint)
    .int64(2)
    .tag(2, WireType.Varint)
    .int32(500_000_000)
    .finish();
  const retry = new BinaryWriter().tag(1, WireType.LengthDelimited).bytes(duration).finish();
  const error = toApiError(
    failed(Code.Unavailable, "shard 3 has no owner", [info("not_owner"), ["RetryInfo", retry]]),
    true,
  );
  expect(error).toMatchObject({ cause: "not_owner", retryAfter: 2500, unknown: false, passing: true });
  expect(error.title).toContain("shard");
});

test("fields that are wrong are named", () => {
  const violation = text(2, "expected at most 256 bytes", text(1, "actor")).finish();
  const bad = new BinaryWriter().tag(1, WireType.LengthDelimited).bytes(violation).finish();
  const error = toApiError(failed(Code.InvalidArgument, "actor: too long", [["BadRequest", bad]]));
  expect(error.fields).toEqual([{ field: "actor", description: "expected at most 256 bytes" }]);
  expect(error.detail).toBeUndefined();
});

test("without an answer a change may have been done, a read has just failed", () => {
  for (const error of [
    new ConnectError("timed out", Code.DeadlineExceeded),
    failed(Code.DeadlineExceeded, "outcome unknown", [info("unknown_outcome")]),
    new TypeError("Failed to fetch"),
  ]) {
    expect(toApiError(error, true).unknown).toBe(true);
    expect(toApiError(error).unknown).toBe(false);
    expect(toApiError(error).title).toBe("The server is not responding");
  }
  expect(toApiError(failed(Code.FailedPrecondition, "it has ended", [info("refused")]), true)).toMatchObject({
    unknown: false,
    detail: "It has ended",
  });
});
