// A cluster that requires a login: the first administrator, invitations, sessions, and a login provider.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { sharedBrowser } from "../support/browser";
import { oneTimeCode } from "./one-time-code";
import { binary, consoleDirectory, type Sojourn, startProductionServer } from "../support/server";
import { releaseAllUsers, User } from "../support/user";

const browser = await sharedBrowser();
const folder = mkdtempSync(join(tmpdir(), "sojourn-login-"));
const password = "walrus tandem copper fjord";
const welcome = `journey: welcome
entry: [{ on: signed_up }]
stages:
  - stage: calling
    enter:
      - task: { to: sales, title: Call the customer, due: 2d }
    transitions:
      - { to: bought, on: ordered }
  - { stage: bought, end: converted }
`;
let sojourn: Sojourn;

/** Runs a command as whoever last logged in on the command line. */
const cli = (command: string, input = "", server = sojourn.url) =>
  execFileSync(binary(), ["--server", server, "--deadline", "30s", ...command.split(" ")], {
    input,
    encoding: "utf8",
    stdio: "pipe",
    env: { ...process.env, XDG_CONFIG_HOME: folder },
  });

const runCliOverAdminSocket = (command: string) => cli(command, "", `unix:${join(folder, "data/admin.sock")}`);

const field = (user: User, label: string) => user.page.getByLabel(label, { exact: true });
const dialogButton = (user: User, name: string) =>
  user.page.getByRole("dialog").getByRole("button", { name, exact: true });

/** Checks accessibility, and saves a screenshot if PICTURES names a folder. */
async function checkAccessibility(user: User, name: string) {
  if (process.env.PICTURES) await user.page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) });
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.page.emulateMedia({ colorScheme: "light" });
}

async function visit(address: string) {
  const user = await User.create(browser, sojourn.page, { name: "" });
  await user.page.context().clearCookies();
  await user.open(address);
  return user;
}

async function choosePassword(user: User) {
  await field(user, "Password").fill(password);
  await field(user, "Confirm password").fill(password);
  await user.button("Create account").click();
  await user.button(/^Account/).waitFor();
}

async function logIn(user: User, email: string, given = password) {
  await field(user, "Email").fill(email);
  await field(user, "Password").fill(given);
  await user.button("Log in").click();
}

beforeAll(async () => {
  const data = join(folder, "data");
  sojourn = await startProductionServer(
    data,
    { SOJOURN_ACCESS__ENABLED: "true", SOJOURN_SECRETS__KEY_ENV: "KEYS", KEYS: "5a".repeat(32) },
    "--bootstrap",
  );
  const code = join(data, "first-administrator");
  await vi.waitUntil(() => existsSync(code), 30_000);
  const kim = await visit("/login/invitation");
  await field(kim, "Invitation code").fill(readFileSync(code, "utf8"));
  await kim.button("Continue").click();
  await field(kim, "Email").fill("kim@example.com");
  await field(kim, "Name").fill("Kim");
  await choosePassword(kim);

  await kim.open("/login/cli");
  await kim.button("Show code").click();
  cli("login --browser", await kim.page.getByText(/^sji_/).innerText());
  await checkAccessibility(kim, "terminal");
  await kim.releaseTab();
});
afterEach(releaseAllUsers);
afterAll(async () => {
  await sojourn.stop();
  rmSync(folder, { recursive: true });
});

test("an administrator invites a colleague, who accepts, logs out and logs in again", async () => {
  const kim = await visit("/w/default/settings/people");
  await logIn(kim, "kim@example.com", "not the password");
  await kim.sees("The email address or password is incorrect.");
  await checkAccessibility(kim, "login");
  await logIn(kim, "kim@example.com");
  await kim.button("Invite…").click();
  await field(kim, "Email").fill("ada@example.com");
  await checkAccessibility(kim, "invite");
  await dialogButton(kim, "Invite").click();
  const link = await kim.page.getByText(/\/login\/invitation#/).innerText();
  await checkAccessibility(kim, "link");
  await dialogButton(kim, "Done").click();

  const ada = await visit(link.slice(link.indexOf("/login")));
  await ada.sees("You are invited to default (Standard).");
  await field(ada, "Name").fill("Ada");
  await checkAccessibility(ada, "invitation");
  await choosePassword(ada);
  expect(await ada.page.evaluate(() => document.cookie)).toBe("");
  await ada.button("Account: Ada").click();
  await checkAccessibility(ada, "menu");
  await ada.link("Password and sessions").click();
  await ada.sees("This session");
  expect(await ada.link("Access").count()).toBe(0);
  await checkAccessibility(ada, "security");
  await field(ada, "Current password").fill(password);
  await field(ada, "New password").fill("pickle orbit lantern moss");
  await field(ada, "Confirm new password").fill("pickle orbit lantern moss");
  await ada.button("Change password").click();
  await ada.sees("Password changed.");
  await ada.button("Account: Ada").click();
  await ada.button("Log out").click();
  await ada.page.waitForURL(/\/login$/);
  await ada.open("/w/default/journeys");
  await logIn(ada, "ada@example.com", "pickle orbit lantern moss");
  await ada.page.getByRole("heading", { name: "Journeys", level: 1 }).waitFor();

  const row = kim.page.getByRole("row", { name: /ada@example.com/ });
  await row.getByRole("button", { name: "Reset password…" }).waitFor();
  await checkAccessibility(kim, "people");
  await row.getByRole("button", { name: "Edit…" }).click();
  await field(kim, "Profile").selectOption("Developer");
  await dialogButton(kim, "Save profile").click();
  await row.getByText("Developer").waitFor();
  await row.getByRole("button", { name: "Reset password…" }).click();
  await dialogButton(kim, "Reset password").click();
  const reset = await kim.page.getByText(/\/login\/invitation#/).innerText();
  await dialogButton(kim, "Done").click();
  await ada.sees("Your session has ended.");
  await ada.open(reset.slice(reset.indexOf("/login")));
  await ada.sees("Choose a new password");
  await row.getByRole("button", { name: "Remove…" }).click();
  await checkAccessibility(kim, "remove");
  await dialogButton(kim, "Remove").click();
  await row.waitFor({ state: "detached" });
  await ada.page.reload();
  await ada.sees("This link doesn’t work");
  expect([...kim.errors, ...ada.errors]).toEqual([]);
});

test("tasks and date formats follow the logged-in user, who returns to the same page after logging in again", async () => {
  const journey = join(folder, "welcome.yaml");
  writeFileSync(journey, welcome);
  cli(`journey publish ${journey}`);
  cli(`signal send signed_up --customer email=sam@example.com`);

  const kim = await visit("/w/default/settings/me");
  await logIn(kim, "kim@example.com");
  await field(kim, "Time zone").selectOption("Asia/Tokyo");
  await field(kim, "Date format").selectOption("DD.MM.YYYY");
  await field(kim, "Number format").selectOption("1.234,5");
  await kim.button("Save profile").click();
  await kim.sees("Numbers look like 1.234.567,8.");
  await checkAccessibility(kim, "profile");

  await kim.open("/w/default/tasks");
  await kim.button(/Assign to me/).click();
  await expect.poll(() => cli("task list")).toContain("kim@example.com");
  await kim.open("/w/default/tasks#mine=yes");
  await kim.sees("Call the customer");
  const time = kim.page.getByRole("main").locator("time").first();
  expect(await time.getAttribute("title")).toMatch(/\d\d\.\d\d\.\d{4}, .* GMT\+09:00$/);

  cli("user end-session --others");
  await kim.sees("Your session has ended.");
  await logIn(kim, "kim@example.com");
  await kim.sees("Call the customer");
  expect(kim.page.url()).toBe(`${sojourn.page}/w/default/tasks#mine=yes`);
  expect(kim.errors).toEqual([]);
});

test("an administrator connects an identity provider, and a colleague logs in through it", async ({
  onTestFinished,
}) => {
  const provider = spawn(process.execPath, [
    join(consoleDirectory, "test/access/provider.mjs"),
    `${sojourn.page}/login/callback/corp`,
  ]);
  onTestFinished(() => void provider.kill());
  const issuer = String(await once(provider.stdout, "data")).trim();
  const setProviderAccount = (groups: string[]) =>
    fetch(`${issuer}/test/account`, {
      method: "POST",
      body: JSON.stringify({ sub: "u1", email: "lee@example.com", name: "Lee", groups }),
    });

  const kim = await visit("/w/default/settings/providers");
  await logIn(kim, "kim@example.com");
  await kim.button("New provider…").click();
  await kim.button("Add rule").click();
  const values = {
    Name: "corp",
    Title: "Corp ID",
    "Issuer URL": issuer,
    "Client ID": "sojourn",
    "Client secret": "s3cret",
    "Extra scopes": "groups",
    Value: "marketing",
  };
  for (const [label, value] of Object.entries(values)) await field(kim, label).fill(value);
  await checkAccessibility(kim, "provider");
  await dialogButton(kim, "Save provider").click();
  await kim.page.getByRole("row", { name: /Corp ID/ }).waitFor();
  await checkAccessibility(kim, "providers");

  await setProviderAccount(["marketing"]);
  await kim.button("Test login").click();
  await kim.sees("A real login would create an account for lee@example.com, with Standard in default.");
  await kim.page.getByRole("row", { name: /^groups \["marketing"\] User info/ }).waitFor();
  await checkAccessibility(kim, "test-login");
  await kim.link("Back to login providers").click();
  await kim.button("Test login").waitFor();
  expect(cli("user list")).not.toContain("lee@example.com");

  await setProviderAccount(["sales"]);
  const lee = await visit("/login");
  await lee.button("Continue with Corp ID").click();
  await lee.sees("has no access to Sojourn");
  await checkAccessibility(lee, "refused");
  await setProviderAccount(["marketing"]);
  await lee.open("/w/default/customers#_search=sam");
  await lee.button("Continue with Corp ID").click();
  await lee.button("Account: Lee").waitFor();
  expect(lee.page.url()).toBe(`${sojourn.page}/w/default/customers#_search=sam`);
  expect(cli("user list")).toContain("standard in default (mapped)");

  await kim.open("/w/default/settings/people");
  await kim.button("More actions for lee@example.com").click();
  await kim.page.getByRole("menuitem", { name: "Disable…" }).click();
  await checkAccessibility(kim, "disable");
  await dialogButton(kim, "Disable").click();
  await kim.page.getByRole("row", { name: /lee@example.com.*disabled/ }).waitFor();
  await lee.open("/login");
  await lee.button("Continue with Corp ID").click();
  await lee.sees("Your account has been disabled");

  expect(cli("user remove lee@example.com --dry-run --json")).toContain('"provider": "corp"');
  cli("user enable lee@example.com");
  runCliOverAdminSocket("user policy --provider-only true");
  expect(() => cli("user list")).toThrow("your session has ended");
  expect(() => cli("login kim@example.com", password)).toThrow("passwords are turned off");
  expect(() => runCliOverAdminSocket("provider delete corp")).toThrow("nobody could log in");
  await lee.open("/login");
  await lee.button("Continue with Corp ID").waitFor();
  expect(await field(lee, "Password").count()).toBe(0);
  await lee.button("Continue with Corp ID").click();
  await lee.button("Account: Lee").waitFor();
  runCliOverAdminSocket("user policy --provider-only false");
  expect([...kim.errors, ...lee.errors]).toEqual([]);
});

test("when one-time codes are required, a user sets them up at login and returns to the requested page", async () => {
  runCliOverAdminSocket("user policy --require-codes true");
  const kim = await visit("/w/default/settings/people");
  await logIn(kim, "kim@example.com");
  const key = await kim.page.getByText(/^[A-Z2-7]{32}$/).innerText();
  await checkAccessibility(kim, "codes-setup");
  await field(kim, "One-time code").fill(oneTimeCode(key));
  await kim.button("Verify").click();
  const recovery = await kim.page.getByRole("listitem").first().innerText();
  await checkAccessibility(kim, "codes-recovery");
  await kim.button("Continue").click();
  await kim.sees("One-time codes are required with a password.");
  await kim.button("Edit policy…").click();
  await field(kim, "Session length").selectOption(String(8 * 3600));
  await checkAccessibility(kim, "policy");
  await dialogButton(kim, "Save policy").click();
  await kim.sees("A session lasts 8");

  const again = await visit("/w/default/settings/security");
  await logIn(again, "kim@example.com");
  await field(again, "One-time code").fill(oneTimeCode(key, 9));
  await again.button("Verify").click();
  await again.sees("The code is incorrect or has already been used.");
  await checkAccessibility(again, "codes-login");
  await field(again, "One-time code").fill(recovery);
  await again.button("Verify").click();
  await again.sees("You have 9 recovery codes left.");
  await checkAccessibility(again, "codes-settings");
  expect([...kim.errors, ...again.errors]).toEqual([]);
});
