import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { AudienceRowSchema } from "../../api/audiences/audiences";
import { ImportResultSchema, ImportStatus } from "../../api/generated/sojourn/v1/customers_pb";
import { isPending, requireAllChecked } from "./batches";

const contact = (status: ImportStatus) => ({
  row: create(AudienceRowSchema, { customer: {} }),
  result: create(ImportResultSchema, { status }),
});

test("a review fails rather than leave out a row that the server was too busy to check", () => {
  const decided = [contact(ImportStatus.NEW), contact(ImportStatus.REJECTED)];
  expect(requireAllChecked(decided, isPending)).toEqual(decided);
  expect(() => requireAllChecked([...decided, contact(ImportStatus.RETRY)], isPending)).toThrow("too busy");
});
