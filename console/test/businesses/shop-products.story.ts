// A Shopify shop asks which products earn the most, over its imported orders and its new ones.
import { expect, test } from "vitest";
import { button } from "../support/canvas";
import { expectTexts, saveScreenshot } from "../support/screens";
import { type Business, openBusiness, workspace } from "./support/business";
import { HOUR } from "./support/calendar";
import { connectShopify } from "./support/connection";
import { fern, onDay } from "./support/shop";
import { checkoutBody, type Line, orderBody, ordersExport } from "./support/shopify";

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
