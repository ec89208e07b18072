import { expect, test } from "vitest";
import { searchConsole } from "./find";

const searchIndex = {
  journeys: [{ name: "loan", title: "Quick loan" }],
  stages: [{ journey: "loan", name: "live", title: "Live" }],
  views: [{ name: "Lost last month", to: { page: "paths", view: "waits" } as const }],
  identifiers: ["application_id", "email"],
  customers: [],
};
const firstResult = (text: string) => searchConsole(text, searchIndex)[0]?.to;

test("the first search result is the most likely match", () => {
  expect(firstResult("ada@example.com")).toEqual({
    page: "customer",
    customer: { name: "email", value: "ada@example.com" },
  });
  expect(firstResult("213699")).toEqual({ page: "customer", customer: { name: "application_id", value: "213699" } });
  expect(firstResult("phone = +31 6")).toEqual({ page: "customer", customer: { name: "phone", value: "+31 6" } });
  expect(firstResult("E405fc7297c259bc-4857b01f511e3e1b-1")).toMatchObject({ page: "execution" });
  expect(firstResult("quick")).toEqual({ page: "journey", name: "loan" });
  expect(firstResult("last month")).toEqual({ page: "paths", view: "waits" });
  expect(firstResult("live")).toEqual({ page: "journey", name: "loan", at: "live" });
  expect(firstResult("clus")).toEqual({ page: "cluster" });
  expect(firstResult("  ")).toBeUndefined();
});

test.each([
  ["segment", "Audiences"],
  ["Campaigns", "Broadcasts"],
  ["newsletter", "Broadcasts"],
  ["drip campaign", "Journeys"],
  ["contacts", "Customers"],
  ["import orders", "Import past orders"],
  ["import events", "Import an event log"],
  ["api key", "Applications"],
  ["quotas", "Limits"],
])("a search for %s finds the page %s first", (text, title) => {
  expect(searchConsole(text, searchIndex)[0]?.words).toBe(title);
});

test("a search term that matches no page is offered as a customer lookup", () => {
  expect(searchConsole("ada", searchIndex).at(-1)?.to).toEqual({
    page: "customer",
    customer: { name: "application_id", value: "ada" },
  });
});

test("customers whose identifier starts with the search text are listed once each", () => {
  const ada = { name: "email", value: "ada@example.com", inside: 2 };
  expect(searchConsole("ada@", { ...searchIndex, customers: [ada] })[0]).toMatchObject({
    to: { page: "customer", customer: { name: "email", value: "ada@example.com" } },
    kind: "customer by email, in 2 journeys",
  });
  const found = searchConsole("ada@example.com", { ...searchIndex, customers: [ada] });
  expect(found.filter(({ words }) => words === "ada@example.com")).toHaveLength(1);
});

test("an incomplete search offers to search all customers", () => {
  const everyone = { page: "customers", search: "ada@" };
  expect(searchConsole("ada@", { ...searchIndex, incomplete: true }).at(-1)?.to).toEqual(everyone);
  expect(searchConsole("ada@", searchIndex).map(({ to }) => to)).not.toContainEqual(everyone);
});
