/** A random idempotency ID. It avoids `crypto.randomUUID`, which is unavailable on plain HTTP. */
export function newIdempotencyId(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return `web-${Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
}
