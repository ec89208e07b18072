// What the console says about the overdue messages of a restored cluster.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { binary, startProductionServer } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, send } from "../support/world";

const browser = await sharedBrowser();

afterEach(releaseAllUsers);

const WAIT_SECONDS = 10;
const cart = `
journey: cart
entry: [{ on: cart.filled }]
stages:
  - { stage: waiting, transitions: [{ to: reminded, after: ${WAIT_SECONDS}s }] }
  - { stage: reminded, enter: [{ email: { to: "{{ customer.email }}", subject: Reminder, text: Hello } }], end: done }
`;

const run = (...args: string[]) => execFileSync(binary(), args, { encoding: "utf8", stdio: "pipe" });

test("a restored cluster holds an overdue reminder until someone releases it", { tags: ["slow"] }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "sojourn-story-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const backups = join(folder, "backups");
  const socketOf = (name: string) => `--server=unix:${join(folder, name, "admin.sock")}`;

  const lost = await startProductionServer(join(folder, "lost"), {}, "--bootstrap", "--shards", "1");
  await publish(lost.api, cart, "Ada");
  await send(lost.api, [{ who: "ann@example.com", type: "cart.filled" }]);
  const overdue = setTimeout(WAIT_SECONDS * 1_000);
  run("backup", "now", "--to", backups, socketOf("lost"));
  await lost.stop();

  run("restore", backups, "--data", join(folder, "restored"));
  const restored = await startProductionServer(join(folder, "restored"), {});
  onTestFinished(() => restored.stop());
  await overdue;
  run("cluster", "begin-restored", socketOf("restored"));
  const showAnn = () =>
    run("execution", "show", "--journey=cart", "--customer=email=ann@example.com", "--json", socketOf("restored"));

  const user = await User.create(browser, restored.page);
  await user.open("/");
  const banner = user.page.getByRole("region", { name: "Overdue messages" });
  await banner.waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  expect(JSON.parse(showAnn())).toMatchObject({ stage: "waiting" });

  await user.click(user.button("Release messages…"));
  await user.click(user.button("Release now"));
  await banner.waitFor({ state: "detached" });
  await expect.poll((): unknown => JSON.parse(showAnn())).toMatchObject({ stage: "reminded" });
});
