// What Home and Cluster say about the email provider and an unfinished upgrade.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Locator } from "playwright-core";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { consoleDirectory, startProductionServer } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, send } from "../support/world";

const browser = await sharedBrowser();

afterEach(releaseAllUsers);

const welcome = `
journey: hello
title: Welcome series
entry: [{ on: web.signup }]
stages:
  - { stage: greeted, enter: [{ email: { to: "{{ customer.email }}", subject: Hello, text: Hello } }], transitions: [{ to: done, after: 9d }] }
  - { stage: done, end: done }
`;

/** A production server, on a new data folder or on one that an earlier release wrote, and a user on its Home page. */
async function startServerAndOpenHome({ env = {}, archive }: { env?: Record<string, string>; archive?: string } = {}) {
  const folder = mkdtempSync(join(tmpdir(), "sojourn-story-"));
  if (archive) execFileSync("tar", ["xzf", archive, "-C", folder]);
  const sojourn = await startProductionServer(folder, env, ...(archive ? [] : ["--bootstrap"]));
  onTestFinished(async () => {
    await sojourn.stop();
    rmSync(folder, { recursive: true });
  });
  const user = await User.create(browser, sojourn.page);
  await user.open("/");
  return { api: sojourn.api, user, attention: user.page.getByRole("region", { name: "Needs attention" }) };
}

/** These servers have no backups, which is all that is wrong with them at first. */
const seesOnlyTheMissingBackup = (attention: Locator) =>
  expect
    .poll(() => attention.getByRole("link").allTextContents(), { timeout: 30_000 })
    .toEqual([expect.stringMatching(/^There is no backup/)]);

/** An SMTP server that refuses the sender until `works` is set. */
async function startRelay() {
  const relay = { url: "", works: false };
  const server = createServer((socket) => {
    let inBody = false;
    const reply = (line: string) => {
      if (inBody) {
        inBody = line !== ".";
        return inBody ? undefined : "250 2.0.0 queued";
      }
      if (line.startsWith("MAIL") && !relay.works) return "451 4.7.0 account under review";
      inBody = line === "DATA";
      return inBody ? "354 go ahead" : "250 ok";
    };
    socket.on("error", () => socket.destroy()).write("220 ready\r\n");
    createInterface(socket)
      .on("error", () => socket.destroy())
      .on("line", (line) => {
        const answer = reply(line);
        if (answer) socket.write(`${answer}\r\n`);
      });
  });
  await new Promise<void>((done) => {
    server.listen(0, "127.0.0.1", done);
  });
  onTestFinished(() => void server.close());
  relay.url = `smtp://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return relay;
}

test("a user pauses sending from the top bar, then discards queued messages and resumes from the banner", async () => {
  const { api, user } = await startServerAndOpenHome();
  await publish(api, welcome, "Ada");
  await user.click(user.button("Pause sending"));
  await user.page.getByLabel("Reason").fill("Wrong <b>link</b>");
  await user.click(user.button("Pause now"));
  const banner = user.page.getByRole("region", { name: "Workspace pause" });
  await banner.getByText("Wrong <b>link</b>").waitFor();

  await send(api, [{ who: "ann@example.com", type: "web.signup" }]);
  await user.open("/w/default/journeys");
  await banner.getByText("Waiting: 1 message.").waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Discard messages…"));
  await user.sees("Total: 1 message.");
  await user.click(user.button("Discard permanently"));
  await banner.getByText("Waiting: 0 messages. Discarded: 1 message.").waitFor();
  await user.click(user.button("Resume sending…"));
  await user.click(user.button("Resume now"));
  await banner.waitFor({ state: "detached" });
});

test("without an email provider, Home names the journeys whose email is skipped", { tags: ["slow"] }, async () => {
  const { api, user, attention } = await startServerAndOpenHome();
  await user.sees("Not configured");
  await seesOnlyTheMissingBackup(attention);
  await publish(api, welcome, "Ada");
  await attention.getByText("No email provider is configured. This affects Welcome series.").waitFor();
  expect(await user.link("Test emails").count()).toBe(0);
  expect(await user.accessibilityViolations()).toEqual([]);
});

test(
  "a failing email provider is flagged as needing attention until it accepts mail again",
  { tags: ["slow"] },
  async () => {
    const relay = await startRelay();
    const { api, user, attention } = await startServerAndOpenHome({
      env: { SOJOURN_EMAIL__RELAY: relay.url, SOJOURN_EMAIL__FROM: "shop@example.com" },
    });
    await user.sees("Nothing sent yet");
    await publish(api, welcome, "Ada");
    await send(api, [{ who: "ann@example.com", type: "web.signup" }]);
    await attention.getByRole("link", { name: "The email provider (SMTP) is failing" }).waitFor();
    expect(await attention.getByText("account under review").count()).toBe(1);
    expect(await user.accessibilityViolations()).toEqual([]);
    relay.works = true;
    await user.page.getByText("1 sent and 0 bounced").waitFor({ timeout: 90_000 });
    await seesOnlyTheMissingBackup(attention);
  },
);

test("the Cluster page says up to when the data is protected, and that its backups share its disk", async () => {
  const backups = mkdtempSync(join(tmpdir(), "sojourn-story-"));
  onTestFinished(() => rmSync(backups, { recursive: true }));
  const { user, attention } = await startServerAndOpenHome({ env: { SOJOURN_BACKUP__TO: backups } });

  await user.click(attention.getByRole("link", { name: /are on the same disk as the data/ }));
  const panel = user.page.getByRole("region", { name: "Backups" });
  await panel.getByText(/^Protected up to .*, unless the disk fails$/).waitFor();
  await panel.getByText(`in ${backups}.`).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
});

test("an unfinished upgrade is shown, and finished from the Cluster page", async () => {
  const { api, user } = await startServerAndOpenHome({
    archive: join(consoleDirectory, "../chaos-tests/fixtures/0.1.0+7/data.tar.gz"),
  });
  await user.click(user.link("The upgrade is not finished"));
  await user.sees(/^feature level 12/);
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Finish upgrade…"));
  await user.sees("you can no longer roll back");
  await user.click(user.button("Raise to feature level 13"));
  await user.page.getByRole("region", { name: "Upgrade not finished" }).waitFor({ state: "detached" });
  expect((await api.cluster.getStatus({})).featureLevel).toBe(13);
});

test("a workspace records every signal only once that is set, and a paused journey queues customers waiting to enter", async () => {
  const { api, user } = await startServerAndOpenHome();
  const isRecording = async () => (await api.workspaces.get({ workspace: "default" })).workspace?.recordEverything;
  await user.sees("Get started");
  expect(await user.page.getByLabel("Record every signal").count()).toBe(0);
  expect(await isRecording()).toBe(false);
  await user.open("/w/default/settings/company");
  await user.page.getByLabel("Record every signal").check();
  await user.click(user.button("Save changes"));
  await expect.poll(isRecording).toBe(true);

  await publish(api, welcome, "Ada");
  await user.open("/w/default/journeys/hello");
  await user.click(user.button("Pause or deactivate…"));
  await user.page.getByRole("radio", { name: /^Paused/ }).check();
  await user.click(user.button("Pause journey"));
  await user.sees(/0 customers waiting to enter/);
  await send(api, [{ who: "ann@example.com", type: "web.signup" }]);
  await user.sees(/1 customer waiting to enter/);

  await user.click(user.button("Activate…"));
  await user.page.getByRole("radio", { name: /^Live/ }).check();
  await user.page.getByLabel("Discard the entries of 1 customer").check();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Activate journey"));
  await user.button("Pause or deactivate…").waitFor();
});
