// The choices that turn a file's columns and Segment's groups into memberships.
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { Hooks } from "../../src/api/integrations/hooks";
import { sharedBrowser } from "../support/browser";
import { button } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import { startSojourn } from "../support/server";
import { releaseAllUsers, User } from "../support/user";

afterEach(releaseAllUsers);

const workspace = "default";
const options = { tags: ["slow"], timeout: 240_000 };
const list = "Email,Team,Role\nann@example.com,acme,admin\nbo@example.com,acme,\nann@example.com,globex,owner\n";

test("an import and a write key record memberships once that is chosen", options, async () => {
  const { api, ...server } = await startSojourn("--shards", "1");
  onTestFinished(server.stop);
  const hooks = createClient(Hooks, createGrpcWebTransport({ baseUrl: server.url }));
  const user = await User.create(await sharedBrowser(), server.page, { width: 1440, height: 900 });
  const { page } = user;

  await user.open(`/w/${workspace}/customers/import`);
  const file = { name: "users.csv", mimeType: "text/csv", buffer: Buffer.from(list) };
  await page.getByLabel("Contact list").setInputFiles(file);
  await page.getByLabel("Import Team as").selectOption({ label: "Account ID" });
  await page.getByLabel("Import Role as").selectOption({ label: "Role in the account" });
  await user.sees("globex (owner)");
  await saveScreenshot(user, "account-import");
  await user.button("Review").click();
  await user.sees("2 new, 0 changed");
  await user.button("Import").click();
  await user.sees("Import finished");

  const customer = { name: "email", value: "ann@example.com" };
  const { accounts } = await api.customers.listAccounts({ workspace, customer });
  expect(accounts.map(({ accountId, role }) => `${accountId} ${role}`)).toEqual(["acme admin", "globex owner"]);

  await hooks.put({ workspace, actor: "Ada", hook: { name: "app", writeKey: {} } });
  await user.open(`/w/${workspace}/hooks#at=app`);
  await user.button("Edit…").click();
  await page.getByLabel("Users belong to team accounts").check();
  await saveScreenshot(user, "account-write-key");
  await button(page, "Save").click();
  await user.sees("Write key app saved");
  expect((await hooks.get({ workspace, name: "app" })).hook?.writeKey?.accounts).toBe(true);
});
