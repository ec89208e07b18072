// Connected shops ask which products earn the most. The Shopify shop has imported orders as well as new ones.
import { expect, test } from "vitest";
import { button } from "../support/canvas";
import { expectTexts, saveScreenshot } from "../support/screens";
import { type Business, openBusiness, workspace } from "./support/business";
import { HOUR } from "./support/calendar";
import { connectSegment, connectShopify, connectWooCommerce } from "./support/connection";
import { fern, onDay } from "./support/shop";
import { checkoutBody, type Line, orderBody, ordersExport } from "./support/shopify";
import { wooOrderBody } from "./support/woocommerce";

const largeFern: Line = ["Boston fern", "Large", 2, 12.5];
const smallFern: Line = ["Boston fern", "Small", 1, 7];
const clayPot: Line = ["Clay pot", null, 1, 19.5];

const buyer = (name: string) => ({ email: `${name}@example.com`, firstName: name });

/** Ann is a returning customer, Bo a new one, and Cy leaves his checkout. Tess tests the shop. */
async function trade(shop: Business) {
  const { user, calendar } = shop;
  // No journey uses checkouts here, so those of new visitors would be discarded.
  await shop.server.api.workspaces.update({ workspace, settings: { recordEverything: true }, actor: "Kim" });
  const send = await connectShopify(shop);
  const past = { number: 901, buyer: buyer("ann"), lines: [largeFern, clayPot], placedAt: onDay(shop, -3) };
  await user.link("Import past orders").click();
  await user.page.getByLabel("Orders export").setInputFiles(ordersExport([past]));
  await button(user.page, "Import 1 order").click();
  await user.sees("1 order imported.");

  const now = calendar.now();
  for (const name of ["ann", "bo", "cy"])
    await send("checkouts/create", checkoutBody(buyer(name), [clayPot], now - HOUR), now - HOUR);
  const orders = [
    { number: 1001, buyer: buyer("ann"), lines: [largeFern, smallFern], placedAt: now },
    { number: 1002, buyer: buyer("bo"), lines: [clayPot, largeFern], placedAt: now },
    { number: 1003, buyer: buyer("tess"), lines: [clayPot], placedAt: now, isTest: true },
  ];
  for (const order of orders) {
    for (const topic of ["orders/create", "orders/paid", "orders/create"]) await send(topic, orderBody(order, now));
  }
}

test("a shop sees its revenue by product, and who had bought before", { tags: ["slow"] }, async () => {
  const shop = await openBusiness(fern);
  const { user } = shop;
  await trade(shop);
  const dialog = user.page.getByRole("dialog");
  const choose = (field: string, label: string) =>
    dialog.getByRole("combobox", { name: field, exact: true }).selectOption({ label });
  const bars = dialog.locator("dl > div");

  await user.link("Open Analytics").click();
  await user.button("Which products bring the most revenue?").click();
  await expectTexts(bars, ["Boston fern - Large £75.00", "Clay pot £39.00", "Boston fern - Small £7.00"]);
  await saveScreenshot(user, "shop-products-question");
  await dialog.getByRole("button", { name: "Add card" }).click();
  await user.page.getByRole("link", { name: /£39\.00/ }).click();
  await user.sees("bo@example.com");
  await saveScreenshot(user, "shop-products-records");
  await user.page.goBack();

  await user.button("Add card").click();
  await dialog.getByRole("button", { name: "Bar", exact: true }).click();
  await choose("Group by", "Product and variant");
  await choose("Metric", "Distinct count of a property");
  await choose("Property", "id (event)");
  await expectTexts(bars, ["Boston fern - Large 3", "Clay pot 2", "Boston fern - Small 1"]);
  await saveScreenshot(user, "shop-products-editor");
  expect(await user.accessibilityViolations()).toEqual([]);

  await dialog.getByRole("button", { name: "Funnel" }).click();
  await choose("Add a step", "checkouts.create");
  await choose("Add a step", "Purchase (each order once)");
  await choose("Split by", "Had bought before");
  await dialog.getByRole("group", { name: "Purchase, Had bought before" }).getByText("100").waitFor();
  await dialog.getByRole("group", { name: "Purchase, Had not bought before" }).getByText("50").waitFor();
  await saveScreenshot(user, "shop-bought-before");
  expect(user.errors).toEqual([]);
});

async function expectRevenueByProduct({ user }: Business, expected: string[]) {
  await user.open(`/w/${workspace}/analytics`);
  await user.button("Which products bring the most revenue?").click();
  await expectTexts(user.page.getByRole("dialog").locator("dl > div"), expected);
  expect(user.errors).toEqual([]);
}

test("a WooCommerce shop's products count paid orders, each once", { tags: ["slow"] }, async () => {
  const shop = await openBusiness(fern);
  await shop.server.api.workspaces.update({ workspace, settings: { recordEverything: true }, actor: "Kim" });
  const send = await connectWooCommerce(shop);
  const now = shop.calendar.now();
  const order = (id: number, product: string, total: number) => ({
    ...buyer(`u${id}`),
    id,
    customerId: id,
    product,
    total,
    createdAt: now,
  });

  await send("order.created", wooOrderBody(order(1, "Fern", 99), "pending", now));
  for (const paid of [order(2, "Fern", 12.5), order(3, "Fern", 25), order(4, "Pot", 19.5)]) {
    await send("order.created", wooOrderBody({ ...paid, paidAt: now }, "processing", now));
    await send("order.updated", wooOrderBody({ ...paid, paidAt: now, completedAt: now }, "completed", now));
  }

  await expectRevenueByProduct(shop, ["Fern €37.50", "Pot €19.50"]);
});

test("the products of Segment's orders earn their price times their quantity", { tags: ["slow"] }, async () => {
  const shop = await openBusiness(fern);
  await shop.server.api.workspaces.update({ workspace, settings: { recordEverything: true }, actor: "Kim" });
  const send = await connectSegment(shop);
  const orders = [
    {
      order_id: "1",
      total: 28,
      products: [
        { name: "Fern", price: 19 },
        { name: "Pot", price: 3, quantity: 2 },
      ],
    },
    {
      order_id: "2",
      total: 41,
      products: [
        { name: "Fern", price: 19, quantity: 2 },
        { sku: "7", price: 3 },
      ],
    },
  ];
  for (const order of orders)
    await send({ type: "track", userId: "ann", event: "Order Completed", properties: { ...order, currency: "EUR" } });

  await expectRevenueByProduct(shop, ["Fern €57.00", "Pot €6.00", "Not set €3.00"]);
});
