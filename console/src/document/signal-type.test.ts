import { expect, test } from "vitest";
import { schemasAt } from "./schema";
import { SIGNAL_TYPE_PATTERN } from "./signal-type";

test("the forms accept the same signal types as the schema", () =>
  expect(SIGNAL_TYPE_PATTERN.source).toBe(schemasAt(["entry", "on"])[0]?.pattern));
