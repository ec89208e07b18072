// A Shopify shop's first ten minutes, and its first recovered sale.
import { expect, test } from "vitest";
import { saveScreenshot } from "../support/screens";
import { openBusiness } from "./support/business";
import { HOUR, MINUTE } from "./support/calendar";
import { connectShopify } from "./support/connection";
import { openGallery } from "./support/gallery";
import { emailsTo, expectLedger, expectRevenue, fern, switchOnFourJourneys } from "./support/shop";
import { checkoutBody, type Line, orderBody } from "./support/shopify";

test("a shop connects Shopify and switches on four journeys in at most 30 steps, and recovers a checkout", async () => {
  const shop = await openBusiness(fern);
  const { user, calendar } = shop;
  const send = await connectShopify(shop);
  await switchOnFourJourneys(user);
  expect(user.clicks).toBeLessThanOrEqual(30);
  await saveScreenshot(user, "shop-switched-on");
  await openGallery(user);
  await expect.poll(() => user.page.getByText("On", { exact: true }).count()).toBe(4);
  await saveScreenshot(user, "shop-gallery");

  const buyer = { id: 7_100_000_000_001, email: "eve@example.com", firstName: "Eve" };
  const lines: Line[] = [["Boston fern", "Large", 2, 12.5]];
  await send("checkouts/create", checkoutBody(buyer, lines, calendar.now()));
  await calendar.advanceBy(1.25 * HOUR);
  expectLedger(shop, { eve: [[0, "checkout1"]] });
  expect(emailsTo(shop, "eve")[0]?.text).toMatch(/Hi Eve,.*2 × Boston fern.*Large.*£25\.00.*checkouts\/ceve\/recover/s);

  // Shopify's times are whole seconds, so an order at once could be dated before the email.
  await calendar.advanceBy(MINUTE);
  await send("orders/create", orderBody({ number: 1001, buyer, lines, placedAt: calendar.now() }, calendar.now()));
  await expectRevenue(shop, "£25.00", { "Abandoned checkout": "£25.00" });
  expect(user.errors).toEqual([]);
});
