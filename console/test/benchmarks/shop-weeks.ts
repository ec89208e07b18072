// The shop's trade, week by week: Shopify's webhooks, sign-ups, the journeys' emails and a newsletter with its readers.
import { createHash, createHmac } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { Audiences } from "../../src/api/generated/sojourn/v1/audiences_pb";
import { BroadcastState } from "../../src/api/generated/sojourn/v1/broadcasts_pb";
import { Hooks } from "../../src/api/generated/sojourn/v1/hooks_pb";
import { DAY, HOUR, MINUTE } from "../businesses/support/calendar";
import { post } from "../businesses/support/connection";
import {
  checkoutBody,
  consentBody,
  customerBody,
  type Order,
  orderBody,
  refundBody,
} from "../businesses/support/shopify";
import { htmlPartOf } from "../support/relay";
import { workspace } from "../support/world";
import { type ShopNode, waitUntil } from "./shop-node";
import { buyer, isImportedSubscriber, product, SIGNING_KEY } from "./shop-setup";

/** The chance of each thing in a week, for a customer or for whoever took the step before. */
const chances = {
  checksOut: 0.12,
  ordersAtOnce: 0.4,
  ordersAfterReminder: 0.2,
  isRefunded: 0.05,
  editsProfile: 0.03,
  unsubscribes: 0.003,
  opens: 0.3,
  clicks: 0.15,
};
const PARALLEL_REQUESTS = 8;

async function forEachInParallel<T>(items: T[], work: (item: T) => Promise<unknown>) {
  const queue = items.values();
  const worker = async () => {
    for (const item of queue) await work(item);
  };
  await Promise.all(Array.from({ length: PARALLEL_REQUESTS }, worker));
}

export const newsletterName = (week: number) => `news-${week}`;

export class Week {
  private readonly transport;
  private readonly everyone: number[];

  constructor(
    private readonly node: ShopNode,
    private readonly week: number,
    customers: number,
  ) {
    this.transport = createGrpcWebTransport({ baseUrl: node.server.url });
    this.everyone = Array.from({ length: customers }, (_, customer) => customer);
  }

  /** Takes exactly seven days of the server's time, and ends a day after the newsletter. Returns the number of emails. */
  async trade(testsSubjects: boolean): Promise<number> {
    const { node } = this;
    const end = node.now() + 7 * DAY;
    await this.advanceBy(5 * DAY);
    await this.changeProfiles();
    const shoppers = this.everyone.filter((customer) => this.happens("checksOut", customer));
    await forEachInParallel(shoppers, (customer) => this.checkOut(customer));
    const buyers = shoppers.filter((customer) => this.happens("ordersAtOnce", customer));
    const orders = await this.placeOrders(buyers);

    await this.advanceBy(DAY);
    await this.sendNewsletter(testsSubjects);
    const reminded = shoppers.filter((one) => !buyers.includes(one) && this.happens("ordersAfterReminder", one));
    const emails = await this.readEmails();
    orders.push(...(await this.placeOrders(reminded)));
    await forEachInParallel(orders, (order) => this.fulfil(order));

    await this.advanceBy(end - node.now());
    return emails + (await this.readEmails());
  }

  /** The same week always has the same events. */
  private happens(what: keyof typeof chances, who: number | string): boolean {
    const hash = createHash("sha256").update(`${this.week} ${what} ${who}`).digest();
    return hash.readUInt32BE() / 2 ** 32 < chances[what];
  }

  /** Moves the clock, and waits for the timers and emails that have become due. */
  private async advanceBy(duration: number) {
    const { node } = this;
    node.advanceBy(duration);
    await waitUntil("the timers and their emails", async () => {
      const received = node.relay.received.length;
      const isOverdue = (await node.metric("sojourn_timer_overdue_seconds")) > 0;
      await sleep(200);
      const isSending = (await node.metric("sojourn_email_waiting")) > 0 || node.relay.received.length > received;
      return !isOverdue && !isSending;
    });
  }

  private hookUrls = new Map<string, string>();

  private async hookUrl(name: string): Promise<string> {
    const url = this.hookUrls.get(name) ?? (await createClient(Hooks, this.transport).get({ workspace, name })).address;
    this.hookUrls.set(name, url);
    return url;
  }

  private async sendWebhook(topic: string, payload: object, time = this.node.now()) {
    const body = JSON.stringify(payload);
    await post(await this.hookUrl("shopify"), body, {
      "x-shopify-topic": topic,
      "x-shopify-event-id": createHash("sha256").update(`${topic}${body}`).digest("hex").slice(0, 32),
      "x-shopify-triggered-at": new Date(time).toISOString(),
      "x-shopify-hmac-sha256": createHmac("sha256", SIGNING_KEY).update(body).digest("base64"),
    });
  }

  /** Only existing customers sign up, so that the two ages differ in their history alone. */
  private async changeProfiles() {
    await forEachInParallel(this.everyone, async (customer) => {
      const person = buyer(customer);
      const now = this.node.now();
      if (this.happens("editsProfile", customer)) await this.sendWebhook("customers/update", customerBody(person, now));

      if (isImportedSubscriber(customer) && this.happens("unsubscribes", customer))
        await this.sendWebhook("customers_email_marketing_consent/update", consentBody(person, "unsubscribed", now));
      // The form limits the submissions for each address, so the others take turns through the year.
      if (!isImportedSubscriber(customer) && customer % 52 === this.week % 52)
        await post(await this.hookUrl("news"), JSON.stringify({ email: person.email }), { accept: "application/json" });
    });
  }

  private basket(customer: number) {
    return Array.from({ length: 1 + (customer % 3) }, (_, line) => product(customer + this.week + 11 * line));
  }

  private async checkOut(customer: number) {
    const options = { token: `c${this.week}x${customer}` };
    for (const [topic, minutesAgo] of [
      ["create", 6],
      ["update", 4],
      ["update", 2],
    ] as const) {
      const time = this.node.now() - minutesAgo * MINUTE;
      const body = checkoutBody(buyer(customer), this.basket(customer), time, options);
      await this.sendWebhook(`checkouts/${topic}`, body, time);
    }
  }

  private async placeOrders(customers: number[]): Promise<Order[]> {
    const orders = customers.map((customer) => ({
      number: this.week * this.everyone.length + customer,
      buyer: buyer(customer),
      lines: this.basket(customer),
      placedAt: this.node.now(),
    }));
    await forEachInParallel(orders, (order) => this.sendWebhook("orders/create", orderBody(order, order.placedAt)));
    return orders;
  }

  private async fulfil(order: Order) {
    const { now } = this.node;
    await this.sendWebhook("orders/fulfilled", orderBody(order, now(), { fulfillment_status: "fulfilled" }));
    if (this.happens("isRefunded", order.number)) await this.sendWebhook("refunds/create", refundBody(order, 5, now()));
  }

  private async sendNewsletter(testsSubjects: boolean) {
    const audiences = createClient(Audiences, this.transport);
    const name = newsletterName(this.week);
    const subjectTest = testsSubjects ? { subjects: ["New plants", "Ferns at half price"] } : undefined;
    const content = { everyone: true, template: "news", subjectTest };
    await audiences.sendBroadcast({ workspace, name, content, atMost: BigInt(this.everyone.length), actor: "Kim" });

    await waitUntil(name, async () => {
      const { state, counts, note } = await audiences.getBroadcast({ workspace, name });
      if (state === BroadcastState.PAUSED) throw new Error(`${name} was paused: ${note}`);
      // The rest wait for the result of the test.
      if (testsSubjects && counts?.sent && state !== BroadcastState.SENT) await this.advanceBy(HOUR);
      return state === BroadcastState.SENT;
    });
  }

  /** Opens some of the emails that have arrived, and follows one link in some of those. Returns how many had arrived. */
  private async readEmails(): Promise<number> {
    const { node } = this;
    node.advanceBy(10 * MINUTE);
    const arrived = node.relay.received.splice(0);
    const opened = arrived.filter(({ to }) => this.happens("opens", to));
    await forEachInParallel(opened, async (mail) => {
      const html = htmlPartOf(mail);
      const pixel = html.match(/\/mail\/o\/[^"]+/)?.[0];
      const links = html.match(/\/mail\/c\/[^"]+/g) ?? [];
      const link = this.happens("clicks", mail.to) ? links[opened.indexOf(mail) % links.length] : undefined;
      for (const path of [pixel, link].filter((one) => one !== undefined)) {
        const headers = { "user-agent": "Mozilla/5.0" };
        const response = await fetch(`${node.server.page}${path}`, { headers, redirect: "manual" });
        await response.arrayBuffer();
        if (response.status >= 400) throw new Error(`the tracking link ${path} returned ${response.status}`);
      }
    });
    return arrived.length;
  }
}
