import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { CustomerConsentSchema, GetCustomerResponseSchema } from "../generated/sojourn/v1/customers_pb";
import { ConsentState } from "../generated/sojourn/v1/types_pb";
import { describeConsent } from "./suppressions";

const label = (times: {
  unsubscribedAt?: bigint;
  resubscribedAt?: bigint;
  phoneOnly?: boolean;
  state?: ConsentState;
}) => describeConsent(create(CustomerConsentSchema, times)).label;

test("consent is labelled as the server reports it", () => {
  expect(label({})).toBe("Never asked");
  expect(label({ resubscribedAt: 4n })).toBe("Resubscribed");
  expect(label({ unsubscribedAt: 5n, resubscribedAt: 4n })).toBe("Unsubscribed");
  expect(label({ unsubscribedAt: 5n, phoneOnly: true })).toBe("Unsubscribed from texts");
});

test("a blank or pending answer is not labelled as an opt-out, and a first consent is not a resubscription", () => {
  expect(label({ state: ConsentState.NO_CONSENT, unsubscribedAt: 5n })).toBe("No consent given");
  expect(label({ state: ConsentState.PENDING, unsubscribedAt: 5n })).toBe("Waiting to confirm");
  expect(label({ state: ConsentState.SUBSCRIBED, resubscribedAt: 5n })).toBe("Subscribed");
});

test("consent is unknown if a node that has lost contact with the catalog leaves it out", () => {
  expect(describeConsent(create(GetCustomerResponseSchema).consent)).toMatchObject({ label: "Unknown", tone: "warn" });
});
