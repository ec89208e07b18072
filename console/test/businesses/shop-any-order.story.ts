// A shop's awkward situations, each in every order in which its webhooks can arrive.
import { expect, test } from "vitest";
import { button } from "../support/canvas";
import { openBusiness } from "./support/business";
import { MINUTE } from "./support/calendar";
import { connectShopify, connectWooCommerce } from "./support/connection";
import { expectLedger, fern, forEveryone, type Ledger, onDay, switchOnCheckout, switchOnReview } from "./support/shop";
import { type Buyer, checkoutBody, consentBody, customersExport, type Line, orderBody } from "./support/shopify";
import { inEveryOrder } from "./support/shuffle";
import { wooOrderBody } from "./support/woocommerce";

const lines: Line[] = [["Boston fern", null, 1, 12.5]];
const bothReminders: Ledger[string] = [
  [0, "checkout1"],
  [1, "checkout2"],
];

/** Gives each name the same number every time. */
function numbering() {
  const numbers = new Map<string, number>();
  return (name: string) => {
    if (!numbers.has(name)) numbers.set(name, 1_001 + numbers.size);
    return numbers.get(name) ?? 0;
  };
}

test("a Shopify shop chases nobody who paid, in any order", { tags: ["slow"], timeout: 600_000 }, async () => {
  const shop = await openBusiness(fern);
  const { user, calendar } = shop;
  const deliver = await connectShopify(shop);
  const connectionPage = user.page.url();
  await switchOnCheckout(user);
  await switchOnReview(user, forEveryone);

  const numberOf = numbering();
  const start = calendar.now() - 10 * MINUTE;
  const buyer = (name: string): Buyer => ({ id: numberOf(name), email: `${name}@example.com`, firstName: name });
  const send = (topic: string, minute: number, body: (time: number) => object, headers?: object) => () =>
    deliver(topic, body(start + minute * MINUTE), start + minute * MINUTE, headers);
  const checkout = (minute: number, name: string, token = name, changes = {}, headers?: object) =>
    send(
      "checkouts/update",
      minute,
      (time) => ({ ...checkoutBody(buyer(name), lines, time, { token }), ...changes }),
      headers,
    );
  const order = (name: string, number: string, time: number) => ({
    number: numberOf(number),
    buyer: buyer(name),
    lines,
    placedAt: time,
  });
  const ledger: Ledger = {};

  // Ann corrects her address and pays. Bo corrects his and leaves, so only the right one is reminded.
  await inEveryOrder("ann", (name) => [
    checkout(0, `${name}.typo`, name),
    checkout(1, name),
    send("orders/create", 2, (time) => orderBody(order(name, `#${name}`, time), time, { checkout_token: name })),
  ]);
  for (const name of await inEveryOrder("bo", (one) => [checkout(0, `${one}.typo`, one), checkout(1, one)]))
    ledger[name] = bothReminders;

  // Nobody abandons the till's checkout, a draft order's, or Shopify's sample.
  await checkout(0, "till", "till", { source_name: "pos" })();
  await checkout(0, "draft", "draft", { source_name: "shopify_draft_order" })();
  await checkout(0, "sample", "sample", {}, { "x-shopify-test": "true" })();

  // Cy's subscription renews three times, and he is asked about it once.
  const renewal = (name: string, minute: number) => async () => {
    const renewed = (time: number) => ({ ...order(name, `#${name}${minute}`, time), isRenewal: true });
    await send("orders/fulfilled", minute, (time) => orderBody(renewed(time), time))();
    await calendar.settle();
  };
  for (const name of await inEveryOrder("cy", (one) => [0, 1, 2].map((minute) => renewal(one, minute))))
    ledger[name] = [[7, "review"]];

  // The export says “no” for all three. Di subscribes before it is imported, Ed afterwards, and Flo never does.
  const subscribe = (name: string) =>
    deliver("customers_email_marketing_consent/update", consentBody(buyer(name), "subscribed", start), start);
  await subscribe("di");
  await user.page.goto(connectionPage);
  await user.link("Import customers").click();
  const exported = customersExport(["di", "ed", "flo"].map((name) => [buyer(name), false]));
  await user.page.getByLabel("Contact list").setInputFiles(exported);
  await button(user.page, "Review").click();
  await button(user.page, "Import").click();
  await user.sees("Import finished");
  await subscribe("ed");
  for (const name of ["di", "ed", "flo"]) await checkout(5, name)();

  await calendar.advanceTo(onDay(shop, 9));
  expectLedger(shop, { ...ledger, di: bothReminders, ed: bothReminders });
  expect(user.errors).toEqual([]);
});

test("a WooCommerce shop's own status brings its review request", { tags: ["slow"], timeout: 300_000 }, async () => {
  const shop = await openBusiness(fern);
  const { user, calendar } = shop;
  const deliver = await connectWooCommerce(shop, { fulfilledStatuses: "shipped" });
  await switchOnReview(user, forEveryone);

  const numberOf = numbering();
  const [paidAt, shippedAt] = [onDay(shop, -2), calendar.now()];
  const buyers = await inEveryOrder("gil", (name) => {
    const details = { id: numberOf(name), email: `${name}@example.com`, firstName: name, customerId: 0 };
    const order = { ...details, product: "Fern", total: 12, createdAt: paidAt, paidAt };
    return [
      () => deliver("order.created", wooOrderBody(order, "processing", paidAt)),
      () => deliver("order.updated", wooOrderBody(order, "shipped", shippedAt)),
    ];
  });

  await calendar.advanceTo(onDay(shop, 9));
  expectLedger(shop, Object.fromEntries(buyers.map((name) => [name, [[7, "review"] as const]])));
  expect(user.errors).toEqual([]);
});
