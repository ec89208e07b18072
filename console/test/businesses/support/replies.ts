// Answers a business's emails through Postmark's inbound webhook.
import { saveScreenshot } from "../../support/screens";
import type { Business } from "./business";
import { connect, copy, post } from "./connection";
import { expectPlainWords } from "./plain-words";

export async function connectPostmarkReplies({ user, inbox }: Business) {
  await connect(user, "Postmark replies");
  await expectPlainWords(user);
  await saveScreenshot(user, "connect-replies");
  const url = await copy(user, "the webhook URL");

  /** Replies to the latest email to `recipient`. */
  return function reply(recipient: string, extraHeaders: Record<string, string> = {}, from = recipient) {
    const answered = inbox().findLast(({ to }) => to === recipient);
    if (!answered) throw new Error(`${recipient} has no email to answer`);

    const headers = { "Message-ID": `<reply.${from}>`, "In-Reply-To": answered.messageId, ...extraHeaders };
    const inbound = {
      MessageStream: "inbound",
      From: from,
      FromFull: { Email: from, Name: "", MailboxHash: "" },
      Subject: `Re: ${answered.subject}`,
      TextBody: `Could we talk first?\n\n> ${answered.text}`,
      Headers: Object.entries(headers).map(([Name, Value]) => ({ Name, Value })),
    };
    return post(url, JSON.stringify(inbound), {});
  };
}
