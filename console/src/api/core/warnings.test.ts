import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { CardResultSchema } from "../generated/sojourn/v1/dashboards_pb";
import { warningsExcept } from "./warnings";

test("a warning is hidden by its code, and one without a code stays", () => {
  const card = create(CardResultSchema, {
    warnings: ["some cells are blank", "no opens", "unknown"],
    warningCodes: [
      { warning: "no opens", kind: "no_opens" },
      { warning: "unknown", kind: "unknown_activity", name: "a.b" },
    ],
  });
  expect(warningsExcept(card, ({ kind }) => kind === "no_opens")).toEqual(["some cells are blank", "unknown"]);
});
