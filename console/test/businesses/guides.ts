// Follows the manual's guides for a shop, a software company and a consultancy by mouse, up to each one's first result.
import type { Browser, Locator } from "playwright-core";
import { expect } from "vitest";
import { button } from "../support/canvas";
import type { User } from "../support/user";
import { openBusiness, workspace } from "./support/business";
import { DAY, HOUR, MINUTE } from "./support/calendar";
import {
  connectCalendly,
  connectSegment,
  connectShopify,
  connectStripe,
  connectZohoBooks,
  connectZohoCrm,
  connectZohoDesk,
} from "./support/connection";
import { galleryCard, openGallery, switchOn } from "./support/gallery";
import { expectMessages, revenueOnPage } from "./support/outcomes";
import { expectLedger, expectRevenue, fern, switchOnFourJourneys } from "./support/shop";
import { checkoutBody, customerBody, type Line, orderBody } from "./support/shopify";
import { customerEvent, invoiceEvent } from "./support/stripe";
import { dealRecord, invoicePayload } from "./support/zoho";

/** Is called where a guide shows a picture, which is cropped to `parts` if there are any. */
export type ShowPicture = (user: User, file: string, parts?: Locator[]) => Promise<void>;

const panel = ({ page }: User, name: string | RegExp) => page.getByRole("region", { name });

/** Opens a ready journey's page in the gallery, and returns the parts that show its questions and its first email. */
async function readReadyJourney(user: User, title: string, subject: string) {
  await openGallery(user);
  await galleryCard(user, title).getByRole("link", { name: title, exact: true }).click();
  await button(user.page, "Switch on").waitFor();
  // Reloading removes the toasts of earlier steps.
  await user.page.reload();
  await user.sees(subject);
  return [panel(user, "Set up"), panel(user, "Preview with sample data")];
}

async function followShopGuide(showPicture: ShowPicture, browser?: Browser) {
  const shop = await openBusiness(fern, browser);
  const { user, calendar } = shop;
  const send = await connectShopify(shop);
  const lines: Line[] = [["Boston fern", "Large", 2, 12.5]];
  const ann = { id: 7_100_000_000_001, email: "ann@example.com", firstName: "Ann" };
  await send("customers/create", customerBody(ann, calendar.now()));
  await send("orders/create", orderBody({ number: 1001, buyer: ann, lines, placedAt: calendar.now() }, calendar.now()));
  await user.page.reload();
  const events = panel(user, "Events to subscribe to in Shopify");
  await events.scrollIntoViewIfNeeded();
  await showPicture(user, "shop-events.png", [events]);

  const checkout = await readReadyJourney(user, "Abandoned checkout", "You left something in your cart");
  await showPicture(user, "shop-journey.png", checkout);
  await switchOnFourJourneys(user);

  const eve = { id: 7_100_000_000_002, email: "eve@example.com", firstName: "Eve" };
  await send("checkouts/create", checkoutBody(eve, lines, calendar.now()));
  await calendar.advanceBy(1.25 * HOUR);
  // Shopify's times are whole seconds, so an order at once could be dated before the email.
  await calendar.advanceBy(MINUTE);
  await send("orders/create", orderBody({ number: 1002, buyer: eve, lines, placedAt: calendar.now() }, calendar.now()));
  expectLedger(shop, { eve: [[0, "checkout1"]] });
  await expectRevenue(shop, "£25.00", {});
  await user.page.getByRole("row", { name: /Abandoned checkout.*£25\.00/ }).waitFor();
  await showPicture(user, "shop-revenue.png");
  expect(user.errors).toEqual([]);
}

async function followSoftwareGuide(showPicture: ShowPicture, browser?: Browser) {
  const company = { name: "Plotline", domain: "plotline.test", address: "8 Quay Street, Leeds", colour: "#4338ca" };
  const business = await openBusiness(company, browser);
  const { user, calendar } = business;
  const stripe = await connectStripe(business);
  const segment = await connectSegment(business);
  const email = "ada@example.org";
  await segment({ type: "identify", userId: "u-ada", traits: { email, name: "Ada Brook" } });
  await stripe(customerEvent("created", "ada", email, calendar.now()));

  await openGallery(user);
  const cards = ["Trial ending", "Failed payment", "Receipt"].map((title) => galleryCard(user, title));
  await showPicture(user, "software-gallery.png", cards);
  // A receipt would fetch its PDF from Stripe, so receipts.story.ts tests that journey with local hosts.
  await switchOn(user, "Trial ending");
  await switchOn(user, "Failed payment");

  const renewal = { of: "ada", number: 2, amount: 4_900, email, createdAt: calendar.now() };
  await stripe(invoiceEvent("payment_failed", renewal, calendar.now()));
  await calendar.advanceBy(1.25 * HOUR);
  await stripe(invoiceEvent("paid", renewal, calendar.now()));
  const [notice] = expectMessages(business, { notice: /didn’t go through/ }, [[0, "ada", "notice"]])(
    0,
    "ada",
    "notice",
  );
  expect(notice?.text).toContain("Hi Ada,");
  expect(await revenueOnPage(business, "failed_payment")).toMatch(/^US\$49(\.00)? from 1 order/);
  await showPicture(user, "software-revenue.png");
  expect(user.errors).toEqual([]);
}

async function followConsultancyGuide(showPicture: ShowPicture, browser?: Browser) {
  const company = { name: "Harbour Advisory", domain: "harbour.test", address: "2 Kade, Utrecht", colour: "#0f766e" };
  const business = await openBusiness(company, browser);
  const { user, calendar } = business;
  const crm = await connectZohoCrm(business);
  const books = await connectZohoBooks(business);
  await connectZohoDesk(business);
  await connectCalendly(business);

  await user.page.setViewportSize({ width: 1180, height: 800 });
  const onboarding = await readReadyJourney(user, "Onboarding after a won deal", "Welcome aboard");
  await showPicture(user, "consultancy-journey.png", onboarding);
  await switchOn(user, "Onboarding after a won deal");
  await switchOn(user, "Appointment reminder");

  const ada = { number: 1, firstName: "Ada", email: "ada@example.org" };
  await crm("Deal won", dealRecord(ada, 4_800, "sam@harbour.test", calendar.now()));
  await calendar.advanceBy(DAY);
  await books(invoicePayload(ada, "sent", 4_800, calendar.now() - MINUTE));
  await books(invoicePayload(ada, "paid", 4_800, calendar.now()));
  expectMessages(business, { welcome: /^Welcome aboard/ }, [[0, "ada", "welcome"]]);
  expect(await revenueOnPage(business, "onboarding")).toMatch(/^€4,800(\.00)? from 1 order/);

  // The browser's clock is a script, which logs errors in the sandboxed email previews of a journey's page.
  await user.open(`/w/${workspace}/customers#email=${ada.email}`);
  await user.page.clock.setSystemTime(calendar.now());
  await user.page.reload();
  await user.sees(/Invoice paid/);
  await user.page.setViewportSize({ width: 1280, height: 1100 });
  await showPicture(user, "consultancy-client.png", [panel(user, /^Record in Onboarding/), panel(user, "Timeline")]);
  expect(user.errors).toEqual([]);
}

/** By the name of each guide's page in docs/guides. */
export const businessGuides = {
  shop: followShopGuide,
  software: followSoftwareGuide,
  consultancy: followConsultancyGuide,
};
