// A workspace that tracks only the readers who agreed.
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { Audiences, BroadcastState } from "../../src/api/audiences/audiences";
import { sharedBrowser } from "../support/browser";
import { addCondition, chooseOption, fillField } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import { startSojournWithPublicUrl } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, send, waiveConsent } from "../support/world";

afterEach(releaseAllUsers);

const workspace = "default";
const options = { tags: ["slow"], timeout: 240_000 };
const list = "Email,Pixel\nann@example.com,yes\nbo@example.com,no\ncy@example.com,\ndi@example.com,\n";

test("rates and “Did not open” count only the readers who agreed to tracking", options, async () => {
  const { api, ...server } = await startSojournWithPublicUrl("--shards", "1");
  onTestFinished(server.stop);
  const audiences = createClient(Audiences, createGrpcWebTransport({ baseUrl: server.url }));
  const user = await User.create(await sharedBrowser(), server.page, { width: 1440, height: 900 });
  const { page } = user;

  await waiveConsent(api, workspace);
  await user.open(`/w/${workspace}/settings/messaging`);
  await chooseOption(page, "Track", "Only readers who agreed");
  await user.button("Save changes").click();
  await user.sees("Messaging settings saved");
  await saveScreenshot(user, "tracking-setting");

  await user.open(`/w/${workspace}/customers/import`);
  const file = { name: "list.csv", mimeType: "text/csv", buffer: Buffer.from(list) };
  await page.getByLabel("Contact list").setInputFiles(file);
  await page.getByLabel("Import Pixel as").selectOption({ label: "Tracking consent" });
  await saveScreenshot(user, "tracking-import");
  await user.button("Review").click();
  await user.sees("4 new, 0 changed");
  await user.button("Import").click();
  await expect.poll(async () => (await api.customers.list({ workspace })).customers).toHaveLength(4);

  await user.open(`/w/${workspace}/customers#email=cy@example.com`);
  await user.sees("Opens and clicks are not tracked, because they have not agreed.");
  await user.pick("Change consent", "Allow tracking…");
  await user.button("Record agreement").click();
  await user.sees("Opens and clicks are tracked, because they agreed.");
  await saveScreenshot(user, "tracking-customer");

  const actor = "Ada";
  await api.templates.put({ workspace, actor, name: "news", text: "Subject: News\n\nHello.\n" });
  const content = { everyone: true, template: "news" };
  await audiences.sendBroadcast({ workspace, name: "may", content, atMost: 4n, actor });
  await expect
    .poll(async () => (await audiences.getBroadcast({ workspace, name: "may" })).state, { timeout: 60_000 })
    .toBe(BroadcastState.SENT);
  const { messages } = await api.templates.listInbox({ workspace });
  const id = messages.find(({ customer }) => customer?.value === "ann@example.com")?.id;
  const html = (await api.templates.getInboxMessage({ workspace, id })).message?.email?.html ?? "";
  const image = await fetch(/http[^"]+\/mail\/o\/[^"]+/.exec(html)?.[0] ?? "");
  expect(image.status).toBe(200);

  await user.open(`/w/${workspace}/broadcasts/may`);
  await user.sees(/Opened\s*1\s*\(50(\.0)?%\)/);
  await user.sees("Open and click rates leave out 2 sent without tracking.");
  await saveScreenshot(user, "tracking-broadcast");

  // Home shows its counts once a journey has started.
  const journey = "journey: logins\nentry: [{ on: app.login }]\nstages: [{ stage: seen, end: seen }]\n";
  await publish(api, journey, actor, workspace);
  await send(api, [{ who: "di@example.com", type: "app.login" }], workspace);
  await user.open(`/w/${workspace}`);
  await user.sees(/Opened\s*1\s*50(\.0)?%/);
  await user.sees("Open and click rates leave out 2 sent without tracking.");

  await user.link("Audiences").click();
  await user.link("New audience").click();
  await fillField(page, "Name", "Not opened");
  await addCondition(page, "Did not open an email");
  await user.sees("1 of 4 customers");
  await saveScreenshot(user, "tracking-audience");
  expect(user.errors).toEqual([]);
});
