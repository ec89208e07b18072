// A shop that has just connected imports its exports by mouse.
import { expect, test } from "vitest";
import { field } from "../support/canvas";
import { expectFitsPhone, saveScreenshot } from "../support/screens";
import type { User } from "../support/user";
import { openBusiness, workspace } from "./support/business";
import { connectShopify } from "./support/connection";

const company = { name: "Fern & Fig", domain: "fern.example", address: "1 Market Street, Leeds", colour: "#2f6f4f" };

const upload = (user: User, label: string, rows: string[]) =>
  user.page
    .getByLabel(label, { exact: true })
    .setInputFiles({ name: "export.csv", mimeType: "text/csv", buffer: Buffer.from(rows.join("\n")) });

test("a shop imports its past orders, its customers and another list of items", { tags: ["slow"] }, async () => {
  const business = await openBusiness(company);
  const { user, server, calendar } = business;
  const send = await connectShopify(business);
  const daysAgo = (days: number) => new Date(calendar.now() - days * 86_400_000).toISOString();
  const customer = { id: 7210448301122, email: "ann@example.org" };
  await send("orders/create", { id: 5003, name: "#1003", total_price: "9.50", currency: "EUR", customer });

  await user.click(user.link("Import past orders"));
  await user.sees("In Shopify, open Orders");
  await upload(user, "Orders export", [
    "Name,Email,Accepts Marketing,Currency,Total,Created at,Lineitem quantity,Lineitem name,Lineitem price,Cancelled at,Id",
    `#1003,ann@example.org,no,EUR,9.50,${daysAgo(0)},1,Cap,9.50,,5003`,
    `#1002,bo@example.org,no,EUR,20.00,${daysAgo(3)},1,Mug,20.00,${daysAgo(2)},5002`,
    `#1001,bo@example.org,no,EUR,54.50,${daysAgo(0)},2,Mug,20.00,,5001`,
    `#1001,bo@example.org,,,,${daysAgo(0)},1,Cap,9.50,,`,
  ]);
  await user.sees("2 orders · 2 customers · €64.00");
  await user.sees("These orders are left out: 1 cancelled.");
  await saveScreenshot(user, "order-import");
  await expectFitsPhone(user, "order-import");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Import 2 orders"));
  await user.sees("1 order imported. 1 skipped as already here.");

  // A webhook that arrives after the import adds no revenue.
  const late = { id: 5001, name: "#1001", total_price: "54.50", currency: "EUR", email: "bo@example.org" };
  await send("orders/create", late);
  await user.click(user.link("Open Analytics"));
  await user.click(user.button("How much revenue did we make each month?"));
  await user.page.getByRole("dialog").getByText("€64.00").first().waitFor({ state: "attached", timeout: 15_000 });
  await user.page.getByRole("dialog").getByText("€80", { exact: true }).waitFor();

  await user.open(`/w/${workspace}/customers/import`);
  await upload(user, "Contact list", ["ID,Email", "7210448301123,bo@example.org"]);
  await user.sees("First choose the ID columns");
  expect(await user.button("Review").isDisabled()).toBe(true);
  await saveScreenshot(user, "customer-import-ids");
  await field(user.page, "Shopify ID column").selectOption("ID");
  await user.page.getByRole("row", { name: /bo@example.org.*shopify_id 7210448301123/ }).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);

  await user.open(`/w/${workspace}/orders/import`);
  const items = ["Mug", "Cap", "Pen"].map((product) => `77,cy@example.org,2026-03-01,${product},10`);
  await upload(user, "Orders export", ["Order,Email,Date,Product,Amount", ...items]);
  await user.sees("could be the order's total or each item's amount");
  await field(user.page, "Each row’s amount").selectOption("Amount");
  await user.sees("1 order · 1 customer · 30.00");
  await saveScreenshot(user, "order-import-gathered");
  await user.click(user.button("Import 1 order"));
  await user.sees("1 order imported.");

  const { types } = await server.api.catalogue.listTypes({ workspace });
  expect(types.flatMap(({ data }) => data.map(({ path }) => path))).toContain("items");
  expect(business.inbox()).toEqual([]);
  expect(user.errors).toEqual([]);
});
