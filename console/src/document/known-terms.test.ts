import { expect, test } from "vitest";
import { pathTitle } from "./field-paths";
import { spellKnownTerms } from "./known-terms";

test.each([
  ["Zoho books id", "Zoho Books ID"],
  ["Zoho desk id", "Zoho Desk ID"],
  ["Zoho crm id", "Zoho CRM ID"],
  ["Hubspot id", "HubSpot ID"],
  ["Created utc", "Created UTC"],
  ["Paid books", "Paid books"],
  ["Idée", "Idée"],
])("the label “%s” is spelled “%s”", (label, expected) => {
  expect(spellKnownTerms(label)).toBe(expected);
});

test("a field's title spells abbreviations and product names", () => {
  expect(["zoho_desk_id", "order.createdUtc"].map(pathTitle)).toEqual(["Zoho Desk ID", "Order › created UTC"]);
});
