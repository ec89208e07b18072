// The welcome series needs nothing, so nothing about a running business may make it warn.
import { expect, test } from "vitest";
import { openBusiness, workspace } from "../businesses/support/business";
import { connectShopify } from "../businesses/support/connection";
import { createSignUpForm, fern, switchOnWelcome } from "../businesses/support/shop";
import { orderBody } from "../businesses/support/shopify";
import { send } from "../support/world";

test.each(["a shop", "its own signals"])(
  "the welcome series switches on without a warning in a workspace with %s",
  { tags: ["slow"], timeout: 180_000 },
  async (kind) => {
    const shop = await openBusiness(fern);
    const { user, server, calendar } = shop;
    if (kind === "a shop") {
      const deliver = await connectShopify(shop);
      const buyer = { id: 1, email: "ann@example.com", firstName: "Ann" };
      const order = { number: 1, buyer, lines: [["Fern", null, 1, 12]] as const, placedAt: calendar.now() };
      await deliver("orders/create", orderBody(order, order.placedAt));
    }
    await send(server.api, [{ who: "bo@example.com", type: "app.opened", ago: 0 }], workspace);
    await createSignUpForm(user);

    await user.open(`/w/${workspace}/new-journey/welcome_series`);
    await user.button("Switch on").click({ trial: true });
    expect(await user.page.getByRole("main").locator("[data-tone=warn]").allInnerTexts()).toEqual([]);
    await switchOnWelcome(user);
    expect(user.errors).toEqual([]);
  },
);
