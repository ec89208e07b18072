// A broadcast's web version: what it shows, what it cannot do in a browser, and taking it down.
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { expect, onTestFinished, test } from "vitest";
import { Audiences, BroadcastState } from "../../src/api/audiences/audiences";
import { type Business, openBusiness, workspace } from "../businesses/support/business";
import { sharedBrowser } from "../support/browser";
import { button, chooseOption } from "../support/canvas";
import { saveScreenshot } from "../support/screens";

const company = { name: "Fern & Field", domain: "fern.test", address: "12 Mill Lane, Leeds", colour: "#0f766e" };

const newsletter = `Layout: @brand
Preheader: Ferns are back
Subject: Spring news

Hi {{ customer.first_name | default: "there" }}, the ferns are back.

[See the ferns](https://fern.test/ferns) or [your account](https://fern.test/account/{{ customer.email }}).
`;

/** Each of its active parts would replace the heading or leave the page. */
const activeDocument = `Subject: Active

<!DOCTYPE html><html><head><meta http-equiv="refresh" content="0;url=/"></head><body>
<h1>Untouched</h1>
<script>document.querySelector("h1").textContent = "Script";</script>
<img src="data:," alt="" onerror="document.querySelector('h1').textContent = 'Handler'">
<form method="post" action="/"><button>Send</button></form>
<iframe title="Console" src="/"></iframe>
</body></html>`;

async function addReaders({ server }: Business) {
  const text = "{ tracking: everyone, require_consent: none }";
  await server.api.templates.putContactPolicy({ workspace, text, actor: "Kim" });
  for (const name of ["Ann", "Bo"]) {
    const signal = {
      id: name,
      source: "test",
      type: "crm.updated",
      identifiers: [{ name: "email", value: `${name.toLowerCase()}@example.com` }],
      attributes: new TextEncoder().encode(JSON.stringify({ first_name: name })),
    };
    await server.api.signals.send({ workspace, signal });
  }
}

const linksIn = ({ inbox }: Business) =>
  inbox().map(({ html }) => /href="([^"]*\/mail\/w\/[^"]*)"/.exec(html)?.[1] ?? "");

test(
  "a web version shows what was sent, to nobody in particular, until it is taken down",
  { tags: ["slow"] },
  async () => {
    const business = await openBusiness(company);
    const { user, server } = business;
    const { page } = user;
    await addReaders(business);
    await server.api.templates.put({ workspace, name: "news", text: newsletter, actor: "Kim" });

    await user.open(`/w/${workspace}/new-broadcast#step=message&everyone=yes`);
    await chooseOption(page, "Template", "News");
    await page.getByLabel("Add a “View in browser” link").check();
    await saveScreenshot(user, "web-version-choice");
    await user.button("4. Review").click();
    await user.sees("2 customers will be contacted");
    await page.frameLocator("iframe").getByText("View in browser").waitFor();
    await saveScreenshot(user, "web-version-review");
    await user.button("Send to 2 customers").click();
    await user.button("Resend to non-openers…").waitFor();
    await saveScreenshot(user, "web-version-broadcast");
    expect(await user.accessibilityViolations()).toEqual([]);

    const url = await user.link("Open the web version").getAttribute("href");
    expect(linksIn(business)).toEqual([url, url]);
    expect(url).not.toMatch(/news|default/);
    for (const { text, html } of business.inbox()) {
      expect(text).toContain(`View in browser (${url})`);
      expect(html).toMatch(/Ferns are back.*View in browser.*\/mail\/c\/.*\/mail\/o\//s);
    }

    await server.api.templates.put({ workspace, name: "news", text: "Subject: Summer\n\nOther words", actor: "Kim" });
    await server.api.workspaces.update({ workspace, settings: { brand: { colour: "#aa0000" } }, actor: "Kim" });
    const html = await (await fetch(url ?? "")).text();
    expect(html).toContain("Hi there, the ferns are back.");
    expect(html).toContain(company.colour);
    expect(html).not.toMatch(/Other words|#aa0000|example\.com|\/mail\/|\/account\/|unsubscribe:|\{\{/);
    expect(html).toContain('href="https://fern.test/ferns"');

    await button(page, "Take down…").click();
    await button(page, "Take it down").click();
    await user.sees("The page has been taken down.");
    const gone = await fetch(url ?? "");
    expect([gone.status, (await gone.text()).includes("ferns")]).toEqual([410, false]);
    await button(page, "Put back…").click();
    await button(page, "Put it back").click();
    await user.link("Open the web version").waitFor();
    expect(await (await fetch(url ?? "")).text()).toBe(html);
    expect((await fetch(`${url?.slice(0, -4)}`)).status).toBe(404);
    expect(user.errors).toEqual([]);

    await page.goto(url ?? "");
    await saveScreenshot(user, "web-version-page");
  },
);

test("a web version runs no script, and has no access to the console's origin", { tags: ["slow"] }, async () => {
  const business = await openBusiness(company);
  const audiences = createClient(Audiences, createGrpcWebTransport({ baseUrl: business.server.url }));
  await addReaders(business);
  const content = { everyone: true, email: activeDocument, webVersion: true };
  await audiences.sendBroadcast({ workspace, name: "active", content, atMost: 2n, actor: "Kim" });
  const state = async () => (await audiences.getBroadcast({ workspace, name: "active" })).state;
  await expect.poll(state, { timeout: 30_000 }).toBe(BroadcastState.SENT);
  const [url = ""] = linksIn(business);

  // A console on the same origin has left a cookie and stored data.
  const context = await (await sharedBrowser()).newContext();
  onTestFinished(() => context.close());
  const page = await context.newPage();
  await page.goto(new URL("/mail/preview", url).href);
  await page.evaluate(() => {
    document.cookie = "session=secret; path=/";
    localStorage.setItem("token", "secret");
  });
  const requested: string[] = [];
  page.on("response", (response) => requested.push(response.url()));

  await page.goto(url);
  await page.getByRole("button", { name: "Send" }).click();
  const reachable = await page.evaluate(async () => {
    const attempts = [() => document.cookie, () => localStorage.getItem("token"), () => fetch("/")];
    const results = await Promise.allSettled(attempts.map(async (attempt) => attempt()));
    return { origin: window.origin, results: results.map(({ status }) => status) };
  });
  expect(reachable).toEqual({ origin: "null", results: ["rejected", "rejected", "rejected"] });
  expect(await page.getByRole("heading").innerText()).toBe("Untouched");
  expect(requested.filter((one) => one.startsWith("http"))).toEqual([url]);
});
