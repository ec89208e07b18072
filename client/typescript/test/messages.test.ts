// Transactional messages, which the cluster keeps in its test inbox.

import assert from "node:assert/strict";
import { before, test } from "node:test";
import { RefusedError, UnknownOutcomeError } from "sojourn-client";
import { apiError, connect, forward, rejection, serve, sojourn, until } from "./support.js";

const TEMPLATE = "Subject: Reset your password, {{ vars.name }}\n\nYour code is {{ vars.code }}.\n";
const customer = { email: "ada@example.com" };

before(() => sojourn.request("templates/put", { name: "reset", text: TEMPLATE }));

async function finished(messageId: string) {
  await until(async () => (await sojourn.message(messageId))?.status !== "waiting");
  return (await sojourn.message(messageId))!;
}

test("a message is sent once although a response is lost", async (t) => {
  const { url, received } = await serve(t, async (request, number) => {
    const reply = await forward(request);
    return number > 0 ? reply : undefined;
  });
  const receipt = await connect(url).sendMessage("reset", {
    customer: { id: "forgetful" },
    to: "ada@example.com",
    data: { name: "Ada" },
    privateData: { code: 493_817 },
    expiresInMs: 15 * 60_000,
  });
  assert.deepEqual([receipt.duplicate, receipt.contentDiffers], [true, false]);
  assert.match(received[0]!.body, /"expires_in_seconds":900,/);

  const message = await finished(receipt.messageId);
  assert.deepEqual([message.status, message.reason, message.messageId], ["sent", undefined, receipt.messageId]);
  assert.deepEqual([message.address, message.subject], ["ada@example.com", "Reset your password, Ada"]);
});

test("a message's record says why it failed", async () => {
  const failed = await finished((await sojourn.sendMessage("reset", { customer, data: { name: "Ada" } })).messageId);
  assert.deepEqual([failed.status, failed.sentAt], ["failed", undefined]);
  assert.match(failed.reason ?? "", /code/);

  const signal = await sojourn.send("counter.step", { customer: { id: "no message" }, data: { n: 1 } });
  assert.equal(await sojourn.message(signal.parts[0]!.execution), null);
});

test("an error says whether the message may have been accepted", async (t) => {
  const attachments = { "a.pdf": "https://files.example.com/a.pdf" };
  const refused = await rejection(sojourn.sendMessage("reset", { customer, attachments }), RefusedError);
  assert("attachments[0].url" in refused.fields);
  await rejection(sojourn.sendMessage("reset", { customer: { id: 1, ...customer } }), TypeError);

  const { url, received } = await serve(t, () => apiError(500, "INTERNAL"));
  const unknown = await rejection(connect(url).sendMessage("reset", { customer }), UnknownOutcomeError);
  assert.equal(unknown.signalId, (JSON.parse(received[0]!.body) as { id: string }).id);
});
