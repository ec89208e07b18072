// Giving a journey an owner, and finding customers by the application of their stage.
import { afterEach, expect, inject, test } from "vitest";
import { blankCanvas, button, chooseOption, fillField, field, openAdvanced } from "../support/canvas";
import { apiOf } from "../support/server";
import { releaseAllUsers } from "../support/user";
import { runId } from "../support/world";

afterEach(releaseAllUsers);

const api = apiOf(inject("server"));

test("an owner set in the builder is assigned the journey's task, and records can be filtered by application", async () => {
  const workspace = `owner-${runId}`;
  const { user, page, panel, addBlock, card, publish, addStage } = await blankCanvas(workspace, { stages: true });
  await fillField(panel, "Name", "Deal");
  await fillField(panel, "Signal", "deal.created");
  await panel.getByText("More options").last().click();
  await fillField(panel, "Owner", "rita@example.org");
  await button(panel, "Email the owner on every move").click();
  expect(await field(panel, "Recipient").inputValue()).toBe("owner");
  await addStage("Lead");
  await openAdvanced(page);
  await panel.getByText("More options").click();
  await fillField(panel, "Application", "CRM");
  await card("lead").getByText("CRM").waitFor();
  await addBlock("Create task");
  await fillField(panel, "Title", "Call");
  await publish();

  const identifiers = [{ name: "id", value: "annika" }];
  await api.signals.send({ workspace, signal: { id: "1", source: "crm", type: "deal.created", identifiers } });
  await user.open(`/w/${workspace}/tasks`);
  await page.getByRole("cell", { name: "rita@example.org" }).first().waitFor();
  await user.open(`/w/${workspace}/executions#journey=deal`);
  await user.pick("Add a filter", "CRM");
  await page.waitForURL(/application=CRM/);
  await user.sees(/annika/);
  expect(user.errors).toEqual([]);
});

test("a single palette block can add every kind of CRM record action", async () => {
  const { user, panel, addBlock } = await blankCanvas(`crm-${runId}`);
  await addBlock("Update CRM record");
  await fillField(panel, "Record type", "lead");
  await chooseOption(panel, "Change", "Tag CRM record");
  await field(panel, "Tags to add").waitFor();
  expect(await field(panel, "Record type").inputValue()).toBe("lead");
  expect(user.errors).toEqual([]);
});
