// Shopify's webhooks and exports, with the fields and types of its documented samples. Times are in milliseconds.

export interface Buyer {
  /** Absent for a guest, who has no customer record. */
  id?: number;
  email: string;
  firstName: string;
}

export type Line = readonly [title: string, variant: string | null, quantity: number, price: number];

export interface Order {
  number: number;
  buyer: Buyer;
  lines: readonly Line[];
  placedAt: number;
  /** The buyer ticked the box for marketing. */
  subscribes?: boolean;
  isTest?: boolean;
  /** By default, GBP. */
  currency?: string;
  /** It awaits a bank transfer. */
  isUnpaid?: boolean;
  /** A subscription placed it. */
  isRenewal?: boolean;
}

/** In the shop's own time zone, which is five hours behind UTC. */
export const shopTime = (time: number) => `${new Date(time - 5 * 3_600_000).toISOString().slice(0, 19)}-05:00`;

export const totalOf = (lines: readonly Line[]) =>
  lines.reduce((sum, [, , quantity, price]) => sum + quantity * price, 0).toFixed(2);

const orderId = ({ number }: Order) => 5_820_982_910_000 + number;

const lineItems = (lines: readonly Line[]) =>
  lines.map(([title, variant, quantity, price], index) => ({
    id: 14_487_817_672_000 + index,
    product_id: 7_632_910_392 + index,
    title,
    variant_title: variant,
    quantity,
    price: price.toFixed(2),
    requires_shipping: true,
    tax_lines: [],
  }));

/** Every parcel is a present, so its name must never reach an email. */
const shippingAddress = { first_name: "Granny", last_name: "Smith", address1: "4 Orchard Row", country_code: "GB" };

const embeddedCustomer = ({ id, email, firstName }: Buyer, time: number) =>
  id === undefined
    ? null
    : {
        id,
        email,
        first_name: firstName,
        last_name: "Green",
        state: "disabled",
        phone: null,
        updated_at: shopTime(time),
        admin_graphql_api_id: `gid://shopify/Customer/${id}`,
      };

export const customerBody = (buyer: Buyer, time: number) => ({ ...embeddedCustomer(buyer, time), addresses: [] });

export const consentBody = ({ id, email }: Buyer, state: "subscribed" | "pending" | "unsubscribed", time: number) => ({
  customer_id: id,
  email_address: email,
  email_marketing_consent: { state, opt_in_level: "single_opt_in", consent_updated_at: shopTime(time) },
});

interface CheckoutOptions {
  token?: string;
  isCompleted?: boolean;
}

export function checkoutBody(buyer: Buyer, lines: readonly Line[], time: number, options: CheckoutOptions = {}) {
  const { token = `c${buyer.firstName.toLowerCase()}`, isCompleted = false } = options;
  return {
    id: 29_981_820_079_255,
    token,
    email: buyer.email,
    buyer_accepts_marketing: false,
    updated_at: shopTime(time),
    completed_at: isCompleted ? shopTime(time) : null,
    currency: "GBP",
    presentment_currency: "GBP",
    total_price: totalOf(lines),
    line_items: lineItems(lines),
    abandoned_checkout_url: `https://fern.test/checkouts/${token}/recover?key=k1&locale=en`,
    shipping_address: shippingAddress,
    customer: embeddedCustomer(buyer, time),
  };
}

export const orderBody = (order: Order, time: number, changes: Record<string, unknown> = {}) => ({
  id: orderId(order),
  name: `#${order.number}`,
  order_number: order.number,
  email: order.buyer.email,
  contact_email: order.buyer.email,
  buyer_accepts_marketing: order.subscribes ?? false,
  test: order.isTest ?? false,
  created_at: shopTime(order.placedAt),
  updated_at: shopTime(time),
  cancelled_at: null,
  source_name: order.isRenewal ? "subscription_contract" : "web",
  currency: order.currency ?? "GBP",
  presentment_currency: order.currency ?? "GBP",
  total_price: totalOf(order.lines),
  financial_status: order.isUnpaid ? "pending" : "paid",
  fulfillment_status: null,
  order_status_url: `https://fern.test/orders/${order.number}/authenticate?key=k2`,
  line_items: lineItems(order.lines),
  refunds: [],
  billing_address: { first_name: order.buyer.firstName, last_name: "Green", country_code: "GB" },
  shipping_address: shippingAddress,
  customer: embeddedCustomer(order.buyer, order.placedAt),
  ...changes,
});

/** A refund names only its order, and no customer. */
export const refundBody = (order: Order, amount: number, time: number) => ({
  id: 890_088_186_000 + order.number,
  order_id: orderId(order),
  created_at: shopTime(time),
  note: "Damaged in the post",
  refund_line_items: [],
  transactions: [{ order_id: orderId(order), kind: "refund", status: "success", amount: amount.toFixed(2) }],
});

const csvFile = (name: string, rows: readonly (readonly (string | number)[])[]) => ({
  name,
  mimeType: "text/csv",
  buffer: Buffer.from(rows.map((row) => `${row.join(",")}\n`).join("")),
});

/** Shopify puts an apostrophe before each ID, so that spreadsheets keep it as text. */
export const customersExport = (customers: readonly (readonly [Buyer, subscribed: boolean])[]) =>
  csvFile("customers_export.csv", [
    ["Customer ID", "First Name", "Last Name", "Email", "Accepts Email Marketing", "Total Spent", "Tax Exempt"],
    ...customers.map(([{ id, firstName, email }, subscribed]) => [
      `'${id}`,
      firstName,
      "Green",
      email,
      subscribed ? "yes" : "no",
      "0.00",
      "no",
    ]),
  ]);

/** One row for each line. Only an order's first row has its total and ID. */
export function ordersExport(orders: readonly Order[]) {
  const rowsOf = (order: Order) =>
    order.lines.map(([title, variant, quantity, price], index) => {
      const createdAt = shopTime(order.placedAt).replace("T", " ").replace("-05:00", " -0500");
      const once = (value: string | number) => (index === 0 ? value : "");
      const money = [once("paid"), once("GBP"), once(totalOf(order.lines))];
      const line = [quantity, variant ? `${title} - ${variant}` : title, price.toFixed(2)];
      return [`#${order.number}`, order.buyer.email, ...money, createdAt, ...line, once(orderId(order))];
    });
  const money = ["Financial Status", "Currency", "Total"];
  const line = ["Lineitem quantity", "Lineitem name", "Lineitem price"];
  return csvFile("orders_export.csv", [
    ["Name", "Email", ...money, "Created at", ...line, "Id"],
    ...orders.flatMap(rowsOf),
  ]);
}
