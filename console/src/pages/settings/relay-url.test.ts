import { expect, test } from "vitest";
import { formatRelayUrl, parseRelayUrl } from "./relay-url";

test.each([
  ["smtp://mail.example.org:587?tls=required", "mail.example.org", "587", "required"],
  ["smtps://mail.example.org", "mail.example.org", "", "implicit"],
  ["smtp://[::1]:25?tls=none", "[::1]", "25", "none"],
  ["smtp://mx", "mx", "", "automatic"],
])("the relay URL %s is unchanged after splitting and joining", (url, host, port, encryption) => {
  expect(parseRelayUrl(url)).toEqual({ host, port, encryption });
  expect(formatRelayUrl(parseRelayUrl(url))).toBe(url);
});
