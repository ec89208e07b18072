// Migrating customers in progress: while publishing, from the list of versions, and back.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send } from "../support/world";

const browser = await sharedBrowser();
const api = apiOf(inject("server"));

afterEach(releaseAllUsers);

const firstVersion = `journey: trial
entry: [{ on: trial.started }]
stages:
  - { stage: waiting, transitions: [{ to: lost, after: 14d }] }
  - { stage: lost, end: lost }
`;

const secondVersion = `journey: trial
entry: [{ on: trial.started }]
stages:
  - stage: trying
    transitions: [{ to: called, when: 'customer.email == "a@example.com"' }, { to: lost, after: 30d }]
  - { stage: called, end: called }
  - { stage: lost, end: lost }
`;

async function seedWorkspace(name: string) {
  const workspace = `${name}-${runId}`;
  await publish(api, firstVersion, "Ada", workspace);
  const steps = ["a", "b", "c"].map((who) => ({ who: `${who}@example.com`, type: "trial.started" }));
  await send(api, steps, workspace);
  const active = async () => {
    const { journey } = await api.journeys.get({ workspace, journey: "trial" });
    return [journey?.liveVersion, ...(journey?.versions ?? []).map((version) => Number(version.active))];
  };
  return { workspace, active, user: await User.create(browser, inject("console"), { width: 1400, height: 1100 }) };
}

test("publishing a new version offers to migrate customers, showing the stage mapping and plan", async () => {
  const { workspace, active, user } = await seedWorkspace("publishing");
  const text = secondVersion.replace("after: 30d }", "after: 30d }, { to: called, all: [trial.used, trial.paid] }");
  await api.journeys.putDraft({ workspace, journey: "trial", text, baseVersion: 1, actor: "Ada" });
  await user.open(`/w/${workspace}/journeys/trial/edit`);
  await user.click(user.button("Publish…"));
  await user.page.getByLabel("Migrate customers in progress to this version").check();
  await user.sees("Choose a stage for 3 customers.");
  const confirm = user.button("Publish version 2 and migrate");
  expect(await confirm.isDisabled()).toBe(true);
  await user.page.getByLabel("Waiting continues as").selectOption("trying");
  await user.sees("3 kept");
  await user.sees(/Straight away, 1 would move/);
  await user.sees(/^Version 1 did not use trial\.paid, so an earlier one counts only if/);
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(confirm);
  await user.page.waitForURL(/\/batches\/\d+/);
  await expect.poll(active, { timeout: 30_000 }).toEqual([2, 0, 2]);
  expect(user.errors).toEqual([]);
});

test("a user migrates customers and rolls back from the list of versions", async () => {
  const { workspace, active, user } = await seedWorkspace("versions");
  await publish(api, secondVersion, "Bo", workspace);
  const address = `/w/${workspace}/journeys/trial`;
  await user.open(address);
  await user.page.locator('[data-settled="true"]').waitFor();
  await user.click(user.button("Migrate to live version…"));
  await user.page.getByLabel("Waiting continues as").selectOption("trying");
  await user.page.getByLabel("Reason").fill("Longer trial");
  await user.click(user.button("Start migration"));
  await expect.poll(active, { timeout: 30_000 }).toEqual([2, 0, 2]);

  await user.open(address);
  await user.click(user.button("Roll back to version 1…"));
  await user.page.getByLabel("Trying continues as").selectOption("waiting");
  await user.sees("Nobody would move or be contacted immediately.");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.page.getByRole("dialog").getByRole("button", { name: "Roll back", exact: true }));
  await expect.poll(active, { timeout: 30_000 }).toEqual([1, 2, 0]);

  await user.open(`/w/${workspace}/customers#email=b@example.com`);
  await user.sees(/version 1 → 2, continuing in Trying by .*: Longer trial/);
  expect(user.errors).toEqual([]);
});
