import { expect, test } from "vitest";
import { nameSubjectFields } from "./subject-fields";

test("a subject's fields are shown by name, and keep their formats when it is edited", () => {
  const [day, time] = ['{{ vars.start | date: "long" }}', '{{ vars.start | date: "%H:%M" }}'];
  const { shown, restore } = nameSubjectFields(`[name] {{ customer.name }}: ${day} at ${time}`);
  expect(shown).toBe("[name] [name 2]: [start] at [start 2]");
  expect(restore("At [start 2] on [start], [name] [new]")).toBe(`At ${time} on ${day}, [name] [new]`);
});
