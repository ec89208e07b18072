import { expect, test } from "vitest";
import { find } from "./find";

const known = {
  journeys: [{ name: "loan", title: "Quick loan" }],
  stages: [{ journey: "loan", name: "live", title: "Live" }],
  views: [{ name: "Lost last month", to: { page: "paths", view: "waits" } as const }],
  identifiers: ["application_id", "email"],
  customers: [],
};
const first = (text: string) => find(text, known)[0]?.to;

test("Enter opens the most likely meaning", () => {
  expect(first("ada@example.com")).toEqual({ page: "customer", customer: { name: "email", value: "ada@example.com" } });
  expect(first("213699")).toEqual({ page: "customer", customer: { name: "application_id", value: "213699" } });
  expect(first("phone = +31 6")).toEqual({ page: "customer", customer: { name: "phone", value: "+31 6" } });
  expect(first("E405fc7297c259bc-4857b01f511e3e1b-1")).toMatchObject({ page: "execution" });
  expect(first("quick")).toEqual({ page: "journey", name: "loan" });
  expect(first("last month")).toEqual({ page: "paths", view: "waits" });
  expect(first("live")).toEqual({ page: "journey", name: "loan", at: "live" });
  expect(first("clus")).toEqual({ page: "cluster" });
  expect(first("  ")).toBeUndefined();
});

test("a word that is no page may still be a customer", () => {
  expect(find("ada", known).at(-1)?.to).toEqual({
    page: "customer",
    customer: { name: "application_id", value: "ada" },
  });
});

test("customers whose identifier begins so are named, each once", () => {
  const ada = { name: "email", value: "ada@example.com", inside: 2 };
  expect(find("ada@", { ...known, customers: [ada] })[0]).toMatchObject({
    to: { page: "customer", customer: { name: "email", value: "ada@example.com" } },
    kind: "customer by email, in 2 journeys",
  });
  const found = find("ada@example.com", { ...known, customers: [ada] });
  expect(found.filter(({ words }) => words === "ada@example.com")).toHaveLength(1);
});

test("an incomplete search offers to search all customers", () => {
  const everyone = { page: "customers", search: "ada@" };
  expect(find("ada@", { ...known, incomplete: true }).at(-1)?.to).toEqual(everyone);
  expect(find("ada@", known).map(({ to }) => to)).not.toContainEqual(everyone);
});
