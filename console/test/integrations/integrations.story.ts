// Connecting an application, and using it in the builder.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { blankCanvas, button, chooseOption, fillField, field } from "../support/canvas";
import { apiOf, startReceiver } from "../support/server";
import { suggestedValues } from "../support/picker";
import { releaseAllUsers, User } from "../support/user";
import { runId } from "../support/world";

afterEach(releaseAllUsers);

const api = apiOf(inject("server"));

async function openIntegrations(workspace: string) {
  const user = await User.create(await sharedBrowser(), inject("console"));
  await user.open(`/w/${workspace}/`);
  await user.openSettings("Connections");
  return { user, page: user.page, dialog: user.page.getByRole("dialog") };
}

test("an application is connected from a preset, and the builder offers its signals and operations", async () => {
  const workspace = `connect-${runId}`;
  const receiver = await startReceiver();
  const { user, page, dialog } = await openIntegrations(workspace);
  await user.click(user.button(/^Connect Twilio SMS/));
  await user.sees(/Required: Account SID, From(?:,| and) Password/);
  await fillField(dialog, "Account SID", "AC1");
  await fillField(dialog, "From", "+15550100000");
  await chooseOption(dialog, "Source of Password", "File on the server");
  await fillField(dialog, "Password", "twilio-token");
  await fillField(dialog, "Webhook secret", "the-auth-token");
  await dialog.getByText("Advanced").click();
  await fillField(dialog, "Base URL", receiver.url);
  await fillField(dialog, "Signals per second, per node", "250");
  expect(await user.accessibilityViolations()).toEqual([]);
  await button(dialog, "Connect").click();
  await user.sees(/\/hooks\/\w/);
  await user.sees(/Cannot read the credential password/);
  await user.sees("send_sms");
  await button(page, "Edit…").click();
  await dialog.getByText("Advanced").click();
  expect(await field(dialog, "Signals per second, per node").inputValue()).toBe("250");
  await button(dialog, "Cancel").click();
  await dialog.waitFor({ state: "hidden" });
  expect(await user.accessibilityViolations()).toEqual([]);
  const { endpoints } = await api.journeys.listEndpoints({ workspace });
  expect(endpoints).toMatchObject([{ name: "twilio", url: receiver.url, credentials: [{ file: "twilio-token" }] }]);

  // Editing the endpoint keeps its definition and credentials.
  await user.click(user.link("Limits and failed actions"));
  await page.getByRole("table", { name: "Endpoints" }).getByRole("button", { name: "Edit…" }).click();
  await button(dialog, "Save endpoint").click();
  await user.sees(/Saved, but cannot read the credential/);
  const [saved] = (await api.journeys.listEndpoints({ workspace })).endpoints;
  expect([saved?.definition, saved?.credentials]).toEqual([endpoints[0]?.definition, endpoints[0]?.credentials]);

  // A trial server has a key of its own, so the other secret was stored.
  await user.click(user.link(/^Secrets$/));
  await page.getByRole("row", { name: /twilio_webhook_secret.*hook twilio/ }).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);

  const builder = await blankCanvas(workspace, { stages: true });
  await expect.poll(() => suggestedValues(field(builder.panel, "Signal"))).toContain("twilio.message.received");
  await fillField(builder.panel, "Name", "Reply");
  await fillField(builder.panel, "Signal", "twilio.message.received");
  await builder.addStage("Replied");
  await chooseOption(builder.panel, "Add to actions on entry", "Twilio: Send a text message to the customer");
  await fillField(builder.panel, "To", "{{ customer.phone }}");
  await builder.user.sees(/needs the input text/);
  await fillField(builder.panel, "Text", "Thank you");
  await builder.addBlock("Send SMS");
  await fillField(builder.panel, "Text", "It’s on its way, {{ customer.name }}");
  await builder.user.sees(/21 characters, 1 segment with sample values\. Special characters \(’\)/);
  await builder.publish();
  const { values } = await api.journeys.get({ workspace, journey: "reply", values: true });
  expect(values).toContain('"to":"twilio","operation":"send_sms","body":{"to":"{{ customer.phone }}","text":"It’s on');
  expect(values).toContain(
    '"to":"twilio","operation":"send_sms","body":{"to":"{{ customer.phone }}","text":"Thank you"}',
  );
  expect([...user.errors, ...builder.user.errors]).toEqual([]);
  await receiver.stop();
});

test("a custom preset is uploaded and removed", async () => {
  const workspace = `custom-${runId}`;
  const receiver = await startReceiver();
  const { user, dialog } = await openIntegrations(workspace);
  const files = {
    "preset.yaml": `title: Acme ERP\nurl: ${receiver.url}\nsettings: [{ name: tenant }]`,
    "endpoint.yaml": `operations: { ship: { description: Ship the order, path: "/\${tenant}/ship" } }`,
  };
  await user.click(user.button("Add your own preset…"));
  await fillField(dialog, "Name", "erp");
  await field(dialog, "Preset files").setInputFiles(
    Object.entries(files).map(([name, text]) => ({ name, mimeType: "text/yaml", buffer: Buffer.from(text) })),
  );
  await button(dialog, "Connect").click();
  await user.sees(/tenant.* is missing/);
  await fillField(dialog, "Settings", "tenant=acme");
  expect(await user.accessibilityViolations()).toEqual([]);
  await button(dialog, "Connect").click();
  await user.sees("Ship the order");
  expect((await api.journeys.listEndpoints({ workspace })).operations).toMatchObject([{ path: "/acme/ship" }]);

  await user.click(user.button("Remove…"));
  await button(dialog, "Remove integration").click();
  await user.sees("Integration erp removed");
  expect((await api.journeys.listEndpoints({ workspace })).endpoints).toEqual([]);
  await receiver.stop();
});
