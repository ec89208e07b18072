import { expect, test } from "vitest";
import { formatCsv } from "./csv";

test("CSV cells keep their values, and text never becomes a formula", () => {
  const rows = [
    ["Path", "Customers"],
    ['a "b", c', 3],
    ["=1+1", -2.5],
    ["two\nlines", undefined],
  ];
  expect(formatCsv(rows)).toBe('Path,Customers\r\n"a ""b"", c",3\r\n\'=1+1,-2.5\r\n"two\nlines",\r\n');
});
