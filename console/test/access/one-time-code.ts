// Stands in for an authenticator app.
import { createHmac } from "node:crypto";

/** The code for a base32 key, this many steps of 30 seconds from now. */
export function oneTimeCode(key: string, stepsAhead = 0): string {
  const bits = key.replace(/./g, (letter) =>
    "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".indexOf(letter).toString(2).padStart(5, "0"),
  );
  const secret = Buffer.from(bits.match(/.{8}/g)?.map((byte) => parseInt(byte, 2)) ?? []);
  const step = Buffer.alloc(8);
  step.writeBigUInt64BE(BigInt(Math.floor(Date.now() / 30_000) + stepsAhead));
  const tag = createHmac("sha1", secret).update(step).digest();
  const number = tag.readUInt32BE(tag.readUInt8(19) & 15) & 0x7fffffff;
  return String(number % 1_000_000).padStart(6, "0");
}
