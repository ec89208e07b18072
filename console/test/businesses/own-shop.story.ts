// A shop with its own software, whose owner says on the Signals page what its signals mean.
import { expect, test } from "vitest";
import { button, field } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import type { User } from "../support/user";
import { type Business, openBusiness, workspace } from "./support/business";
import { MINUTE } from "./support/calendar";
import { galleryCard, openGallery } from "./support/gallery";
import {
  emailsTo,
  expectLedger,
  expectRevenue,
  fern,
  type Ledger,
  onDay,
  switchOnFourJourneys,
  waitForEmail,
} from "./support/shop";

const ledger: Ledger = {
  // The owner, who tried each signal before any journey was on.
  kim: [],
  // Subscribes, abandons a basket, buys it after the second reminder, and has it shipped on day 2.
  ann: [
    [0, "welcome1"],
    [0, "checkout1"],
    [1, "checkout2"],
    [3, "welcome2"],
    [7, "welcome3"],
    [9, "review"],
  ],
  // An earlier subscriber, whose shipped order is refunded.
  bo: [],
  // An earlier subscriber who had already lapsed, and whom the owner enrols.
  ida: [
    [0, "winBack1"],
    [7, "winBack2"],
  ],
};

/** Its amounts are in pence, and its refunds call the order something else. */
const basket = { total_cents: 3_150, currency: "GBP", lines: [{ product: "Tea rose", qty: 3, price_cents: 1_050 }] };
const signalData = {
  cart_updated: () => ({ ...basket, cart_url: "https://fern.test/basket/81" }),
  order_placed: (id: string) => ({ ...basket, id }),
  order_shipped: (id: string) => ({ ...basket, id }),
  order_refunded: (id: string) => ({ id: `refund-${id}`, order_id: id }),
};

/** Sends each signal twice. */
function senderFor({ server, calendar }: Business) {
  const post = async (name: string, type: string, data: object, time = calendar.now()) => {
    const signal = {
      id: `${name} ${type} ${time}`,
      source: "store",
      type,
      time: BigInt(time) * 1_000n,
      identifiers: [{ name: "email", value: `${name}@example.com` }],
      data: new TextEncoder().encode(JSON.stringify(data)),
      attributes: new TextEncoder().encode(JSON.stringify({ first_name: name.toUpperCase() })),
    };
    await server.api.signals.send({ workspace, signal });
    await server.api.signals.send({ workspace, signal });
  };
  return {
    subscribe: (name: string) => post(name, "email.subscribed", {}),
    send: (name: string, event: keyof typeof signalData, order = "", time?: number) =>
      post(name, `store.${event}`, signalData[event](order), time),
  };
}

/** Accepts the fields that the dialog proposes. */
async function giveMeaning(user: User, signal: RegExp, meaning: string) {
  const { page } = user;
  await page.getByRole("main").getByRole("link", { name: signal }).click();
  await button(page, "Choose a meaning…").click();
  await field(page.getByRole("dialog"), "Meaning").selectOption({ label: meaning });
  await button(page, "Save meaning").click();
  await button(page, "Change…").waitFor();
  await user.link("All types").click();
}

test(
  "a shop gives its own signals meanings, and gets the four journeys",
  { tags: ["slow"], timeout: 600_000 },
  async () => {
    const shop = await openBusiness(fern);
    const { user, calendar } = shop;
    const { page } = user;
    const { send, subscribe } = senderFor(shop);
    for (const event of ["cart_updated", "order_placed", "order_shipped", "order_refunded"] as const)
      await send("kim", event, "T-1");

    await user.link("Choose a journey").click();
    await galleryCard(user, "Abandoned checkout").waitFor();
    await saveScreenshot(user, "empty-gallery");
    await galleryCard(user, "Abandoned checkout").getByRole("link", { name: "Give a signal a meaning" }).click();
    await giveMeaning(user, /cart.updated/i, "Checkout started or updated");
    await giveMeaning(user, /order.placed/i, "Order placed");
    await giveMeaning(user, /order.shipped/i, "Order fulfilled");
    await giveMeaning(user, /order.refunded/i, "Order refunded");

    await subscribe("bo");
    await subscribe("ida");
    await send("ida", "order_placed", "A-7", onDay(shop, -120));
    await openGallery(user);
    await switchOnFourJourneys(user);
    await button(page, "Enrol 1 existing member…").click();
    await button(page, "Enrol 1 member").waitFor();
    expect(shop.inbox()).toEqual([]);
    await button(page, "Enrol 1 member").click();
    await waitForEmail(shop, "ida", "winBack1");

    await subscribe("ann");
    await calendar.advanceBy(MINUTE);
    await send("ann", "cart_updated");
    await send("bo", "order_placed", "A-8");
    await calendar.advanceTo(onDay(shop, 1, 5));
    await send("ann", "order_placed", "A-9");
    await calendar.advanceTo(onDay(shop, 2, 3));
    await send("ann", "order_shipped", "A-9");
    await send("bo", "order_shipped", "A-8");
    await calendar.advanceTo(onDay(shop, 3, 3));
    await send("bo", "order_refunded", "A-8");
    await calendar.advanceTo(onDay(shop, 10));

    expectLedger(shop, ledger);
    expect(emailsTo(shop, "ann", "checkout1")[0]?.text).toMatch(/Hi ANN,.*3 × Tea rose.*£31\.50.*basket\/81/s);
    // Two journeys wrote to Ann before her order, which counts only for the later email.
    await expectRevenue(shop, "£31.50", { "Abandoned checkout": "£31.50" });
    expect(user.errors).toEqual([]);
  },
);
