import { expect, test } from "vitest";
import { connectionTitle } from "./connection-title";

test("a connection's title includes its name only if that is not the default", () => {
  const desk = { name: "zoho_desk", title: "Zoho Desk" };
  expect(connectionTitle("zoho_desk", desk)).toBe("Zoho Desk");
  expect(connectionTitle("support", desk)).toBe("Zoho Desk (support)");
});
