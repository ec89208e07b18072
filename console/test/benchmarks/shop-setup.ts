// Opens the shop as its owner would: Shopify and its exports, a form, four ready journeys and a newsletter.
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { ReadyJourneys } from "../../src/api/generated/sojourn/v1/ready_journeys_pb";
import { Secrets } from "../../src/api/generated/sojourn/v1/secrets_pb";
import { DAY } from "../businesses/support/calendar";
import { fern, reviewLink } from "../businesses/support/shop";
import { type Buyer, customersExport, type Line, ordersExport } from "../businesses/support/shopify";
import { workspace } from "../support/world";
import type { ShopNode } from "./shop-node";

export const SIGNING_KEY = "3f9a61c07be24d58a1c4e6f0b2d79835";
const PRODUCT_COUNT = 60;
const actor = "Kim";

/** Each ready journey, with the answers to its questions. */
const readyJourneys: Record<string, Record<string, string>> = {
  welcome_series: {},
  abandoned_checkout: { recipients: "everyone" },
  review_request: { review_link: reviewLink },
  win_back: {},
};

export const buyer = (customer: number): Buyer => ({
  id: 7_100_000_000_000 + customer,
  email: `customer${customer}@example.com`,
  firstName: `Name${customer}`,
});

export const product = (number: number): Line => {
  const index = number % PRODUCT_COUNT;
  return [`Plant ${index}`, index % 3 === 0 ? "Large" : null, 1 + (index % 2), 6 + index / 2];
};

export const isImportedSubscriber = (customer: number) => customer % 5 !== 4;

const productColumn = (number: number) => `
      <mj-column>
        <mj-text><h2>Plant ${number}</h2><p>Happy in shade, and easy to look after.</p></mj-text>
        <mj-button href="https://${fern.domain}/products/${number}">See plant ${number}</mj-button>
      </mj-column>`;

const productRows = [0, 2, 4, 6].map(
  (first) => `<mj-section>${productColumn(first)}${productColumn(first + 1)}</mj-section>`,
);

/** A designed email with eight products. */
const newsletter = `Layout: @brand
Subject: New in the greenhouse

<mjml>
  <mj-body>
    <mj-section>
      <mj-column><mj-text><h1>This week’s plants</h1><p>Hi {{ customer.first_name | default: "there" }},</p></mj-text></mj-column>
    </mj-section>
    ${productRows.join("\n")}
  </mj-body>
</mjml>
`;

const pathDefinition = `paths: checkout
stages:
  - { stage: checkout, on: shopify.checkouts.create }
  - { stage: ordered, on: shopify.orders.create }
  - { stage: fulfilled, on: shopify.orders.fulfilled }
`;

/** Three in five customers have ordered in the last 120 days, so some lapse every week from the start. */
async function importExports(node: ShopNode, customers: number) {
  const everyone = Array.from({ length: customers }, (_, customer) => customer);
  const contacts = customersExport(everyone.map((customer) => [buyer(customer), isImportedSubscriber(customer)]));
  await node.run("customer", "import", node.write(contacts.name, contacts.buffer), "--yes");

  const pastOrders = everyone
    .filter((customer) => customer % 10 < 6)
    .map((customer) => ({
      number: customer,
      buyer: buyer(customer),
      lines: [product(customer), product(customer + 7)],
      placedAt: node.now() - (1 + ((customer * 37) % 120)) * DAY,
    }));
  const orders = ordersExport(pastOrders);
  await node.run("signal", "import", node.write(orders.name, orders.buffer), "--orders-of", "shopify", "--no-resume");
}

export async function openShop(node: ShopNode, customers: number) {
  const { api, url } = node.server;
  const transport = createGrpcWebTransport({ baseUrl: url });
  const company = { name: fern.name, address: fern.address, website: `https://${fern.domain}` };
  await api.workspaces.update({ workspace, settings: { company, brand: { colour: fern.colour } }, actor });
  await api.templates.putContactPolicy({ workspace, actor, text: "{ tracking: everyone, require_consent: none }" });

  const secrets = createClient(Secrets, transport);
  await secrets.createKey({ actor });
  await secrets.set({ workspace, name: "shopify", value: SIGNING_KEY, actor });
  await node.run(
    "integration",
    "put",
    "shopify",
    "--only",
    "incoming",
    "--credential",
    "webhook_secret=secret:shopify",
  );
  await node.run("identity", "put", "email", "shopify_id");
  await importExports(node, customers);
  const form = ["--form", "--type", "newsletter.requested", "--hosted", "--single-opt-in", "--per-source", "1000"];
  await node.run("hook", "put", "news", ...form);

  for (const [name, answers] of Object.entries(readyJourneys)) {
    const { journey } = await createClient(ReadyJourneys, transport).create({ workspace, name, answers, actor });
    const { draft } = await api.journeys.getDraft({ workspace, journey });
    await api.journeys.publish({ workspace, text: draft?.text, tests: draft?.tests, actor });
    await api.journeys.deleteDraft({ workspace, journey, actor });
  }

  await api.templates.put({ workspace, actor, name: "news", text: newsletter });
  await node.run("path", "publish", node.write("paths.yaml", pathDefinition));
  const audience = `audience: few\nwhen: customer.first_name in ["Name1", "Name2", "Name3"]\n`;
  await node.run("audience", "put", "--wait", node.write("audience.yaml", audience));
}
