import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { AudienceRowSchema } from "../../../api/audiences/audiences";
import { ImportResultSchema, ImportStatus } from "../../../api/generated/sojourn/v1/customers_pb";
import { isPending, optsOut, requireAllChecked } from "./batches";

const contact = (status: ImportStatus) => ({
  row: create(AudienceRowSchema, { customer: {} }),
  result: create(ImportResultSchema, { status }),
});

test("a review fails rather than leave out a row that the server was too busy to check", () => {
  const decided = [contact(ImportStatus.NEW), contact(ImportStatus.REJECTED)];
  expect(requireAllChecked(decided, isPending)).toEqual(decided);
  expect(() => requireAllChecked([...decided, contact(ImportStatus.RETRY)], isPending)).toThrow("too busy");
});

test("a plain no to a topic is recorded, unless the customer has subscribed to it", () => {
  const withTopics = (topics: Record<string, string[]>) => ({
    ...contact(ImportStatus.REJECTED),
    result: create(ImportResultSchema, { topics }),
  });
  expect(optsOut(withTopics({ withoutConsent: ["news"] }))).toBe(true);
  expect(optsOut(withTopics({ unsubscribed: ["news"] }))).toBe(true);
  expect(optsOut(withTopics({ staySubscribed: ["news"] }))).toBe(false);
});
