// Triggers for tasks, dates and everyone else, built with the forms alone.
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, expect, inject, test } from "vitest";
import { Workspaces } from "../../src/api/generated/sojourn/v1/workspaces_pb";
import { parsePlainValue } from "../../src/document";
import { blankCanvas, button, chooseOption, fillField } from "../support/canvas";
import { apiOf } from "../support/server";
import { releaseAllUsers } from "../support/user";
import { runId, send } from "../support/world";

const api = apiOf(inject("server"));
const workspaces = createClient(Workspaces, createGrpcWebTransport({ baseUrl: inject("server") }));

afterEach(releaseAllUsers);

const draftOf = (workspace: string, journey: string) =>
  expect.poll(async () => parsePlainValue((await api.journeys.getDraft({ workspace, journey })).draft?.text ?? ""));

test("a duplicated stage waits for its own task, and a date is picked in the workspace's time zone", async () => {
  const workspace = `tasks-${runId}`;
  await workspaces.create({ workspace, settings: { timeZone: "Europe/Berlin" } });
  const { user, panel, card, addBlock, select, addStage, addTransition } = await blankCanvas(workspace, {
    stages: true,
  });
  await addStage("Review");
  await addBlock("Create task");
  await fillField(panel, "Outcomes", "Approved");
  await fillField(panel, "Outcomes", "Declined");
  await addTransition("Task completed as…");
  await card("review").getByText("Task completed as Approved").waitFor();
  await chooseOption(panel, "Completed as", "Declined");
  await chooseOption(panel, "Next stage", "New end stage: lost");
  await select("review");
  await button(panel, "Duplicate stage").click();
  await card("review_copy").getByText("Task completed as Declined").waitFor();
  await addTransition("Wait until date");
  await user.sees("In the journey’s time zone, Europe/Berlin.");
  await fillField(panel, "Date and time", "2040-12-24T09:00");
  await chooseOption(panel, "If the date has already passed", "Skip this transition");
  await card("review_copy").getByText("On 24 Dec 2040 at 09:00").waitFor();

  const waitingFor = (name: string, ...more: object[]) => ({
    enter: [{ task: { await: name } }],
    transitions: [{ to: "lost", when: `action.${name}.result == "Declined"` }, ...more],
  });
  await draftOf(workspace, "new_journey").toMatchObject({
    zone: "Europe/Berlin",
    stages: [waitingFor("task"), waitingFor("task_2", { at: "2040-12-24T09:00", if_past: "skip" }), { end: "lost" }],
  });
  expect(user.errors).toEqual([]);
});

test("a test run starts at the current time, explains a refused entry, and takes Otherwise if a value is missing", async () => {
  const workspace = `otherwise-${runId}`;
  const { user, page, panel, card, tests, addStage, addTransition } = await blankCanvas(workspace, { stages: true });
  await fillField(panel, "Signal", "joined");
  await panel.getByText("More options").first().click();
  await fillField(panel, "First day", "2040-01-01");
  await addStage();
  await addTransition("Condition is met");
  await fillField(panel, "Field", "language");
  await fillField(panel, "Value", "de");
  await chooseOption(panel, "Next stage", "New end stage: converted");
  await addTransition("Otherwise");
  await chooseOption(panel, "Next stage", "New end stage: lost");

  await button(page, "Test").click();
  const start = tests.getByLabel(/^Starts/);
  const today = new Date().toLocaleDateString("sv-SE", { timeZone: "Europe/Amsterdam" });
  expect(Math.abs(Date.parse((await start.inputValue()).slice(0, 10)) - Date.parse(today))).toBeLessThanOrEqual(
    86_400_000,
  );
  await button(tests, "Send joined").click();
  await tests.getByText(/^ ?Entry refused: .*2040/).waitFor();
  await start.fill("2040-06-01T09:00");
  await card("lost").getByText("Test ended here").waitFor();
  expect(await card("new_stage").locator("[data-taken]").textContent()).toContain("Otherwise");
  expect(await user.accessibilityViolations()).toEqual([]);
  expect(user.errors).toEqual([]);
});

test("a task replaced by a newer one is flagged, and completing it does not advance the customer", async () => {
  const workspace = `old-task-${runId}`;
  const text = `journey: loan
entry: [{ on: applied }]
stages:
  - { stage: one, enter: [{ task: { to: desk, title: First, await: true } }], transitions: [{ to: two, on: next }] }
  - stage: two
    enter: [{ task: { to: desk, title: Second, await: true } }]
    transitions: [{ to: done, when: action.task.status == "done" }]
  - { stage: done, end: converted }
`;
  await api.journeys.publish({ workspace, text, actor: "Ada" });
  for (const type of ["applied", "next"]) await send(api, [{ who: "ann@example.com", type }], workspace);
  const { user, page } = await blankCanvas(workspace);
  await user.open(`/w/${workspace}/tasks`);
  const outdated = page.getByRole("row").filter({ hasText: "Outdated" });
  await outdated.getByText("First").waitFor();
  expect(await outdated.count()).toBe(1);
  await button(outdated, "Complete…").click();
  await user.sees(/Completing it does not move the customer/);
  expect(user.errors).toEqual([]);
});
