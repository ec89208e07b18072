import { expect, test } from "vitest";
import { currencyKeys, findCurrencyProperty, withSenderUnit } from "./currencies";

test("Stripe's cents are not shown as dollars", () => {
  const keys = currencyKeys("usd", "event.currency");
  expect(withSenderUnit(keys, "stripe.invoice.paid").unit).toEqual({ suffix: "USD cents" });
  expect(withSenderUnit(keys, "shop.paid").unit).toEqual({ currency: "USD" });
});

test("an amount takes the nearest currency, and never that of another object", () => {
  const properties = ["event.coupon.currency", "event.currency", "event.price.currency_code"];
  expect(findCurrencyProperty("event.price.amount", properties)).toBe("event.price.currency_code");
  expect(findCurrencyProperty("event.cart.total", properties)).toBe("event.currency");
  expect(findCurrencyProperty("event.total", ["event.coupon.currency"])).toBeUndefined();
});

test("a card for a shop with one currency will not add a second one later", () => {
  expect(currencyKeys("usd", "event.currency", true)).toEqual({
    where: { "event.currency": ["usd", null] },
    unit: { currency: "USD" },
  });
});
