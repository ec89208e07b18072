// A shop reads its revenue on Home, a journey, a newsletter and a customer's page, and opens the orders behind it.
import { create, toBinary } from "@bufbuild/protobuf";
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import type { Locator } from "playwright-core";
import { expect, test } from "vitest";
import { Audiences, BroadcastState } from "../../src/api/audiences/audiences";
import { Meanings, type SignalMeaning } from "../../src/api/generated/sojourn/v1/meanings_pb";
import { GetResultsResponseSchema } from "../../src/api/generated/sojourn/v1/results_pb";
import { type Business, openBusiness, workspace } from "../businesses/support/business";
import { DAY, HOUR, MINUTE } from "../businesses/support/calendar";
import { fern } from "../businesses/support/shop";
import { button, stepsCanvas } from "../support/canvas";
import { checkAppearance, expectTexts, saveScreenshot } from "../support/screens";
import { publish, send, waiveConsent } from "../support/world";

const options = { tags: ["slow"], timeout: 300_000 };

/** It has no goal. */
const welcome = `
journey: welcome
entry: [{ on: shop.joined }]
stages:
  - stage: greeted
    enter: [{ email: { to: "{{ customer.email }}", subject: Hello there, text: Welcome. } }]
    end: neutral
`;

const newsletter = `Subject: Ferns

<mjml><mj-body><mj-section><mj-column>
<mj-button href="https://fern.test/ferns">See the ferns</mj-button>
</mj-column></mj-section></mj-body></mjml>`;

const order = "signal.data.id";
const meanings: Pick<SignalMeaning, "type" | "meaning" | "fields">[] = [
  {
    type: "shop.ordered",
    meaning: "order.placed",
    fields: { order, total: "signal.data.total", currency: "signal.data.currency", items: "signal.data.items" },
  },
  { type: "shop.cancelled", meaning: "order.cancelled", fields: { order } },
  { type: "shop.refunded", meaning: "order.refunded", fields: { order, refunded_total: "signal.data.refunded" } },
];

const senderFor =
  ({ server, calendar }: Business) =>
  (name: string, type: string, data: object = {}) => {
    const ago = (Date.now() - calendar.now()) / DAY;
    return send(server.api, [{ who: `${name}@example.com`, type: `shop.${type}`, data, ago }], workspace);
  };

/** In the first week, nothing is tracked. In the second, the newsletter is. */
async function tradeForTwoWeeks(shop: Business) {
  const { server, calendar, inbox } = shop;
  const transport = createGrpcWebTransport({ baseUrl: server.url });
  const audiences = createClient(Audiences, transport);
  const signal = senderFor(shop);
  const broadcast = async (name: string) => {
    const content = { everyone: true, email: newsletter };
    await audiences.sendBroadcast({ workspace, name, content, atMost: 4n, actor: "Kim" });
    const state = async () => (await audiences.getBroadcast({ workspace, name })).state;
    await expect.poll(state).toBe(BroadcastState.SENT);
    await calendar.advanceBy(5 * MINUTE);
  };
  await createClient(Meanings, transport).put({ workspace, meanings });
  await waiveConsent(server.api, workspace);
  await publish(server.api, welcome, "Kim", workspace);

  for (const name of ["ann", "bo", "cy"]) await signal(name, "joined");
  await calendar.advanceBy(HOUR);
  await broadcast("quiet");
  await signal("ann", "ordered", { id: "A1", total: 20, currency: "EUR" });

  await calendar.advanceBy(8 * DAY);
  await signal("di", "joined");
  await calendar.advanceBy(HOUR);
  await server.api.templates.putContactPolicy({
    workspace,
    actor: "Kim",
    text: "tracking: everyone\nrequire_consent: none",
  });
  await broadcast("sale");
  const { html = "" } = inbox().findLast(({ to }) => to === "bo@example.com") ?? {};
  const link = /href="([^"]*\/mail\/c\/[^"]*)"/.exec(html)?.[1] ?? "";
  expect((await fetch(link, { redirect: "manual" })).headers.get("location")).toContain("https://fern.test/ferns");
  await calendar.advanceBy(5 * MINUTE);

  await signal("bo", "ordered", { id: "B1", total: 50, currency: "EUR" });
  await signal("bo", "ordered", { id: "B2", total: 500, currency: "EUR" });
  await signal("cy", "ordered", { id: "C1", total: 99, currency: "EUR" });
  await signal("di", "ordered", { id: "D1", total: 30, currency: "EUR", items: [{ name: "Fern", quantity: 2 }] });
  await signal("di", "ordered", { id: "D2", total: 7, currency: "GBP" });
  await signal("bo", "refunded", { id: "B1", refunded: 10 });
  await signal("bo", "cancelled", { id: "B2" });
}

/** Moves to noon on this day of the next month. */
async function advanceToNextMonth({ calendar }: Business, day: number) {
  const today = new Date(calendar.now());
  await calendar.advanceBy(Date.UTC(today.getUTCFullYear(), today.getUTCMonth() + 1, day, 12) - calendar.now());
}

function grpcWebResponse(message: Uint8Array) {
  const frame = (kind: number, bytes: Uint8Array) => Buffer.concat([Buffer.of(kind, 0, 0, 0, bytes.length), bytes]);
  const body = Buffer.concat([frame(0, message), frame(0x80, Buffer.from("grpc-status: 0\r\n"))]);
  return { contentType: "application/grpc-web+proto", body };
}

const matching = (...patterns: RegExp[]) => patterns.map((pattern) => expect.stringMatching(pattern));

test("revenue agrees on every page, reads no history, and opens its orders", options, async () => {
  const shop = await openBusiness(fern);
  await tradeForTwoWeeks(shop);
  const { user } = shop;
  const { page } = user;
  const revenue = page.getByRole("region", { name: "Revenue", exact: true });
  const expectOrders = async (amount: Locator, picture: string, ...orders: RegExp[]) => {
    await amount.click();
    await expectTexts(page.getByRole("dialog").locator("tbody tr"), matching(...orders));
    await checkAppearance(user, picture);
    await button(page, "Done").click();
  };
  const calls = new Set<string>();
  page.on("request", (request) => calls.add(request.url().replace(/.*sojourn\.v1\./, "")));

  await user.open("/");
  const headline = page.getByText("Revenue from emails").locator("..");
  await expectTexts(headline, matching(/€90\.00 and £7\.00 €50\.00 and £7\.00 of it after sending only vs €0\.00/));
  await expectTexts(revenue.locator("tbody tr"), [
    "Welcome 3 €50.00 and £7.00",
    "All journeys 3 €50.00 and £7.00",
    "Broadcast “Sale” 1 €40.00",
    "All broadcasts 1 €40.00",
    "All emails 4 €90.00 and £7.00",
  ]);
  await expectTexts(page.getByText("Share of sales").locator(".."), matching(/48% of €189\.00 in sales/));
  await user.sees("Your 5 paid orders came to €189.00 and £7.00 after refunds.");
  await checkAppearance(user, "results-home");
  await expectOrders(
    user.button("€99.00 that no email earned"),
    "results-uncredited",
    /^cy@\S+ C1 .* No email .*€99\.00$/,
  );

  await user.navigateTo("Broadcasts");
  await page.getByRole("row", { name: /^Sale .*€40\.00 from Sale$/ }).waitFor();
  await checkAppearance(user, "results-broadcasts");

  await user.navigateTo("Journeys");
  await page.getByRole("row", { name: /^Welcome .*€50\.00 and £7\.00.* all after sending only$/ }).waitFor();
  await checkAppearance(user, "results-journeys");

  await user.link("Welcome").click();
  const onStep = stepsCanvas(page).getByRole("button", { name: /^€50\.00 and £7\.00 after sending only/ });
  await expectTexts(revenue.locator("tbody tr"), ["Email: Hello there Greeted 4 3 €50.00 and £7.00 €50.00 and £7.00"]);
  await checkAppearance(user, "results-journey");
  await expectOrders(
    onStep,
    "results-step",
    /^di@\S+ D2 .*£7\.00$/,
    /^di@\S+ D1 /,
    /^ann@\S+ A1 .*“Hello there” .*sent.*€20\.00$/i,
  );

  await button(page, "7 days").click();
  await page.reload();
  await expectTexts(
    page.getByRole("group", { name: "Results" }).getByRole("paragraph"),
    matching(
      /^1 entered .*67% vs 3 in the previous 7 days$/,
      /^€30\.00 revenue all after sending only .*50% vs €20\.00 in the previous 7 days$/,
      /^£7\.00 revenue all after sending only vs £0\.00 in the previous 7 days$/,
    ),
  );
  await expectTexts(revenue.locator("tbody tr"), ["Email: Hello there Greeted 2 €30.00 and £7.00 €30.00 and £7.00"]);
  await checkAppearance(user, "results-period");
  await expectOrders(user.button("€20.00 revenue in the previous 7 days"), "results-previous", /^ann@\S+ A1 /);

  await user.open(`/w/${workspace}/broadcasts/quiet`);
  await expectTexts(revenue.getByRole("definition"), ["Not tracked"]);
  await saveScreenshot(user, "results-untracked");
  await user.open(`/w/${workspace}/broadcasts/sale`);
  await expectTexts(revenue.getByRole("definition"), ["€40.00 from 1 order, after refunds"]);
  await page.getByRole("row", { name: /^See the ferns \S+ 1 \(25%\)$/ }).waitFor();
  await checkAppearance(user, "results-newsletter");
  await expectOrders(
    user.button("€40.00 from Sale"),
    "results-clicked",
    /^bo@.*click.*€40\.00 €50\.00 less €10\.00 refunded$/i,
  );
  expect([...calls].filter((call) => /^(Dashboards\/Run|Paths\/Reports?)$/.test(call))).toEqual([]);

  await user.open(`/w/${workspace}/customers#email=bo@example.com`);
  const orders = page.getByRole("region", { name: "Orders" });
  await expectTexts(
    orders.locator("tbody tr"),
    matching(/^B2 Cancelled .*€0\.00 €500\.00 not counted$/, /^B1 .*“Sale”/),
  );
  await orders.getByText("1 paid order, €40.00 spent", { exact: true }).waitFor();
  await checkAppearance(user, "results-customer");

  await user.open(`/w/${workspace}/signals/types`);
  await page.getByLabel("Main currency").selectOption("GBP");
  await expect.poll(() => page.getByLabel("Main currency").inputValue()).toBe("GBP");
  await checkAppearance(user, "results-meanings");
  await user.open("/");
  await expectTexts(headline.locator("strong"), ["£7.00"]);

  // A shop this small is counted before a page can load.
  const counting = create(GetResultsResponseSchema, { countsPurchases: true, progress: { share: 0.4 } });
  const response = grpcWebResponse(toBinary(GetResultsResponseSchema, counting));
  await page.route("**/sojourn.v1.Results/Get", (route) => route.fulfill(response));
  for (const address of ["", "journeys", "journeys/welcome", "broadcasts/sale"]) {
    await user.open(`/w/${workspace}/${address}`);
    await user.sees("Counting revenue and goals: 40%");
    expect(await page.getByRole("main").innerText()).not.toMatch(/[€£]/);
  }
  await checkAppearance(user, "results-counting");
});

test("Home asks what a purchase is if goals disagree, and then counts past orders", options, async () => {
  const shop = await openBusiness(fern);
  const { user, server, calendar } = shop;
  const signal = senderFor(shop);
  const withGoal = (name: string, type: string) =>
    `${welcome.replace("welcome", name)}goal: { on: ${type}, amount: signal.data.total, once_per: signal.data.id }\n`;
  await waiveConsent(server.api, workspace);
  // A goal that counts keeps doing so. Once it is removed, the other two have an equal claim, as after an upgrade.
  await publish(server.api, withGoal("welcome", "shop.quoted"), "Kim", workspace);
  await publish(server.api, withGoal("ordering", "shop.ordered"), "Kim", workspace);
  await publish(server.api, withGoal("paying", "shop.paid"), "Kim", workspace);
  await publish(server.api, welcome, "Kim", workspace);
  await signal("ann", "joined");
  await calendar.advanceBy(HOUR);
  await signal("ann", "ordered", { id: "A1", total: 20, currency: "EUR" });
  await signal("ann", "paid", { id: "P1", total: 15, currency: "EUR" });

  await user.open("/");
  const question = user.page.getByRole("region", { name: "What counts as a purchase?" });
  await question.waitFor();
  await checkAppearance(user, "results-question");
  await question.getByLabel("Count purchases from").selectOption("@goal:paying");
  await expectTexts(user.page.getByText("Revenue from emails").locator("..").locator("strong"), ["€15.00"]);
  await question.waitFor({ state: "detached" });
});

test("Home compares last month's revenue and subscribers with the month before", options, async () => {
  const shop = await openBusiness(fern);
  const { user, server, calendar } = shop;
  const { page } = user;
  const signal = senderFor(shop);
  const choose = (name: string, type: string) => {
    const ago = (Date.now() - calendar.now()) / DAY;
    return send(server.api, [{ who: `${name}@example.com`, type: `email.${type}`, ago }], workspace);
  };

  await advanceToNextMonth(shop, 2);
  await tradeForTwoWeeks(shop);
  await choose("ann", "subscribed");
  await advanceToNextMonth(shop, 20);
  await signal("eve", "joined");
  await calendar.advanceBy(HOUR);
  await signal("eve", "ordered", { id: "E1", total: 135, currency: "EUR" });
  await signal("cy", "ordered", { id: "C2", total: 405, currency: "EUR" });
  for (const name of ["bo", "cy"]) await choose(name, "subscribed");
  await choose("ann", "unsubscribed");
  await advanceToNextMonth(shop, 3);

  await page.clock.setSystemTime(calendar.now());
  await user.open("/");
  await user.pick("Period", "Last month");
  const tile = (title: string) => page.getByText(title, { exact: true }).locator("..");
  await expectTexts(tile("Revenue from emails"), matching(/€135\.00 .*50% vs €90\.00 in the month before$/));
  await expectTexts(tile("Share of sales"), matching(/25% of €540\.00 in sales vs 48% in the month before$/));
  await expectTexts(tile("Subscribers gained"), matching(/ 2 .*vs 1 in the month before 2 in all now$/));
  await expectTexts(tile("Subscribers lost"), matching(/ 1 vs 0 in the month before$/));
  await expectTexts(
    page.getByRole("table", { name: "Revenue" }).locator("tbody tr"),
    matching(
      /^Welcome 1 €135\.00 €50\.00 and £7\.00$/,
      /^All journeys 1 €135\.00 €50\.00 and £7\.00$/,
      /^Broadcast “Sale” 0 – €40\.00 .*100%$/,
      /^All broadcasts 0 – €40\.00 .*100%$/,
      /^All emails 1 €135\.00 €90\.00 and £7\.00$/,
    ),
  );
  await checkAppearance(user, "results-last-month");

  // Eve ordered later in her month than this one has got.
  await user.pick("Period", "This month");
  await expectTexts(tile("Revenue from emails"), matching(/€0\.00 vs €0\.00 by this time last month$/));

  await user.open(`/w/${workspace}/customers#email=di@example.com`);
  await page.getByRole("region", { name: "Timeline" }).getByText("€30.00: 2 × Fern").waitFor();
  await checkAppearance(user, "results-customer-orders");
});
