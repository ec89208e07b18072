// The console behind nginx and Caddy, configured as the manual says.
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { prepareProxy } from "../support/proxy";
import { binary, type Sojourn, startProductionServer } from "../support/server";
import { releaseAllUsers, User } from "../support/user";

const browser = await sharedBrowser();
const folder = mkdtempSync(join(tmpdir(), "sojourn-proxied-"));
const proxy = await prepareProxy();
const clientAddress = "127.0.9.9";
let sojourn: Sojourn;

/** Sends a request through the proxy, from another loopback address than the proxy's. */
async function post(path: string, headers: Record<string, string>, body: string | Buffer) {
  const sent = request(`${proxy.url}${path}`, {
    method: "POST",
    headers,
    ca: proxy.ca,
    localAddress: clientAddress,
    agent: false,
  });
  const [response] = (await once(sent.end(body), "response")) as [IncomingMessage];
  return response;
}

async function call(path: string, body: object, headers: Record<string, string> = {}) {
  const all = { "content-type": "application/json", origin: proxy.url, ...headers };
  const response = await post(`/api/v1/${path}`, all, JSON.stringify(body));
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

beforeAll(async () => {
  sojourn = await startProductionServer(join(folder, "data"), proxy.env, "--bootstrap", "--shards", "1");
});
afterEach(releaseAllUsers);
afterAll(async () => {
  await proxy.stop();
  await sojourn.stop();
  rmSync(folder, { recursive: true });
});

test.for(["nginx", "caddy"] as const)("the console and the API work behind %s", async (kind) => {
  await proxy.start(sojourn.page, kind);
  const invitation = { workspace: "default", email: `${kind}@example.com`, profile: "standard" };
  const invited = await call("people/invite", invitation, { "x-forwarded-for": "192.0.2.66" });
  expect(invited).toMatchObject({ status: 200, headers: { "strict-transport-security": "max-age=31536000" } });
  expect(invited.body).toContain(`${proxy.url}/login/invitation#`);
  const trail = await call("audit/list", { workspace: "default" });
  expect(trail.body).toContain(`"${clientAddress}"`);
  expect(trail.body).not.toContain("192.0.2.66");
  expect((await call("people/invite", invitation, { origin: "https://127.0.0.1" })).status).toBe(403);

  const large = await call("journeys/validate", { workspace: "default", text: "#".repeat(2 << 20) });
  expect(large.status).not.toBe(413);

  // A stream's first message arrives although the stream stays open.
  const grpcWeb = { "content-type": "application/grpc-web+proto" };
  const watch = await post("/sojourn.v1.Cluster/WatchTopology", grpcWeb, Buffer.alloc(5));
  const [frame] = (await once(watch, "data")) as [Buffer];
  expect(frame[0]).toBe(0);
  watch.destroy();

  const kim = await User.create(browser, proxy.url);
  await kim.open("/w/default/settings/people");
  await kim.sees(invitation.email);
  expect(kim.errors).toEqual([]);
});

test("the console explains a request that the proxy finds too large", async () => {
  await proxy.start(sojourn.page, "nginx", { "client_max_body_size 17m": "client_max_body_size 200" });
  const kim = await User.create(browser, proxy.url);
  await kim.open("/w/default/settings/providers");
  await kim.button("New provider…").click();
  const values = { Name: "corp", "Issuer URL": sojourn.page, "Client ID": "x".repeat(300) };
  for (const [label, value] of Object.entries(values)) await kim.page.getByLabel(label, { exact: true }).fill(value);
  await kim.button("Save provider").click();
  await kim.sees("The request is too large for the proxy in front of Sojourn");
  expect(await kim.page.getByText(/not responding|Try again/).count()).toBe(0);
});

test("serving under a URL path prefix is rejected by the console and by a new node", async () => {
  const edits = { "location / {": "location /sojourn/ {", "7411;": "7411/;" };
  await proxy.start(sojourn.page, "nginx", edits);
  const kim = await User.create(browser, proxy.url);
  // Routing turns off the cache, which has the console's files from the tests above.
  await kim.page.route("**", (route) => route.continue());
  await kim.open("/sojourn/");
  await kim.sees("it cannot be served under a path");

  const env = { ...process.env, SOJOURN_LISTEN__CONSOLE_URL: `${proxy.url}/sojourn` };
  const check = (data: string) =>
    spawnSync(binary(), ["serve", "--check", "--data", join(folder, data)], { env, encoding: "utf8" });
  const stderr = expect.stringContaining("cannot be served under a path");
  expect(check("new")).toMatchObject({ status: 2, stderr });
  expect(check("data")).toMatchObject({ status: 0, stderr });
});
