// Verifies the signatures of Sojourn's webhooks, which follow Standard Webhooks.

import { createHmac, timingSafeEqual } from "node:crypto";
import { WebhookError } from "./errors.js";

/** A verified webhook. */
export interface Webhook<Data = unknown> {
  /** An idempotency key, which is the same for every attempt. */
  id: string;
  sentAt: Date;
  /** The parsed body, or its text if it is not JSON. */
  data: Data;
}

/** Fetch's `Headers`, or an object such as Node's `request.headers`. */
export type WebhookHeaders =
  { get(name: string): string | null } | Readonly<Record<string, string | string[] | undefined>>;

/**
 * Checks a webhook's signature and age, and returns its contents.
 *
 * @param body The request's body, exactly as it arrived.
 * @param secret The endpoint's signing secret. During a rotation, give each `whsec_` secret on its own line.
 * @param options.toleranceMs How far the webhook's timestamp may be from this machine's clock. The default is 5 minutes.
 * @throws {WebhookError} The signature is missing, wrong or too old.
 */
export function verify<Data = unknown>(
  body: string | Uint8Array,
  headers: WebhookHeaders,
  secret: string,
  { toleranceMs = 300_000 }: { toleranceMs?: number } = {},
): Webhook<Data> {
  if (typeof body !== "string" && !ArrayBuffer.isView(body)) {
    throw new TypeError("body must be the request's raw bytes or text, not parsed JSON");
  }
  const keys = toKeys(secret);
  const [id, timestamp, signatures] = ["id", "timestamp", "signature"].map((name) =>
    header(headers, `webhook-${name}`),
  );
  if (!id || !timestamp || !signatures) {
    throw new WebhookError("the request lacks a webhook-id, webhook-timestamp or webhook-signature header");
  }
  const sentAt = new Date(Number(timestamp) * 1000);
  if (!(Math.abs(Date.now() - sentAt.getTime()) <= toleranceMs)) {
    throw new WebhookError(`the webhook's timestamp is not within ${toleranceMs / 1000} seconds of the current time`);
  }
  const given = signatures.split(" ").map((signature) => Buffer.from(signature));
  const isValid = keys.some((key) => {
    const expected = Buffer.from(
      `v1,${createHmac("sha256", key).update(`${id}.${timestamp}.`).update(body).digest("base64")}`,
    );
    return given.some((signature) => signature.length === expected.length && timingSafeEqual(signature, expected));
  });
  if (!isValid) {
    throw new WebhookError(
      "the webhook's signature does not match; check the secret, and pass the body exactly as it arrived",
    );
  }
  const text = typeof body === "string" ? body : new TextDecoder().decode(body);
  try {
    return { id, sentAt, data: JSON.parse(text) as Data };
  } catch {
    return { id, sentAt, data: text as Data };
  }
}

function header(headers: WebhookHeaders, name: string): string | undefined {
  if (typeof headers.get === "function") return headers.get(name) ?? undefined;
  const value: unknown = Object.entries(headers).find(([key]) => key.toLowerCase() === name)?.[1];
  return [value].flat().join(" ");
}

function toKeys(secret: string): Buffer[] {
  const text = (secret ?? "").trim();
  const standard = text.split(/\s+/).filter((word) => word.startsWith("whsec_"));
  // Any other text is one key. A part of it, such as a PEM file's first line, may be public.
  const secrets = standard.length > 0 ? standard : [text];
  return secrets.map((one) => {
    const encoded = one.startsWith("whsec_") ? one.slice("whsec_".length) : undefined;
    if (encoded && !/^[A-Za-z0-9+/]+=*$/.test(encoded)) {
      throw new TypeError("the text after whsec_ in the signing secret is not valid base64");
    }
    const key = encoded === undefined ? Buffer.from(one) : Buffer.from(encoded, "base64");
    if (key.length === 0) throw new TypeError("the signing secret is empty");
    return key;
  });
}
