// Giving an email an attachment, a copy and an invitation in the builder, and finding them in a sandbox's inbox.
import { afterEach, expect, inject, test } from "vitest";
import { blankCanvas, button, fillField, startPlainEmail } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import { apiOf } from "../support/server";
import { releaseAllUsers } from "../support/user";
import { runId } from "../support/world";

afterEach(releaseAllUsers);

const api = apiOf(inject("server"));

test("an email gets an attachment, a copy and an invitation", { tags: ["slow"] }, async () => {
  const workspace = `extras-${runId}`;
  const settings = { sandbox: true, timeZone: "UTC", attachmentHosts: { entries: ["files.test"] } };
  await api.workspaces.create({ workspace, settings });
  const { user, page, panel, addBlock, publish } = await blankCanvas(workspace);
  await fillField(panel, "Name", "Workshop");
  await fillField(panel, "Signal", "workshop.booked");
  await addBlock("Email");
  await startPlainEmail(panel, "Your workshop");
  await fillField(panel, "Message", "See you there.");

  await button(panel, "Add attachment").click();
  await fillField(panel, "File name", "Agenda.pdf");
  await fillField(panel, "Link to the file", "https://files.test/agenda");
  await panel.getByLabel("Include a calendar invitation").check();
  await fillField(panel, "Event title", "Workshop");
  await fillField(panel, "Starts", "2031-03-01T10:00Z");
  await saveScreenshot(user, "email-extras");
  await panel.getByText("More options").click();
  await panel.getByLabel(/^Transactional/).check();
  await fillField(panel, "Bcc", "office@example.org");
  await page.keyboard.press("Enter");
  await saveScreenshot(user, "email-copies");
  expect(await user.accessibilityViolations()).toEqual([]);
  await publish();

  const identifiers = [{ name: "email", value: "ada@example.org" }];
  await api.signals.send({ workspace, signal: { id: "1", source: "web", type: "workshop.booked", identifiers } });
  await user.open(`/w/${workspace}/inbox`);
  await page.getByText("Your workshop").first().click();
  await user.sees("Agenda.pdf");
  await user.sees("office@example.org");
  expect(await page.getByText("See you there.").innerText()).toBe("See you there.");
  await page.getByText("Calendar invitation").click();
  await user.sees(/DTSTART:20310301T100000Z\s+DTEND:20310301T110000Z/);
  await saveScreenshot(user, "inbox-extras");
  expect(user.errors).toEqual([]);
});
