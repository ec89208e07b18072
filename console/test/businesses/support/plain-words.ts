// Checks that a page shows nothing that only a programmer would understand.
import { expect } from "vitest";
import type { User } from "../../support/user";

const technicalPatterns = [
  // Expressions and Liquid.
  /\b(?:signal|customer|vars|execution|kept)\.[a-z_]\w*/,
  /\{[{%]|&&|\|\||[=!]=/,
  // The names of signal types and meanings. A domain or an email address is not one.
  /(?<![\w./@-])(?:shopify|woocommerce|stripe|calendly|zoho\w*|segment|email|order|checkout|payment|audience)\.(?!com\b)[a-z_]+/,
  // Terminal commands.
  /\bsojourn [a-z]+ (?:[a-z]+|--)|\bcurl /,
];

export async function expectPlainWords({ page }: User) {
  const text = await page.locator("body").innerText();
  const lines = text.split("\n").filter((line) => technicalPatterns.some((pattern) => pattern.test(line)));
  expect(lines, `technical words on ${page.url()}`).toEqual([]);
}
