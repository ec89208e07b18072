import { expect, test } from "vitest";
import { emailHtml } from "./components/email/inert";
import { ownScript } from "./trusted";

const origin = "http://127.0.0.1:7411";

test("text does not become markup outside the email preview", () => {
  expect(() => emailHtml("<b>x</b>")).toThrow(TypeError);
});

test("only the console's own bundled workers are trusted as script URLs", () => {
  expect(ownScript("/assets/layout-1a2b.js", origin)).toBe(`${origin}/assets/layout-1a2b.js`);
  for (const foreign of [
    "https://elsewhere.example/assets/x.js",
    "data:text/javascript,1",
    "/w/default/x.js",
    "//h/assets/x.js",
  ]) {
    expect(() => ownScript(foreign, origin)).toThrow(TypeError);
  }
});
