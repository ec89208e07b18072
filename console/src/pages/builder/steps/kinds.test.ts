import { expect, test } from "vitest";
import { actionKinds } from "../../../document/actions";
import { customerChanges } from "../../../document/customer-changes";
import { isPlaceholderTitle } from "../../../document/placeholder-titles";
import * as kinds from "./kinds";

test("every title that the builder gives to a new stage is known as a placeholder", () => {
  const nouns = [
    ...Object.values(kinds).flatMap((step) => (typeof step === "function" ? [] : step.title)),
    ...Object.values(actionKinds).flatMap(({ noun, verb }) => [noun, verb]),
    ...Object.values(customerChanges).map(({ label }) => label),
  ];
  expect(nouns.filter((noun) => !isPlaceholderTitle(`${noun} 2`))).toEqual([]);
});
