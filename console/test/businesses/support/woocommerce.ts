// WooCommerce's webhooks, with the fields and types of its documented samples. Times are in milliseconds.

export interface WooOrder {
  id: number;
  email: string;
  firstName: string;
  /** 0 for a guest. */
  customerId: number;
  /** As WooCommerce sends it, with HTML entities. */
  product: string;
  total: number;
  createdAt: number;
  paidAt?: number;
  completedAt?: number;
  refunded?: number;
}

type Status = "pending" | "processing" | "completed" | "cancelled" | "refunded" | "shipped";

/** UTC, but without a zone. */
const wooTime = (time: number | undefined) => (time === undefined ? null : new Date(time).toISOString().slice(0, 19));

export const wooOrderBody = (order: WooOrder, status: Status, time: number) => ({
  id: order.id,
  parent_id: 0,
  number: String(order.id),
  created_via: "checkout",
  status,
  currency: "EUR",
  date_created_gmt: wooTime(order.createdAt),
  date_modified_gmt: wooTime(time),
  date_paid_gmt: wooTime(order.paidAt),
  date_completed_gmt: wooTime(order.completedAt),
  total: order.total.toFixed(2),
  customer_id: order.customerId,
  billing: { first_name: order.firstName, last_name: "Brown", email: order.email, phone: "", country: "IE" },
  shipping: { first_name: "Granny", last_name: "Smith", country: "IE" },
  line_items: [{ id: 315, name: order.product, quantity: 1, total: order.total.toFixed(2), price: order.total }],
  refunds: order.refunded ? [{ id: order.id + 500, reason: "", total: (-order.refunded).toFixed(2) }] : [],
  meta_data: [],
});
