// The workspace switcher, company details and quotas.
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, expect, inject, onTestFinished, test } from "vitest";
import { Workspaces } from "../../src/api/workspaces/workspaces";
import { sharedBrowser } from "../support/browser";
import { apiOf, binary, startProductionServer } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { runId } from "../support/world";

const browser = await sharedBrowser();
const api = apiOf(inject("server"));
const workspaces = createClient(Workspaces, createGrpcWebTransport({ baseUrl: inject("server") }));

afterEach(releaseAllUsers);

const trialJourney = `
journey: trial
entry: [{ on: trial.started }]
stages:
  - stage: trying
    transitions: [{ to: paying, on: plan.bought }]
  - { stage: paying, end: converted }
`;

const pathOf = (user: User) => new URL(user.page.url()).pathname;

test("the workspace switcher creates a workspace, stays on the same page and remembers the selection", async () => {
  const north = `north-${runId}`;
  const south = `south-${runId}`;
  await workspaces.create({ workspace: north, settings: { title: `North <b>${runId}</b>` } });
  await api.journeys.publish({ workspace: north, text: trialJourney });
  const user = await User.create(browser, inject("console"));
  await user.open("/");
  await user.click(user.button("Workspace: default"));
  await user.click(user.button("New workspace"));
  await user.page.getByLabel("Title").fill(`South ${runId}`);
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Create workspace"));
  await expect.poll(() => pathOf(user)).toBe(`/w/${south}/`);

  await user.click(user.page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Journeys" }));
  await user.click(user.button(`Workspace: South ${runId}`));
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button(`North <b>${runId}</b>`));
  await user.link("trial").first().waitFor();
  expect(pathOf(user)).toBe(`/w/${north}/journeys`);

  await user.open("/");
  await expect.poll(() => pathOf(user)).toBe(`/w/${north}/`);
  await workspaces.delete({ workspace: north });
  await user.open("/");
  await user.button("Workspace: default").waitFor();
  expect(user.errors).toEqual([]);
});

test("an administrator edits company details, then deletes and restores the workspace", async () => {
  const workspace = `company-${runId}`;
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${workspace}/settings/brand`);
  await user.page.getByLabel("Company name").fill("Acme BV");
  await user.click(user.button("Save brand"));
  await user.sees("Brand saved");
  await user.open(`/w/${workspace}/settings/company`);
  await user.page.getByLabel("Title").fill("Acme");
  await user.page.getByLabel("Time zone").selectOption("Europe/Amsterdam");
  await user.page.getByLabel("Allowed origins").fill("https://shop.example/cart");
  await user.click(user.button("Save changes"));
  await user.sees("is not an origin");
  await user.page.getByLabel("Allowed origins").fill("https://shop.example\nhttps://blog.example/");
  await user.click(user.button("Save changes"));
  await user.button("Workspace: Acme").waitFor();
  // Axe takes a checkbox that has scrolled under the header for a neighbour of the search box.
  await user.page.getByRole("heading", { level: 1 }).evaluate((heading) => heading.scrollIntoView({ block: "end" }));
  expect(await user.accessibilityViolations()).toEqual([]);
  expect((await workspaces.get({ workspace })).workspace).toMatchObject({
    timeZone: "Europe/Amsterdam",
    company: { name: "Acme BV" },
    allowedOrigins: ["https://shop.example", "https://blog.example"],
  });

  await user.click(user.button("Delete workspace…"));
  await user.page.getByLabel(`Type ${workspace} to confirm`).fill(workspace);
  await user.click(user.page.getByRole("dialog").getByRole("button", { name: "Delete workspace" }));
  await user.sees("Acme has been deleted");
  await user.click(user.button("Restore workspace"));
  await user.page.getByLabel("Allowed origins").waitFor();
  expect(user.errors).toEqual([]);
});

test("a quota warns at 80% and shows when it is reached", async () => {
  const workspace = `quota-${runId}`;
  await api.journeys.publish({ workspace, text: trialJourney });
  // It is about noon there, so the day does not end during the test.
  const offset = new Date().getUTCHours() - 12;
  await workspaces.update({ workspace, settings: { timeZone: `Etc/GMT${offset < 0 ? "" : "+"}${offset}` } });
  const convert = async (value: string) => {
    for (const type of ["trial.started", "plan.bought"]) {
      const signal = { id: randomUUID(), source: "shop", type, identifiers: [{ name: "id", value }] };
      // oxlint-disable-next-line no-await-in-loop
      await api.signals.send({ workspace, signal });
    }
  };
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${workspace}/settings/limits`);
  await user.click(user.button("Edit quotas"));
  await user.page.getByRole("textbox", { name: "Moves per day" }).fill("5");
  await user.click(user.button("Save quotas"));
  await user.sees("0 of 5");
  await Promise.all(["a", "b", "c", "d"].map(convert));
  await user.open(`/w/${workspace}/journeys`);
  await user.sees(/Moves per day: 80% of quota used/);
  await convert("e");
  await user.click(user.link("View usage"));
  await user.sees("Quota reached. Signals and timers wait");
  expect(await user.accessibilityViolations()).toEqual([]);
  await convert("f");
  await user.open(`/w/${workspace}/customers#id=f`);
  await user.sees("Delayed until the workspace’s daily quota resets or is raised. 1 signal is queued.");
  expect(user.errors).toEqual([]);
});

test("a user lands in a workspace that they have access to, and sees no others", async () => {
  const data = mkdtempSync(join(tmpdir(), "sojourn-workspaces-"));
  const sojourn = await startProductionServer(data, { SOJOURN_ACCESS__ENABLED: "true" }, "--bootstrap");
  onTestFinished(async () => {
    await sojourn.stop();
    rmSync(data, { recursive: true });
  });
  const cli = (command: string) =>
    execFileSync(binary(), ["--server", `unix:${data}/admin.sock`, "--deadline", "30s", ...command.split(" ")], {
      encoding: "utf8",
      stdio: "pipe",
    });
  cli("workspace create north");
  cli("workspace create south");
  const link = cli("user invite zoe@example.com --profile standard --workspace south").trim();

  const user = await User.create(browser, sojourn.page, { name: "" });
  await user.open(link.slice(link.indexOf("/login")));
  await user.page.getByLabel("Name", { exact: true }).fill("Zoe");
  await user.page.getByLabel("Password", { exact: true }).fill("walrus tandem copper fjord");
  await user.page.getByLabel("Confirm password").fill("walrus tandem copper fjord");
  await user.click(user.button("Create account"));
  await user.button("Workspace: south").waitFor();
  await user.open("/");
  await user.click(user.button("Workspace: south"));
  expect(pathOf(user)).toBe("/w/south/");
  const choices = user.page.getByRole("list", { name: "Workspaces" }).getByRole("button");
  await expect.poll(() => choices.allInnerTexts()).toEqual(["south"]);
  expect(await user.button("New workspace").count()).toBe(0);

  await user.open("/w/south/settings/company");
  expect(await user.page.getByLabel("Allowed origins").isDisabled()).toBe(true);
  await user.open("/w/south/settings/brand");
  expect(await user.page.getByLabel("Company name").isDisabled()).toBe(true);
  await user.open("/w/north/journeys");
  await user.sees("Workspace north doesn’t exist, or you don’t have access to it");
  await user.page.context().clearCookies();
});
