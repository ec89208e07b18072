import { expect, test } from "vitest";
import { trustEmailHtml } from "./components/email/inert";
import { requireOwnScriptUrl } from "./trusted";

const origin = "http://127.0.0.1:7411";

test("the Trusted Types policy rejects HTML outside the email preview", () => {
  expect(() => trustEmailHtml("<b>x</b>")).toThrow(TypeError);
});

test("only the console's own bundled workers are trusted as script URLs", () => {
  expect(requireOwnScriptUrl("/assets/layout-1a2b.js", origin)).toBe(`${origin}/assets/layout-1a2b.js`);
  for (const foreign of [
    "https://elsewhere.example/assets/x.js",
    "data:text/javascript,1",
    "/w/default/x.js",
    "//h/assets/x.js",
  ]) {
    expect(() => requireOwnScriptUrl(foreign, origin)).toThrow(TypeError);
  }
});
