// From an empty data directory to a first campaign, using only the console.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { button, chooseOption, fillField, field } from "../support/canvas";
import { startRelay } from "../support/relay";
import { startProductionServer } from "../support/server";
import { releaseAllUsers, User } from "../support/user";

afterEach(releaseAllUsers);

/** Small enough to be uploaded as it is. */
const photo = Buffer.from(
  "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==",
  "base64",
);
const contacts = `Email,First Name,Plan,Accepts Email Marketing
ann@example.com,Ann,pro,yes
bo@example.com,Bo,pro,yes
cy@example.com,Cy,pro,no`;

async function checkAccessibility(user: User, name: string) {
  if (process.env.PICTURES)
    await user.page.screenshot({ path: join(process.env.PICTURES, `${name}.png`), fullPage: true });
  expect(await user.accessibilityViolations()).toEqual([]);
}

async function setUpSending(user: User, port: number, publicUrl: string) {
  const { page } = user;
  await user.sees("0 of 6 done");
  await checkAccessibility(user, "checklist");
  await user.link("Connect a provider").click();
  await fillField(page, "SMTP host", "127.0.0.1");
  await chooseOption(page, "Encryption", "None");
  await fillField(page, "Port", String(port));
  await fillField(page, "User name", "acme");
  await fillField(page, "Password", "mistyped");
  await button(page, "Create a key…").click();
  await user.sees("Backups do not include the key");
  await button(page, "Create key").click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await fillField(page, "Sender", "Acme <hello@example.com>");
  await fillField(page, "Public URL", publicUrl);
  await fillField(page, "Send a test to", "kim@example.com");
  await button(page, "Send test email").click();
  await user.sees("Wrong user name or password");
  await fillField(page, "Password", "violet kettle");
  await button(page, "Send test email").click();
  await user.sees("Your provider accepted the email");
  await button(page, "Save settings").click();
  await user.sees("Settings saved");
  await checkAccessibility(user, "sending");
  await fillField(page, "SMTP host", "localhost");
  await user.sees("Enter the password again");

  await user.open("/w/default/settings/messaging");
  await chooseOption(page, "Track", "Everyone");
  await button(page, "Save changes").click();
  await user.sees("Messaging settings saved");
}

async function importContacts(user: User) {
  const { page } = user;
  await user.link("Home").click();
  await user.sees("1 of 6 done");
  await user.link("Import a list").click();
  await page
    .getByLabel("Contact list")
    .setInputFiles({ name: "contacts.csv", mimeType: "text/csv", buffer: Buffer.from(contacts) });
  await user.button("Review").click();
  await user.sees("3 new");
  await user.button("Import").click();
  await user.sees("Import finished");
  await user.link("Home").click();
  await user.sees("2 of 6 done");
}

async function writeEmail(user: User) {
  const { page } = user;
  await user.link("Templates").click();
  await user.button("New template…").click();
  await user.type("Spring");
  await page.getByLabel("Write in Markdown or HTML").check();
  await page.getByRole("dialog").locator("button[type=submit]").click();
  await fillField(page, "Subject", "Spring is here");
  await button(page, "Image").click();
  const upload = (buffer: Buffer) =>
    field(page, "Upload a picture").setInputFiles({ name: "Spring Sale.PNG", mimeType: "image/png", buffer });
  await upload(Buffer.from("Not a picture"));
  await user.sees("Expected a PNG, JPEG or GIF picture");
  await upload(photo);
  await page.getByRole("button", { name: "spring_sale.png", pressed: true }).waitFor();
  await fillField(page, "Description", "Our new range");
  await checkAccessibility(user, "pictures");
  await button(page, "Insert image").click();
  const shown = page.frameLocator("iframe[title='HTML part']").getByAltText("Our new range");
  // A PNG's header gives its width.
  await expect.poll(() => shown.evaluate((image: HTMLImageElement) => image.naturalWidth)).toBe(photo.readUInt32BE(16));
  await checkAccessibility(user, "template");
  await button(page, "Save template").click();
  await user.button("Duplicate…").waitFor();
  await user.link("Templates").click();
}

test(
  "on a new server, a user sets up sending, imports contacts and sends a first campaign",
  { tags: ["slow"] },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "sojourn-campaign-"));
    const relay = await startRelay("acme", "violet kettle");
    const server = await startProductionServer(folder, {}, "--bootstrap");
    onTestFinished(async () => {
      await server.stop();
      relay.stop();
      rmSync(folder, { recursive: true });
    });
    const user = await User.create(await sharedBrowser(), server.page);
    const { page } = user;
    await user.open("/");
    await setUpSending(user, relay.port, server.page);
    expect(relay.received.splice(0).map(({ to }) => to)).toEqual(["kim@example.com"]);
    await importContacts(user);
    await writeEmail(user);

    await user.link("Broadcasts").click();
    await user.link("Create a broadcast").click();
    await chooseOption(page, "Audience", "Everyone");
    await button(page, "Next").click();
    await chooseOption(page, "Template", "Spring");
    await button(page, "Next").click();
    await page.getByLabel("Immediately").check();
    await button(page, "Next").click();
    await user.sees("2 of 3 customers will be contacted");
    await user.button(/^Send.* 2 customers/).click();
    await user.sees("3 of 3 done");
    await expect
      .poll(() => relay.received.map(({ to }) => to).toSorted())
      .toEqual(["ann@example.com", "bo@example.com"]);
    const source = /src="([^"]*spring_sale[^"]*)"/.exec(relay.received[0]?.text ?? "")?.[1] ?? "";
    expect(source).toContain(`${server.page}/mail/i/`);
    const response = await fetch(source);
    expect(response.headers.get("content-type")).toBe("image/png");
    expect(photo.equals(Buffer.from(await response.arrayBuffer()))).toBe(true);

    // Ann opens the email, and Bo does not.
    const anns = relay.received.splice(0).find(({ to }) => to === "ann@example.com");
    await fetch(/src="([^"]*\/mail\/o\/[^"]*)"/.exec(anns?.text ?? "")?.[1] ?? "");
    await user.sees(/Opened\s*1 \(50/);
    await checkAccessibility(user, "broadcast");
    await button(page, "Resend to non-openers…").click();
    await button(page, "Next").click();
    await page.getByLabel("Immediately").check();
    await button(page, "Next").click();
    await user.sees("1 of 1 customer will be contacted");
    await checkAccessibility(user, "resend");
    await button(page, "Send to 1 customer").click();
    await user.sees("1 of 1 done");

    await user.link("bo@example.com").click();
    const emails = page.getByRole("row", { name: /Spring is here.*Broadcast.*Sent/ });
    await emails.filter({ hasText: "Spring (resend)" }).waitFor();
    expect(await emails.count()).toBe(2);
    expect(relay.received).toMatchObject([{ to: "bo@example.com", text: expect.stringContaining(source) }]);
    expect(user.errors).toEqual([]);
  },
);
