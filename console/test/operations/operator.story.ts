// Operating the cluster: checking its health, finding problems, and making changes after a dry run.
import { afterAll, afterEach, beforeAll, describe, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { apiOf, type Sojourn, startReceiver, startSojourn } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { seedFailedActions, runId } from "../support/world";

const browser = await sharedBrowser();
let cluster: Sojourn;

beforeAll(async () => {
  cluster = await startSojourn("--nodes", "4", "--shards", "8");
});
afterEach(releaseAllUsers);
afterAll(async () => {
  await cluster.stop();
});

async function openHome(url = cluster.page, home = "/") {
  const user = await User.create(browser, url);
  await user.open(home);
  await user.page.getByRole("heading", { level: 1, name: "Home" }).waitFor();
  user.resetClickCount();
  return user;
}

describe("a cluster operator", () => {
  test("sees the cluster's health with two clicks, and compares all replicas with one more", async () => {
    const user = await openHome();
    await user.openSettings("Cluster");
    await user.sees(/4 nodes are responding/);
    await user.click(user.button("Compare replicas"));
    expect(user.clicks).toBe(3);
    await user.sees(/All replicas of \d+ shards are equal/);
    expect(await user.accessibilityViolations()).toEqual([]);
    expect(user.errors).toEqual([]);
  });

  test("drains a node after a dry run, with four clicks", async () => {
    const user = await openHome();
    await user.openSettings("Cluster");
    const row = user.page.getByRole("row").filter({ hasText: "Drain…" }).last();
    await user.click(row.getByRole("button", { name: "Drain…" }));
    await user.sees(/shards? moves?, one at a time|No replica moves/);
    await user.type("New disks");
    expect(await user.accessibilityViolations()).toEqual([]);
    await user.click(user.button(/^Drain /).last());
    expect(user.clicks).toBe(4);
    await user.sees(/: started/);
    const state = async () => (await cluster.api.cluster.getStatus({})).change?.reason;
    await expect.poll(state, { timeout: 20_000 }).toBe("New disks");
    expect(user.errors).toEqual([]);
  });

  test("is shown which node is unreachable when a node stops", async () => {
    const user = await openHome();
    const [, , third] = cluster.nodes;
    if (third === undefined) throw new Error("there is no third node");
    process.kill(third, "SIGKILL");
    await user.sees("node-3 is not responding");
    expect(user.clicks).toBe(0);
    await user.click(user.link("node-3 is not responding"));
    await user.sees(/Restart it. If it is gone for good, remove it/);
    expect(await user.accessibilityViolations()).toEqual([]);
    expect(user.errors).toEqual([]);
  });

  test("resolves the failed actions of an endpoint with three clicks", async () => {
    const own = `settle-${runId}`;
    const receiver = await startReceiver();
    await seedFailedActions(apiOf(inject("server")), receiver, ["finn", "gro"], own);
    const user = await openHome(inject("console"), `/w/${own}/`);
    await user.click(user.link(/failed actions? on endpoint scoring/));
    await user.click(user.button(/^Retry (all \d+|it)…/));
    expect(await user.accessibilityViolations()).toEqual([]);
    await user.click(user.button(/^Retry \d+ failed actions?$/));
    expect(user.clicks).toBe(3);
    await user.sees("No failed actions");
    expect(user.errors).toEqual([]);
    await receiver.stop();
  });
});
