// Hook documents and Segment write keys, with Analytics.js on another origin.
import { once } from "node:events";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { build } from "vite";
import { afterEach, expect, inject, onTestFinished, test } from "vitest";
import { Workspaces } from "../../src/api/generated/sojourn/v1/workspaces_pb";
import { sharedBrowser } from "../support/browser";
import { releaseAllUsers, User } from "../support/user";
import { runId } from "../support/world";

const browser = await sharedBrowser();
afterEach(releaseAllUsers);

test("a hook is previewed and created from a mapping document, and an event that failed to map can be replayed", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/document-${runId}/hooks`);
  await user.pick("More actions", "New from document…");
  await user.type("shop");
  const editor = user.page.getByRole("textbox", { name: "Document" });
  const starter = await editor.inputValue();
  await editor.fill(`${starter}tmie: item.at`);
  await user.sees(/unknown key `tmie`/);
  await editor.fill(starter);
  const batch = JSON.stringify([
    { id: 1, type: "paid", email: "ann@example.com" },
    { id: 2, type: "paid", mail: "bob@example.com" },
  ]);
  await user.page.getByLabel("Sample payload").fill(batch);
  await user.sees("shop.paid for email ann@example.com");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button(/^Create$/));
  await user.sees("No deliveries yet");

  const url = (await user.page.getByText(/^http.*\/hooks\//).textContent()) ?? "";
  expect((await fetch(url, { method: "POST", body: batch })).status).toBe(200);
  expect((await fetch(url)).status).toBe(200);
  const rows = user.page.getByRole("table", { name: "Recent deliveries" }).locator("tbody tr");
  await expect.poll(() => rows.count()).toBe(2);
  await user.click(user.button("Failures"));
  await expect.poll(() => rows.count()).toBe(1);
  expect(await rows.first().textContent()).toMatch(
    /1 not used by any journey.*1 without a customer.*Event 2: .*item\.email/,
  );
  await user.sees("Dropped events (1)");
  expect(await user.accessibilityViolations()).toEqual([]);

  await user.click(user.button("Replay…"));
  await user.sees(/1 event would fail again/);
  expect(await user.button("Replay events").isDisabled()).toBe(true);
  await user.click(user.button("Cancel"));
  await user.click(user.button("Edit…"));
  await editor.fill(starter.replace("item.email", "[item.email, item.mail]"));
  await user.click(user.button(/^Save$/));
  await user.click(user.button("Replay…"));
  await user.sees(/1 event will be sent/);
  await user.sees(/Oldest event:/);
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Replay events"));
  await user.page.getByText("Dropped events (1)").waitFor({ state: "detached" });
  expect(user.errors).toEqual([]);
});

test("a sign-up form's HTML takes a visitor to the thank-you page", async () => {
  const thanks = `${inject("server")}/health`;
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/form-${runId}/forms`);
  await user.click(user.button("New sign-up form…"));
  await user.type("signup");
  await user.page.getByText("Confirmation and protection", { exact: true }).click();
  await user.page.getByLabel("Send a confirmation email").uncheck();
  await user.page.getByLabel("Host a sign-up page").uncheck();
  await user.page.getByLabel("Thank-you page").fill(thanks);
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Create form"));
  await user.sees(/no journey starts with signup.submitted/i);

  // A link to the hook leads to the form's page.
  await user.open(`/w/form-${runId}/hooks#at=signup`);
  await user.sees("People who sign up here stay unconfirmed");

  const page = await browser.newPage();
  onTestFinished(() => page.close());
  await page.setContent((await user.page.getByText(/^<form/).textContent()) ?? "");
  await page.getByLabel("Email").fill("ann@example.com");
  await page.getByLabel("First name").fill("Ann");
  await page.getByRole("button").click();
  await page.waitForURL(thanks);
  await user.sees(/ann@example.com/);
  expect(await user.accessibilityViolations()).toEqual([]);
  expect(user.errors).toEqual([]);
});

/** Serves a page with Analytics.js, bundled from npm as a website would do it. Returns its origin. */
async function startWebsite(): Promise<string> {
  const entry = createRequire(import.meta.url).resolve("@segment/analytics-next/dist/pkg/index.js");
  const built = await build({
    configFile: false,
    logLevel: "silent",
    build: { write: false, minify: false, lib: { entry, name: "Segment", formats: ["iife"] } },
  });
  const [bundle] = [built].flat();
  const script = bundle && "output" in bundle ? bundle.output[0].code : "";
  const site = createServer(({ url }, response) => {
    response.setHeader("content-type", url === "/" ? "text/html" : "text/javascript; charset=utf-8");
    response.end(url === "/" ? '<script src="/analytics.js"></script>' : script);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void site.close());
  await once(site, "listening");
  return `http://127.0.0.1:${(site.address() as AddressInfo).port}`;
}

test("Analytics.js on an allowed origin sends events with a browser key", async () => {
  const workspace = `segment-${runId}`;
  const origin = await startWebsite();
  const workspaces = createClient(Workspaces, createGrpcWebTransport({ baseUrl: inject("server") }));
  await workspaces.create({ workspace, settings: { allowedOrigins: { origins: [origin] } } });

  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${workspace}/hooks`);
  await user.pick("More actions", "New Segment key…");
  await user.type("web");
  await user.click(user.button("Website or app"));
  await user.page.getByLabel("Traits that become attributes").fill("plan");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button(/^Create$/));
  await user.sees(/does not link `user_id` and `anonymous_id`/);
  const writeKey = await user.page.getByText(/^sjw_/).textContent();
  const cdnURL = await user.page.getByText(/^http:\/\/[^/]+$/).textContent();

  const visitor = await browser.newContext();
  onTestFinished(() => visitor.close());
  await visitor.route(
    ({ hostname }) => hostname !== "127.0.0.1",
    (route) => route.abort(),
  );
  const page = await visitor.newPage();
  await page.goto(origin);
  await page.evaluate(`(async () => {
    const [analytics] = await Segment.AnalyticsBrowser.load(${JSON.stringify({ writeKey, cdnURL })});
    await analytics.track("Product Added", { sku: "A-1" });
    await analytics.identify("u-7", { plan: "gold", email: "ann@example.com" });
  })()`);

  await user.sees("1 accepted");
  await user.sees(/this browser key may not set them: email$/);
  await user.page.getByRole("link", { name: "u-7" }).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  expect(user.errors).toEqual([]);
});
