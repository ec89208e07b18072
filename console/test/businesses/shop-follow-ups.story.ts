// A shop tests an email of its welcome series, and resends a newsletter to those who did not click. Both by mouse.
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { expect, test } from "vitest";
import { Meanings } from "../../src/api/generated/sojourn/v1/meanings_pb";
import { button, chooseOption, field, stepButton } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import type { User } from "../support/user";
import { send, waiveConsent } from "../support/world";
import { type Business, openBusiness, workspace } from "./support/business";
import { DAY, MINUTE } from "./support/calendar";
import type { Email } from "./support/inbox";
import { expectPlainWords } from "./support/plain-words";
import { fern, switchOnWelcome } from "./support/shop";

const options = { tags: ["slow"], timeout: 300_000 };
const meanings = `currency: GBP
signals: [{ type: shop.order, means: { order.placed: { order: signal.data.id, total: signal.data.total } } }]`;

async function checkPage(user: User, name: string) {
  await saveScreenshot(user, name);
  await expectPlainWords(user);
  expect(await user.accessibilityViolations(), name).toEqual([]);
}

async function openShop() {
  const shop = await openBusiness(fern);
  const { api, url } = shop.server;
  await api.templates.putContactPolicy({ workspace, actor: "Kim", text: "tracking: everyone" });
  await createClient(Meanings, createGrpcWebTransport({ baseUrl: url })).put({
    workspace,
    actor: "Kim",
    text: meanings,
  });
  return shop;
}

async function follow(email: Email | undefined, kind: "c" | "o") {
  const url = new RegExp(`"([^"]*/mail/${kind}/[^"]*)"`).exec(email?.html ?? "")?.[1] ?? "";
  await fetch(url, { redirect: "manual" });
}

/** Without a time, so that it follows the server's clock. */
async function report({ server }: Business, who: string, type: string, data: object = {}) {
  const identifiers = [{ name: "email", value: who }];
  const encoded = new TextEncoder().encode(JSON.stringify(data));
  const signal = { id: `${type} ${who}`, source: "shop", type, identifiers, data: encoded };
  await server.api.signals.send({ workspace, signal });
}

const people = (prefix: string, count: number) => Array.from({ length: count }, (_, n) => `${prefix}${n}@example.com`);

test("an email of the welcome series gets another version, and the better one is kept", options, async () => {
  const shop = await openShop();
  const { user, calendar, inbox, server } = shop;
  const { page } = user;
  const [original, tempting] = ["Have a look around", "Three ferns for a dark corner"];
  const secondEmails = () => inbox().filter(({ subject }) => [original, tempting].includes(subject));
  const subscribe = async (addresses: string[]) => {
    const before = inbox().length;
    for (const who of addresses) await report(shop, who, "email.subscribed");
    await expect.poll(() => inbox().length).toBe(before + addresses.length);
  };
  const expectSecondEmails = async (count: number) => {
    await calendar.advanceBy(3 * DAY + MINUTE);
    await expect.poll(() => secondEmails().length).toBe(count);
  };

  await switchOnWelcome(user);
  await subscribe(people("early", 3));
  await expectSecondEmails(3);

  await user.open(`/w/${workspace}/journeys/welcome_series/edit`);
  await stepButton(page, `Email ${original}`).click();
  await button(page, "Test another version").click();
  await user.sees("This is version B");
  await button(page, "Edit email…").click();
  await field(page.getByRole("dialog"), "Subject").fill(tempting);
  await button(page, "Save email").click();
  await stepButton(page, `Email, version B ${tempting}`).waitFor();
  const cardA = page.locator("[data-box]", { hasText: "version A" });
  await expect.poll(() => cardA.innerText()).toMatch(/3\s+sent/);
  await user.sees("No problems");
  await checkPage(user, "email-test-builder");
  await button(page, "Publish…").click();
  await button(page, "Publish version 2").click({ trial: true });
  await saveScreenshot(user, "email-test-publish");
  await button(page, "Publish version 2").click();
  await user.sees("Version 2 is live");

  await subscribe(people("tested", 12));
  await expectSecondEmails(15);
  const copies = secondEmails().filter(({ subject }) => subject === tempting);
  const [buyer] = copies;
  expect(buyer?.text).toContain(fern.address);
  await follow(buyer, "c");
  await report(shop, buyer?.to ?? "", "shop.order", { id: "1", total: 42 });
  await subscribe(people("waiting", 6));

  await user.open(`/w/${workspace}/journeys/welcome_series`);
  const rows = page.getByRole("table", { name: "Versions of the email" });
  await rows.getByRole("row", { name: `A: ${original} ${12 - copies.length} ` }).waitFor();
  const rowB = rows.getByRole("row", { name: new RegExp(`B: ${tempting} ${copies.length} .* 1 £42`) });
  await rowB.scrollIntoViewIfNeeded();
  await user.sees("It is too early to tell.");
  await checkPage(user, "email-test-results");
  await button(rowB, "Keep this version").click();
  await checkPage(user, "email-test-keep");
  await button(page, "End the test").click();
  await user.sees("· ended");

  const activeVersions = async () => {
    const { journey } = await server.api.journeys.get({ workspace, journey: "welcome_series" });
    return journey?.versions.filter(({ active }) => active > 0n).map(({ version }) => version);
  };
  await expect.poll(activeVersions).toEqual([3]);
  await saveScreenshot(user, "email-test-ended");
  await expectSecondEmails(21);
  const recipients = secondEmails().map(({ to }) => to);
  expect(new Set(recipients).size).toBe(21);
  expect(
    secondEmails()
      .slice(15)
      .map(({ subject }) => subject),
  ).toEqual(Array(6).fill(tempting));
  expect(user.errors).toEqual([]);
});

test("a newsletter is resent to those who did not click, without this week's buyers", options, async () => {
  const shop = await openShop();
  const { user, inbox, server } = shop;
  const { page } = user;
  const text = "Subject: Spring\n\n[Visit the shop](https://fern.test/ferns) or [unsubscribe](unsubscribe:).\n";
  await server.api.templates.put({ workspace, actor: "Kim", name: "spring", text });
  await waiveConsent(server.api, workspace);
  const address = (name: string) => `${name}@example.com`;
  const add = (...names: string[]) =>
    send(
      server.api,
      names.map((name) => ({ who: address(name), type: "crm.synced", attributes: { name } })),
      workspace,
    );
  await add("silent", "opener", "clicker", "buyer", "regular");
  const order = (name: string, ago: number) => ({
    who: address(name),
    type: "shop.order",
    data: { id: name, total: 9 },
    ago,
  });
  await send(server.api, [order("buyer", 2), order("regular", 20)], workspace);

  const content = { everyone: true, template: "spring", title: "Spring" };
  await server.api.audiences.sendBroadcast({ workspace, name: "spring", content, atMost: 5n, actor: "Kim" });
  await expect.poll(() => inbox().length).toBe(5);
  const emailTo = (name: string) => inbox().find(({ to }) => to === address(name));
  await follow(emailTo("opener"), "o");
  await follow(emailTo("clicker"), "c");
  await add("newcomer");

  await user.open(`/w/${workspace}/broadcasts/spring`);
  await user.sees(/Clicked\s*1 \(20/);
  await button(page, "Resend to non-clickers…").waitFor();
  await checkPage(user, "non-clickers-original");
  await button(page, "Resend to non-clickers…").click();
  await chooseOption(page, "Leave out buyers (optional)", "Anyone who has ordered in the last 7 days");
  await checkPage(user, "non-clickers-audience");
  await user.button("4. Review").click();
  await user.sees("3 of 4 customers will be contacted");
  await page.reload();
  await user.sees("Did not click");
  await user.button("Send to 3 customers").click({ trial: true });
  await checkPage(user, "non-clickers-review");
  await user.button("Send to 3 customers").click();
  await user.sees("4 of 4 done");

  const resent = inbox()
    .slice(5)
    .map(({ to }) => to);
  expect(resent.toSorted()).toEqual(["opener", "regular", "silent"].map(address));
  expect(user.errors).toEqual([]);
});
