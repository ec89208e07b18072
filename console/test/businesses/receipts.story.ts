// A software company sends a receipt with Stripe's PDF for every payment.
import { expect, test } from "vitest";
import { openBusiness, workspace } from "./support/business";
import { connectStripe, serve } from "./support/connection";
import { switchOn } from "./support/gallery";
import { expectMessages } from "./support/outcomes";
import { type Invoice, invoiceEvent } from "./support/stripe";

const pdfOf = (path: string) => `%PDF-1.7 the invoice at ${path}`;

test("a software company's receipts", { tags: ["slow"], timeout: 180_000 }, async () => {
  const company = { name: "Plotline", domain: "plotline.test", address: "8 Quay Street, Leeds", colour: "#4338ca" };
  const business = await openBusiness(company);
  const { calendar, server, user } = business;
  const stripe = await connectStripe(business);
  await switchOn(user, "Receipt");
  const listed = (await server.api.workspaces.get({ workspace })).workspace?.attachmentHosts;
  expect(listed).toEqual(["pay.stripe.com", "stripe-upload-api.s3.us-west-1.amazonaws.com"]);

  // Two local servers replace those hosts. As at Stripe, the first redirects to the second.
  const storage = await serve((request, response) => response.end(pdfOf(request.url ?? "")));
  const links = await serve((request, response) => response.writeHead(302, { location: storage + request.url }).end());
  await user.open(`/w/${workspace}/settings/company`);
  await user.page.getByLabel("Attachment hosts").fill(`${links}\n${storage}`);
  await user.click(user.button("Save changes"));
  await user.page.getByText("Changes saved.").waitFor();

  const now = calendar.now();
  const invoice = (of: string, number: number, amount: number): Invoice => ({
    of,
    number,
    amount,
    email: `${of}@example.org`,
    createdAt: now,
    pdfUrl: `${links}/${of}${number}`,
  });
  const events = [
    // Ada pays two invoices. Bo's trial starts with an invoice for nothing, and Cleo's card is declined.
    invoiceEvent("paid", invoice("ada", 1, 4_900), now),
    invoiceEvent("paid", invoice("ada", 2, 9_900), now),
    invoiceEvent("paid", invoice("bo", 1, 0), now),
    invoiceEvent("payment_failed", invoice("cleo", 1, 4_900), now),
  ];
  for (const event of [...events, ...events]) await stripe(event);
  await calendar.settle();

  const receipt = [0, "ada", "receipt"] as const;
  const emails = expectMessages(business, { receipt: /^Your receipt from Plotline$/ }, [receipt, receipt])(...receipt);
  expect(emails.find(({ text }) => text.includes("$49.00"))?.pdf).toBe(pdfOf("/ada1"));
  expect(emails.find(({ text }) => text.includes("$99.00"))?.pdf).toBe(pdfOf("/ada2"));
  for (const { html } of emails) expect(html).not.toMatch(/unsubscribe|\/mail\/[ocu]\//i);
  expect(user.errors).toEqual([]);
});
