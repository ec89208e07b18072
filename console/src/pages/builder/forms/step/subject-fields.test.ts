import { expect, test } from "vitest";
import { nameSubjectFields } from "./subject-fields";

test("a subject's fields are shown by name, and keep their formats when it is edited", () => {
  const [day, time] = ['{{ vars.start | date: "long" }}', '{{ vars.start | date: "%H:%M" }}'];
  const { shown, restore } = nameSubjectFields(`[name] {{ customer.name }}: ${day} at ${time}`);
  expect(shown).toBe("[name] [name 2]: [start] at [start 2]");
  expect(restore("At [start 2] on [start], [name] [new]")).toBe(`At ${time} on ${day}, [name] [new]`);
});

test("a field keeps its name after another of the same name is deleted", () => {
  const [day, time] = ['{{ vars.trigger__start | date: "long" }}', '{{ vars.trigger__start | date: "%H:%M" }}'];
  const sources = new Map<string, string>();
  expect(nameSubjectFields(`${day} at ${time}`, sources).shown).toBe("[start] at [start 2]");
  expect(nameSubjectFields(`At ${time}`, sources).shown).toBe("At [start 2]");
});
