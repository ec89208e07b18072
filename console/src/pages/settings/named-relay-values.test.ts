import { expect, test } from "vitest";
import type { NamedRelay } from "../../api/messaging/email-setup";
import { toNamedRelay, toRelayValues } from "./named-relay-values";

test("a relay that is opened and saved keeps every setting and the spelling of its URL", () => {
  const relay = {
    name: "news",
    url: "smtp://mail.example.org:587/?tls=required",
    user: "shop",
    classes: ["broadcast"],
    workspaces: ["outlet"],
    headers: [{ name: "List-Help", value: "<https://example.org/help>" }],
    returnPath: "bounces@example.org",
    rate: 0.5,
    connections: 0,
  };
  const saved = { ...relay, hasPassword: true };
  expect(toNamedRelay(toRelayValues(relay as NamedRelay, saved), saved)).toEqual(relay);
});
