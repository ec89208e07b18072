// Named relays in the sending settings.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { button, chooseOption, fillField, field } from "../support/canvas";
import { startRelay } from "../support/relay";
import { startProductionServer } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, send } from "../support/world";

afterEach(releaseAllUsers);

async function enterLocalAddress(form: Page | Locator, port: number) {
  await fillField(form, "SMTP host", "127.0.0.1");
  await chooseOption(form, "Encryption", "None");
  await fillField(form, "Port", String(port));
}

async function checkAccessibility(user: User, name: string) {
  if (process.env.PICTURES) await user.page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) });
  expect(await user.accessibilityViolations()).toEqual([]);
}

test("a relay for broadcasts is added, tested with its saved password and removed", { tags: ["slow"] }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "sojourn-relays-"));
  const relay = await startRelay("news", "violet kettle");
  const server = await startProductionServer(folder, {}, "--bootstrap");
  onTestFinished(async () => {
    await server.stop();
    relay.stop();
    rmSync(folder, { recursive: true });
  });
  const user = await User.create(await sharedBrowser(), server.page);
  const { page } = user;
  await user.open("/");
  await user.navigateTo("Settings");
  await user.link("Email sending").click();
  await enterLocalAddress(page, relay.port);
  await page.getByPlaceholder("Acme <hello@example.com>").fill("hello@example.com");
  await button(page, "Save settings").click();

  await button(page, "Add a relay…").click();
  const dialog = page.getByRole("dialog", { name: /relay/ });
  await fillField(dialog, "Name", "Weekly news");
  await enterLocalAddress(dialog, relay.port);
  await fillField(dialog, "User name", "news");
  await fillField(dialog, "Password", "violet kettle");
  await button(dialog, "Create a key…").click();
  await button(page, "Create key").click();
  await field(dialog, "Broadcasts").check();
  await fillField(dialog, "Extra headers", "Bcc: kim@example.com");
  await button(dialog, "Save relay").click();
  await user.sees("a relay cannot set it");
  await fillField(dialog, "Extra headers", "List-Id: <news.example.com>");
  await checkAccessibility(user, "relay-dialog");
  await button(dialog, "Save relay").click();
  await dialog.waitFor({ state: "detached" });

  const row = page.getByRole("row", { name: /weekly-news.*Broadcasts.*All.*In use/ });
  await row.scrollIntoViewIfNeeded();
  await checkAccessibility(user, "relays");
  await button(row, "Edit…").click();
  await fillField(dialog, "Send a test to", "kim@example.com");
  await button(dialog, "Send test email").click();
  await user.sees("Your provider accepted the email");
  expect(relay.received[0]?.text).toContain("List-Id: <news.example.com>");
  await button(dialog, "Cancel").click();

  await button(row, "Remove…").click();
  await button(dialog, "Remove relay").click();
  await user.sees("Keep newsletters apart from receipts");
  expect(user.errors).toEqual([]);
});

test("the wrong encryption is explained by the test, and while emails fail", { tags: ["slow"] }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "sojourn-relays-"));
  const relay = await startRelay("news", "violet kettle");
  const server = await startProductionServer(folder, {}, "--bootstrap", "--shards", "2");
  onTestFinished(async () => {
    await server.stop();
    relay.stop();
    rmSync(folder, { recursive: true });
  });
  const user = await User.create(await sharedBrowser(), server.page);
  const { page } = user;
  const advice = `port ${relay.port} does not start with TLS: set the encryption to STARTTLS`;

  await user.open("/");
  await user.navigateTo("Settings");
  await user.link("Email sending").click();
  await enterLocalAddress(page, relay.port);
  await field(page, "Encryption").selectOption("implicit");
  await page.getByPlaceholder("Acme <hello@example.com>").fill("hello@example.com");
  await fillField(page, "Send a test to", "kim@example.com");
  await button(page, "Send test email").click();
  await page.getByText(advice).scrollIntoViewIfNeeded();
  await checkAccessibility(user, "relay-test-advice");
  await button(page, "Save settings").click();
  await user.sees("Settings saved");

  const { api } = server;
  const email = `{ to: "{{ customer.email }}", subject: Hi, text: Hi }`;
  const stages = `[{ stage: sent, enter: [{ email: ${email} }], end: neutral }]`;
  await publish(api, `journey: hello\nentry: [{ on: shop.joined }]\nstages: ${stages}`, "Ada", "default");
  await send(api, [{ who: "ann@example.com", type: "shop.joined" }], "default");

  await page.getByText("The email provider is failing.").scrollIntoViewIfNeeded();
  await page.getByText(advice).first().waitFor();
  await checkAccessibility(user, "relay-failing");
  await user.open("/w/default");
  await page.getByText(advice).first().scrollIntoViewIfNeeded();
  await checkAccessibility(user, "relay-failing-home");
});
