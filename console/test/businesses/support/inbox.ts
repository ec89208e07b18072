// Reads the relay's messages as a mail program would.
import type { Mail } from "../../support/relay";

export interface Email {
  to: string;
  from: string;
  subject: string;
  messageId: string;
  /** The server's time when it was sent, in milliseconds since 1970. */
  at: number;
  /** The plain text part. */
  text: string;
  html: string;
  /** The attached PDF and the invitation; empty if there is none. */
  pdf: string;
  calendar: string;
}

const decodeQuotedPrintable = (text: string) =>
  text.replaceAll("=\n", "").replaceAll(/(?:=[\dA-F]{2})+/g, (bytes) => decodeURIComponent(bytes.replaceAll("=", "%")));

/** Unfolds a header, and decodes its encoded words. */
function headerOf(message: string, name: string): string {
  const value = new RegExp(`^${name}: (.*(?:\n[ \t].*)*)`, "m").exec(message)?.[1] ?? "";
  return value
    .replaceAll("\n", "")
    .replaceAll(/\?=\s+=\?/g, "?==?")
    .replaceAll(/=\?utf-8\?b\?([^?]*)\?=/gi, (_, word: string) => Buffer.from(word, "base64").toString());
}

function partOf(message: string, type: string): string {
  const part = message.split(/^--\S{16,}$/m).find((one) => one.includes(`Content-Type: ${type}`)) ?? "";
  const body = part.slice(part.indexOf("\n\n") + 2);
  const encoding = headerOf(part, "Content-Transfer-Encoding");
  if (encoding === "base64") return Buffer.from(body, "base64").toString();
  return encoding === "quoted-printable" ? decodeQuotedPrintable(body) : body;
}

export const readEmail = ({ to, raw }: Mail): Email => ({
  to,
  from: headerOf(raw, "From"),
  subject: headerOf(raw, "Subject"),
  messageId: headerOf(raw, "Message-ID"),
  at: Date.parse(headerOf(raw, "Date")),
  text: partOf(raw, "text/plain"),
  html: partOf(raw, "text/html"),
  pdf: partOf(raw, "application/pdf"),
  calendar: partOf(raw, "text/calendar"),
});
