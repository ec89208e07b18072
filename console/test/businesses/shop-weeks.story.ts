// A Shopify shop's first three weeks: its exports, a form, and webhooks that are all repeated and sometimes swapped.
import { expect, test } from "vitest";
import { button } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import { type Business, openBusiness } from "./support/business";
import { MINUTE } from "./support/calendar";
import { connectShopify } from "./support/connection";
import { expectPlainWords } from "./support/plain-words";
import { expectRevenueOf, type Sale, type SendingJourney } from "./support/revenue";
import {
  confirm,
  createSignUpForm,
  emailsTo,
  expectLedger,
  fern,
  type Ledger,
  onDay,
  reviewLink,
  signUp,
  subjects,
  switchOnFourJourneys,
  waitForEmail,
} from "./support/shop";
import {
  type Buyer,
  checkoutBody,
  consentBody,
  customerBody,
  customersExport,
  type Line,
  type Order,
  orderBody,
  ordersExport,
  refundBody,
  shopTime,
  totalOf,
} from "./support/shopify";

/** What the owner expects. Nobody else may get anything, and the comments say why. */
const ledger: Ledger = {
  // Confirms the form. Shopify later reports her consent too, which starts no second series.
  ann: [
    [0, "confirm"],
    [0, "welcome1"],
    [3, "welcome2"],
    [7, "welcome3"],
  ],
  // Never confirms.
  al: [[0, "confirm"]],
  // Subscribes in Shopify, leaves on day 1, and comes back on day 9.
  bea: [[0, "welcome1"]],
  // Ticks the box on an order, which is fulfilled on day 1.
  cal: [
    [0, "welcome1"],
    [3, "welcome2"],
    [7, "welcome3"],
    [8, "review"],
  ],
  // Ticks the box too, but Shopify then says that her confirmation is pending.
  dee: [],

  // Adds to her checkout, and buys after the first reminder. She is no subscriber, so she is not asked for a review.
  eve: [[0, "checkout1"]],
  // A guest who abandons checkouts on days 0, 4 and 11.
  fay: [
    [0, "checkout1"],
    [1, "checkout2"],
    [11, "checkout1"],
    [12, "checkout2"],
  ],
  // His order overtakes his checkout.
  gus: [],
  // Buys at once, and a checkout update follows the order.
  hal: [],
  // The owner's own trial, with a test order.
  tess: [[0, "checkout1"]],

  // Imported subscribers, who get no welcome. Max has two orders, and a partial refund of the first.
  max: [[8, "review"]],
  // Is refunded before her order is fulfilled.
  rae: [],
  // His refund overtakes his order.
  sol: [],
  // Cancels after her order was fulfilled.
  una: [],

  // Had lapsed before the win-back was switched on, and is not enrolled.
  ida: [],
  // Lapses on day 5, and buys on day 8.
  jon: [[5, "winBack1"]],
  // Lapses on day 5, and stays away.
  lea: [
    [5, "winBack1"],
    [12, "winBack2"],
  ],
  // Lapses on day 5, but never subscribed.
  kay: [],
  // Lapses on day 5, but has unsubscribed in Shopify since the export.
  ned: [],
};

/**
 * Only Eve, Ann and Jon bought after a journey's email. Eve is refunded £19.50 of her £44.50. Ann's renewal and her
 * cancelled order earn nothing, and neither does Jon's unpaid one.
 */
const revenue = { "Abandoned checkout": "£25.00", "Welcome series": "£18.00", "Win-back": "£30.00 and €18.00" };

const anyOf = (...patterns: RegExp[]) => new RegExp(patterns.map(({ source }) => source).join("|"));
const journeys: SendingJourney[] = [
  {
    name: "welcome_series",
    title: "Welcome series",
    subjects: anyOf(subjects.welcome1, subjects.welcome2, subjects.welcome3),
  },
  { name: "abandoned_checkout", title: "Abandoned checkout", subjects: anyOf(subjects.checkout1, subjects.checkout2) },
  { name: "review_request", title: "Review request", subjects: subjects.review },
  { name: "win_back", title: "Win-back", subjects: anyOf(subjects.winBack1, subjects.winBack2) },
];

const people = Object.keys(ledger);
const buyer = (name: string): Buyer => ({
  id: name === "fay" ? undefined : 7_100_000_000_000 + people.indexOf(name),
  email: `${name}@example.com`,
  firstName: name.replace(/^./, (first) => first.toUpperCase()),
});

const bostonFern: Line = ["Boston fern", "Large", 2, 12.5];
const clayPot: Line = ["Clay pot", null, 1, 19.5];
const mister: Line = ["Brass mister", null, 1, 18];
const seeds: Line = ["Meadow seeds", null, 3, 10];

const saleOf = ({ buyer: { email }, placedAt, lines, currency = "GBP", isRenewal, isTest, isUnpaid }: Order): Sale => ({
  who: email.replace(/@.*/, ""),
  at: placedAt,
  total: Number(totalOf(lines)),
  currency,
  isRenewal,
  without: isTest ? "test" : isUnpaid ? "unpaid" : undefined,
});

/** Shopify, which delivers everything twice. */
class Store {
  private readonly orders = new Map<number, Order>();
  /** The shop's own books, by order number. */
  readonly sales = new Map<number, Sale>();

  constructor(
    private readonly shop: Business,
    private readonly deliver: Awaited<ReturnType<typeof connectShopify>>,
  ) {}

  now = () => this.shop.calendar.now();

  async send(topic: string, body: object, time = this.now()) {
    await this.deliver(topic, body, time);
    await this.deliver(topic, body, time);
  }

  consent = (name: string, state: Parameters<typeof consentBody>[1]) =>
    this.send("customers_email_marketing_consent/update", consentBody(buyer(name), state, this.now()));

  checkout = (name: string, lines: Line[], time = this.now(), topic = "checkouts/update") =>
    this.send(topic, checkoutBody(buyer(name), lines, time), time);

  /** Makes an order without announcing it. */
  take(number: number, name: string, lines: Line[], more: Partial<Order> = {}): Order {
    const order = { number, buyer: buyer(name), lines, placedAt: this.now(), ...more };
    this.orders.set(number, order);
    this.sales.set(number, saleOf(order));
    return order;
  }

  async announce(order: Order) {
    if (!order.isUnpaid) await this.send("orders/paid", orderBody(order, order.placedAt), order.placedAt);
    await this.send("orders/create", orderBody(order, order.placedAt), order.placedAt);
  }

  sell = (...order: Parameters<Store["take"]>) => this.announce(this.take(...order));

  fulfil = (number: number) =>
    this.send("orders/fulfilled", orderBody(this.find(number), this.now(), { fulfillment_status: "fulfilled" }));

  async cancel(number: number) {
    const changes = { cancel_reason: "customer", cancelled_at: shopTime(this.now()) };
    await this.send("orders/cancelled", orderBody(this.find(number), this.now(), changes));
    this.sales.set(number, { ...saleOf(this.find(number)), without: "cancelled" });
  }

  async refund(number: number, amount: number) {
    await this.send("refunds/create", refundBody(this.find(number), amount, this.now()));
    this.sales.set(number, { ...saleOf(this.find(number)), refunded: amount });
  }

  private find(number: number): Order {
    const order = this.orders.get(number);
    if (!order) throw new Error(`there is no order ${number}`);
    return order;
  }
}

async function importExports(shop: Business, store: Store) {
  const { user } = shop;
  const { page } = user;
  const connectionPage = page.url();
  const subscribers = ["max", "rae", "sol", "una", "ida", "jon", "lea", "ned"];
  const customers = [...subscribers, "kay"].map((name) => [buyer(name), subscribers.includes(name)] as const);
  await user.link("Import customers").click();
  await page.getByLabel("Contact list").setInputFiles(customersExport(customers));
  await button(page, "Review").click();
  await user.sees("9 new");
  await button(page, "Import").click();
  await user.sees("Import finished");

  const daysAgo = { ida: 200, jon: 85, lea: 85, kay: 85, ned: 85, max: 10 };
  const orders = Object.entries(daysAgo).map(([name, days], index) =>
    store.take(901 + index, name, [bostonFern, clayPot], { placedAt: onDay(shop, -days, 2) }),
  );
  await page.goto(connectionPage);
  await user.link("Import past orders").click();
  await page.getByLabel("Orders export").setInputFiles(ordersExport(orders));
  await button(page, "Import 6 orders").click();
  await user.sees("6 orders imported.");
  await expectPlainWords(user);
}

async function firstDay(shop: Business, store: Store) {
  const { calendar } = shop;
  await store.send("customers/create", customerBody(buyer("bea"), store.now()));
  await store.consent("bea", "subscribed");
  await store.sell(1001, "cal", [mister], { subscribes: true });
  await store.sell(1002, "dee", [mister], { subscribes: true });
  await store.send("customers/update", customerBody(buyer("max"), store.now()));

  const started = store.now();
  for (const name of ["fay", "hal", "tess"]) await store.checkout(name, [bostonFern], started, "checkouts/create");
  await calendar.advanceBy(2 * MINUTE);
  await store.consent("dee", "pending");
  await store.checkout("eve", [bostonFern, clayPot]);
  await store.checkout("eve", [bostonFern], started, "checkouts/create");
  await store.sell(1003, "gus", [seeds]);
  await store.checkout("gus", [seeds], started, "checkouts/create");
  await store.sell(1004, "hal", [bostonFern]);

  await store.sell(1005, "max", [clayPot]);
  await store.sell(1006, "max", [mister]);
  await store.sell(1007, "rae", [seeds]);
  await store.sell(1008, "una", [seeds]);
  const overtaken = store.take(1009, "sol", [seeds]);
  await calendar.advanceBy(MINUTE);
  await store.checkout("hal", [bostonFern]);
  await store.refund(1007, 30);
  await store.refund(1009, 10);
  await store.announce(overtaken);

  await calendar.advanceTo(onDay(shop, 0, 5));
  await store.sell(1010, "eve", [bostonFern, clayPot]);
  await store.send("checkouts/update", checkoutBody(buyer("eve"), [bostonFern], store.now(), { isCompleted: true }));
  await store.sell(1011, "tess", [bostonFern], { isTest: true });
}

async function followingWeeks(shop: Business, store: Store) {
  const reach = (day: number) => shop.calendar.advanceTo(onDay(shop, day, 3));
  await reach(1);
  await store.consent("bea", "unsubscribed");
  await store.consent("ned", "unsubscribed");
  for (const number of [1001, 1002, 1005, 1006, 1007, 1008, 1009, 1010]) await store.fulfil(number);

  await reach(2);
  await store.consent("ann", "subscribed");
  await store.refund(1005, 4);
  await store.refund(1010, 19.5);
  await store.cancel(1008);
  // A replacement parcel.
  await store.fulfil(1006);

  await reach(4);
  await store.sell(1012, "ann", [mister]);
  await store.sell(1014, "ann", [seeds], { isRenewal: true });
  await store.sell(1015, "ann", [bostonFern]);
  await store.checkout("fay", [seeds]);

  await reach(5);
  await store.cancel(1015);
  await waitForEmail(shop, "jon", "winBack1");
  await waitForEmail(shop, "lea", "winBack1");

  await reach(8);
  await store.sell(1013, "jon", [seeds]);
  await store.sell(1016, "jon", [mister], { currency: "EUR" });
  await store.sell(1017, "jon", [clayPot], { isUnpaid: true });

  await reach(9);
  await store.consent("bea", "subscribed");
  await store.fulfil(1001);

  await reach(11);
  await store.checkout("fay", [mister]);
  await reach(21);
}

test("a Shopify shop's customers get exactly the right emails", { tags: ["slow"], timeout: 600_000 }, async () => {
  const shop = await openBusiness(fern);
  const { user } = shop;
  const store = new Store(shop, await connectShopify(shop));
  await importExports(shop, store);
  await switchOnFourJourneys(user);
  await button(user.page, "Enrol 1 existing member…").waitFor();
  await saveScreenshot(user, "shop-win-back");
  expect(await user.accessibilityViolations()).toEqual([]);

  const formUrl = await createSignUpForm(user);
  await user.link("Welcome series").waitFor();
  await signUp(shop, formUrl, "Al");
  await confirm(shop, await signUp(shop, formUrl, "Ann"));

  await firstDay(shop, store);
  await followingWeeks(shop, store);

  expectLedger(shop, ledger);
  for (const { to, text } of shop.inbox().filter(({ subject }) => !subjects.confirm.test(subject))) {
    const { id, firstName } = buyer(to.split("@")[0] ?? "");
    // The guest's checkout has only a shipping address, which does not say who she is.
    expect(text).toContain(`Hi ${id === undefined ? "there" : firstName},`);
  }
  expect(emailsTo(shop, "eve")[0]?.text).toMatch(/2 × Boston fern.*1 × Clay pot.*Checkout total\s+£44\.50/s);
  expect(emailsTo(shop, "fay", "checkout1")[1]?.text).toMatch(/^(?!.*(?:Boston|seeds)).*Brass mister/s);
  expect(emailsTo(shop, "max")[0]?.text).toMatch(/Order #1006.*Brass mister/s);
  expect(emailsTo(shop, "max")[0]?.html).toContain(reviewLink);

  expect(await expectRevenueOf(shop, [...store.sales.values()], journeys)).toEqual(revenue);
  await user.open("/");
  await user.sees("Revenue from emails");
  await saveScreenshot(user, "shop-home");
  expect(user.errors).toEqual([]);
});
