// A journey that an earlier release created from the gallery is corrected from its page.
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, expect, inject, test } from "vitest";
import { IntegrationParts, Integrations } from "../../src/api/generated/sojourn/v1/integrations_pb";
import { ReadyJourneys } from "../../src/api/journeys/ready";
import { sharedBrowser } from "../support/browser";
import { saveScreenshot } from "../support/screens";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId } from "../support/world";

const api = apiOf(inject("server"));
const transport = createGrpcWebTransport({ baseUrl: inject("server") });
const actor = "Kim";

afterEach(releaseAllUsers);

const invoiceTypes = ["payment_failed", "paid", "voided", "marked_uncollectible"].map((one) => `stripe.invoice.${one}`);
const closings = `[${invoiceTypes.slice(1).join(", ")}]`;
const isFailure = `!has(signal.data.billing_reason) || signal.data.billing_reason != "subscription_create"`;
const isPayment = "signal.data.amount_paid != null && signal.data.amount_paid > 0";
const amount = (field: string) =>
  `signal.data.${field} == null ? null : double(signal.data.${field}) / (signal.data.currency in ["bhd", "jod", "kwd", "omr", "tnd"] ? 1000.0 : signal.data.currency in ["bif", "clp", "djf", "gnf", "jpy", "kmf", "krw", "mga", "pyg", "rwf", "vnd", "vuv", "xaf", "xof", "xpf"] ? 1.0 : 100.0)`;
const variable = (value: string) => `{ on: ${invoiceTypes[0]}, from: '${isFailure} ? ${value} : {}.unchanged' }`;
const stage = (name: string, title: string, email: string, next: string, after: string) => `
  - stage: ${name}
    title: ${title}
    enter: [{ email: { to: "{{ customer.email }}", template: failed_payment_${email}, required: true, only_in_stage: true, track: false } }]
    transitions: [{ to: ${next}, after: ${after} }]`;

/** As 0.6.0 wrote it. */
const released = `journey: failed_payment
title: Failed payment
description: Follows up on a failed payment until the invoice is settled.
instance_key: 'signal.type in [${invoiceTypes.map((one) => `"${one}"`).join(", ")}] ? string(signal.data.id) : null'
reentry: { mode: never }
reorder_within: 7d
goal:
  on: stripe.invoice.paid
  where: '${isPayment} && !(has(signal.data.livemode == false) && signal.data.livemode == false)'
  within: 30d
  amount: '${amount("amount_paid")}'
  currency: string(signal.data.currency).upperAscii()
  once_per: string(signal.data.id)
  same_instance: true
variables:
  total: ${variable(`(${amount("amount_due")})`)}
  currency: ${variable("string(signal.data.currency).upperAscii()")}
  link: ${variable("signal.data.hosted_invoice_url")}
entry:
  - { on: ${invoiceTypes[0]}, where: '${isFailure}' }
  - { on: ${closings}, stage: closed }
exit:
  - { on: stripe.invoice.paid, where: '${isPayment}', outcome: converted }
  - { on: ${closings}, outcome: closed }
stages:
  - { stage: failed, title: Payment failed, transitions: [{ to: told, after: 1h }] }\
${stage("told", "First notice", "first", "reminded", "3d")}\
${stage("reminded", "Reminder", "second", "offered_help", "4d")}\
${stage("offered_help", "Offer of help", "last", "unpaid", "7d")}
  - { stage: unpaid, title: Still unpaid, end: lost }
  - { stage: closed, title: Already closed, end: neutral }
`;

/** Returns a workspace in which `text` is live, and a user who has followed Home's pointer to it. */
async function openFromHome(name: string, text: string, pointer: string) {
  const workspace = `${name}-${runId}`;
  const company = { name: "Plotline", address: "8 Quay Street, Leeds", website: "https://plotline.test" };
  await api.workspaces.create({ workspace, settings: { company } });
  const credentials = [{ name: "webhook_secret", file: "secret:signing" }];
  const stripe = { workspace, name: "stripe", credentials, parts: IntegrationParts.INCOMING, actor };
  await createClient(Integrations, transport).put(stripe);
  await createClient(ReadyJourneys, transport).create({ workspace, name: "failed_payment", actor });
  await publish(api, text, actor, workspace);

  const user = await User.create(await sharedBrowser(), inject("console"));
  await user.open(`/w/${workspace}/`);
  await user.link(pointer).click();
  return { workspace, user };
}

test("an unedited journey is corrected in one step, with its customers", { tags: ["slow"] }, async () => {
  const { workspace, user } = await openFromHome("unedited", released, "Failed payment has a corrected version");
  const invoice = { amount_due: 4_900, amount_paid: 4_900, currency: "usd", subscription: "sub_1" };
  const send = (type: string, data: object) => {
    const identifiers = [{ name: "email", value: "ola@example.org" }];
    const bytes = new TextEncoder().encode(JSON.stringify(data));
    return api.signals.send({ workspace, signal: { id: type, source: "test", type, identifiers, data: bytes } });
  };
  await send("stripe.invoice.payment_failed", { ...invoice, id: "in_1" });
  await send("stripe.invoice.paid", { ...invoice, id: "in_2" });

  await user.sees("It keeps demanding payment after the subscription has ended.");
  await user.sees("1 entered");
  expect(await user.accessibilityViolations()).toEqual([]);
  await saveScreenshot(user, "journey-with-correction");
  await user.button("Use the corrected version").click();
  await user.page.getByText("This journey has a corrected version").waitFor({ state: "detached" });

  const runs = async () => (await api.executions.list({ workspace })).executions;
  const failed = async () => (await runs()).find(({ instance }) => instance === "in_1");
  await expect.poll(async () => (await failed())?.version).toBe(2);
  await send("stripe.customer.subscription.deleted", { id: "sub_1", status: "canceled" });
  expect((await failed())?.outcome).toBe("cancelled");

  await user.open(`/w/${workspace}/journeys/failed_payment`);
  await user.sees("1 entered");
  await user.sees(/\(0 of 1\)/);
  expect(user.errors).toEqual([]);
});

test("an edited journey's page says what to change", { tags: ["slow"] }, async () => {
  const edited = released.replace("after: 3d", "after: 2d");
  const { user } = await openFromHome("edited", edited, "Failed payment needs a correction");
  await user.page.getByText("It keeps demanding payment after the subscription has ended.").click();
  await user.page.getByRole("status").getByText("stripe.subscription.released").waitFor();
  await saveScreenshot(user, "journey-with-manual-correction");
  expect(await user.button("Use the corrected version").count()).toBe(0);
  expect(user.errors).toEqual([]);
});
