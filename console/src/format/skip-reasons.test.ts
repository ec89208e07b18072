import { expect, test } from "vitest";
import { describeSkipReason } from "./skip-reasons";

test.each([
  [
    "the customer got 3 of email within 1d: at most 3 are allowed",
    "the customer had already been sent 3 emails in 1 day, and your frequency cap allows 3",
  ],
  [
    "the customer got 1 of email, sms within 1d12h: at most 1 are allowed, and a message is postponed for at most 7d",
    "the customer had already been sent 1 message by email or sms in 1 day 12 hours, and your frequency cap allows 1, and a message is postponed for at most 7 days",
  ],
  [
    "the customer has not subscribed to the topic `spring_offers`",
    "the customer has not subscribed to the topic “Spring offers”",
  ],
  ["the customer has unsubscribed", "the customer has unsubscribed"],
])("the reason %j is put in plain words", (reason, expected) => {
  expect(describeSkipReason(reason)).toBe(expected);
});
