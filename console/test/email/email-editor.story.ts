// The visual email editor, from an empty server to the email that a relay receives.
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { type Comparison, printCondition } from "../../src/email/blocks/condition";
import { parseDesign } from "../../src/email/blocks/parse";
import { printDesign } from "../../src/email/blocks/print";
import { parseTemplate, printTemplate } from "../../src/email/draft";
import { sharedBrowser } from "../support/browser";
import { addBlock as addStep, button, chooseOption, field, group, startPlainEmail } from "../support/canvas";
import { htmlPartOf, startRelay } from "../support/relay";
import { seededEmail, withoutIds } from "./seeded-email";
import { type Sojourn, binary, consoleDirectory, startSojournWithRelay } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, send } from "../support/world";

const browser = await sharedBrowser();
const relay = await startRelay("fern", "violet kettle");
let server: Sojourn;

beforeAll(async () => {
  server = await startSojournWithRelay(relay.port, "fern", "violet kettle");
});
afterEach(releaseAllUsers);
afterAll(async () => {
  await server.stop();
  relay.stop();
});

const textbox = (page: Page, name: string) => page.getByRole("textbox", { name, exact: true });
const paletteBlock = (page: Page, name: string) => button(group(page, "Add a block"), name);
const brandedTemplate = (body: string) => printTemplate({ layout: "@brand", subject: "News", body });
const savedText = async (workspace: string, name: string) =>
  (await server.api.templates.list({ workspace, name })).templates[0]?.text ?? "";

async function visit(address: string) {
  const user = await User.create(browser, server.page, { width: 1440, height: 900 });
  await user.open(address);
  return user;
}

async function savePicture(page: Page, name: string) {
  if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) });
}

const logo = {
  name: "logo.svg",
  mimeType: "image/svg+xml",
  buffer: Buffer.from(`<svg xmlns="http://www.w3.org/2000/svg" width="320" height="80" fill="#0f766e">
    <path d="M10 70Q10 10 70 10Q70 70 10 70"/><text x="90" y="62" font-size="64">Fern</text></svg>`),
};
const photo = {
  name: "range.png",
  mimeType: "image/png",
  buffer: readFileSync(join(consoleDirectory, "..", "docs", "home.png")),
};

const springJourney = `journey: spring
entry: [{ on: spring.began }]
stages: [{ stage: sent, end: done, enter: [{ email: { to: "{{ customer.email }}", template: spring } }] }]`;

/** The text, size, font and colours of everything that a reader sees. */
const appearanceOf = (body: Locator) =>
  body.locator("p, a, img").evaluateAll((elements) =>
    elements.map((element) => {
      const { font, color, backgroundColor } = getComputedStyle(element);
      return [element.textContent.trim(), element.clientWidth, element.clientHeight, font, color, backgroundColor];
    }),
  );

test("creating a branded email on a new server takes at most 20 interactions, and the email arrives as previewed", async () => {
  const user = await visit("/");
  const { page } = user;
  const enter = async (entry: Promise<unknown>) => {
    user.clicks += 1;
    await entry;
    expect(await page.locator("body").innerText()).not.toMatch(/\{[{%]|<\/|<mj|picture:/);
  };
  await user.click(user.link("Set your brand"));
  await enter(field(page, "Upload a logo").setInputFiles(logo));
  await page.frameLocator("iframe").locator("img[src*=logo]").waitFor();
  await enter(field(page, "Brand colour").fill("#0f766e"));
  await enter(field(page, "Company name").fill("Fern"));
  await enter(field(page, "Postal address").fill("12 Mill Lane, Leeds"));
  await user.click(button(page, "Save brand"));
  await user.sees("Brand saved");

  await user.click(user.link(/^Templates$/));
  await user.click(user.button("New template…"));
  await enter(field(page, "Name").fill("Spring"));
  await user.click(button(page, "Create template"));
  await enter(textbox(page, "Subject").fill("Spring is here"));
  await user.sees("First name or “there”");
  await user.click(paletteBlock(page, "Picture"));
  await enter(field(page, "Upload a picture").setInputFiles(photo));
  await enter(textbox(page, "Description").fill("Our new range"));
  await page.getByAltText("Our new range").waitFor();
  await savePicture(page, "editor-picture");
  await user.click(paletteBlock(page, "Button"));
  await enter(textbox(page, "Link").fill("fern.test/spring"));
  await user.click(paletteBlock(page, "Columns"));
  await enter(user.type("Free delivery"));
  await enter(textbox(page, "Text").last().fill("Easy returns"));
  await user.click(button(page, "Save template"));
  await user.sees("Template spring saved");
  expect(user.clicks).toBeLessThanOrEqual(20);
  await savePicture(page, "editor");

  await publish(server.api, springJourney, "Kim", "default");
  await send(
    server.api,
    [{ who: "ann@example.com", type: "spring.began", attributes: { first_name: "Ann" } }],
    "default",
  );
  await expect.poll(() => relay.received.length).toBe(1);
  await button(page, "Preview and test").click();
  await field(page, "Preview as").fill("ann@example.com");
  const preview = page.frameLocator("iframe[title='HTML part']").locator("body");
  await preview.getByText("Hi Ann,").waitFor();
  await savePicture(page, "editor-preview");

  const { page: inbox } = await User.create(browser, server.page);
  await inbox.route("**/received", (route) =>
    route.fulfill({ contentType: "text/html; charset=utf-8", body: htmlPartOf(relay.received[0]) }),
  );
  await inbox.goto(`${server.page}/received`);
  await expect.poll(() => appearanceOf(preview)).toEqual(await appearanceOf(inbox.locator("body")));
  expect(await inbox.evaluate(() => [...document.images].map(({ naturalWidth }) => naturalWidth > 0))).toEqual([
    true,
    true,
  ]);
  expect(await inbox.getByRole("link", { name: "Learn more" }).getAttribute("href")).toBe("https://fern.test/spring");

  const columns = () =>
    Promise.all(["Free delivery", "Easy returns"].map((text) => inbox.getByText(text).boundingBox()));
  const [left, right] = await columns();
  expect(right?.y).toBe(left?.y);
  await inbox.setViewportSize({ width: 375, height: 700 });
  const [upper, lower] = await columns();
  expect(lower?.x).toBe(upper?.x);
  expect(await inbox.evaluate(() => document.documentElement.scrollWidth)).toBe(375);
  await savePicture(inbox, "received-phone");
  expect(user.errors).toEqual([]);
});

test("randomly generated email blocks are unchanged after saving, `pull`, `apply` and reopening", async () => {
  const folder = mkdtempSync(join(tmpdir(), "sojourn-blocks-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const run = (command: string, workspace: string) =>
    promisify(execFile)(binary(), [command, folder, "--server", server.url, "--workspace", workspace]);
  const emails = Array.from({ length: 12 }, (_, index) => ({
    name: `seed_${index + 1}`,
    design: seededEmail(index + 1),
  }));

  for (const { name, design } of emails)
    await server.api.templates.put({ workspace: "pulled", name, text: brandedTemplate(printDesign(design)) });
  await run("pull", "pulled");
  await run("apply", "applied");
  for (const { name, design } of emails) {
    const reopened = parseDesign(parseTemplate(await savedText("applied", name)).body);
    expect(withoutIds(reopened), name).toEqual(withoutIds(design));
  }
});

test(
  "randomly generated email blocks are unchanged after typing and deleting a character in each text",
  { tags: ["slow"] },
  async () => {
    const original = brandedTemplate(printDesign(seededEmail(1)));
    await server.api.templates.put({ workspace: "retyped", name: "seed_1", text: original });
    const user = await visit("/w/retyped/templates/seed_1");
    const texts = group(user.page, "Email content").getByRole("textbox");
    await texts.first().waitFor();
    expect(await button(user.page, "Save template").isDisabled()).toBe(true);
    for (const text of await texts.all()) {
      await text.pressSequentially("§");
      await user.sees("Unsaved changes");
      await text.press("Backspace");
    }
    await textbox(user.page, "Subject").fill("Later");
    await button(user.page, "Save template").click();
    await expect.poll(() => savedText("retyped", "seed_1")).toBe(original.replace("News", "Later"));
    expect(user.errors).toEqual([]);
  },
);

test("a customer's value that looks like markup stays text in every block", async () => {
  const name = '"><q>{{ 6 | times: 7 }}</q></mj-text>';
  for (const seed of [1, 2, 3]) {
    const render = async (value: string) => {
      const text = brandedTemplate(printDesign(seededEmail(seed)));
      const { email, error } = await server.api.templates.preview({
        workspace: "default",
        text,
        attributes: JSON.stringify({ name: value }),
        vars: '{"items":[1,2]}',
      });
      expect(error).toBe("");
      return email;
    };
    const [plain, awkward] = await Promise.all([render("Ann"), render(name)]);
    const delimitersOf = (html = "") => html.replaceAll(/[^<>"]/g, "");
    expect(delimitersOf(awkward?.html)).toBe(delimitersOf(plain?.html));
    expect(awkward?.text).toContain(name);
  }
});

test.each<[Comparison, string, unknown[], unknown[]]>([
  ["is", "5", [5, "5"], [6, undefined]],
  ["is", "Élan: a or b", ["élan: A or B"], ["élan", null]],
  ["is not", "true", [false, undefined], [true, "true"]],
  ["contains", "vip", [["vip"], ["a", "VIP"], "a Vip"], [["non-vip"], undefined]],
  ["is more than", "9", [10, "10"], [9, "", "n/a", [10], null, undefined]],
  ["is less than", "9", [0, "8.5"], ["10", undefined]],
  ["has no value", "", ["", undefined], [0, "a"]],
])("the display condition “%s %s” is true for %j and false for %j", async (comparison, value, matching, others) => {
  const verdict = (field: string) =>
    `{% if ${printCondition({ field, comparison, value })} %}true{% else %}false{% endif %}`;
  const text = `Subject: ${verdict("customer.x")} {% assign item = customer %}${verdict("item.x")}\n\nHi`;
  for (const x of [...matching, ...others]) {
    const { email, error } = await server.api.templates.preview({
      workspace: "default",
      text,
      attributes: JSON.stringify({ x }),
    });
    expect([x, error, email?.subject]).toEqual([x, "", `${matching.includes(x)} ${matching.includes(x)}`]);
  }
});

const paste = (target: Locator, html: string) =>
  target.evaluate((element, content) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/html", content);
    element.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
  }, html);

test(
  "a journey's email is pasted, personalised, rearranged and saved without leaving the builder",
  { tags: ["slow"] },
  async () => {
    const user = await visit("/w/built/draw");
    const { page } = user;
    const order = () =>
      expect.poll(() =>
        page
          .locator("[data-block][data-kind]")
          .evaluateAll((blocks) => blocks.map(({ dataset }) => dataset.kind).join(" ")),
      );
    await addStep(page, "Email");
    await button(page, "Design an email…").and(page.locator(":focus")).waitFor();
    expect(await field(page, "To").isVisible()).toBe(false);
    await savePicture(page, "builder-new-email");
    await startPlainEmail(page, "For {{ customer.email }}");
    await field(page, "Message").fill('Hello <you> {{ customer.first_name | default: "there" }}');
    await button(page, "Design an email…").click();
    await page.getByRole("dialog").getByText("First name").click();
    await field(page, "Fallback").fill("friend");
    await savePicture(page, "editor-field");
    await button(page, "Update field").click();

    await paletteBlock(page, "Text").click();
    await paste(
      textbox(page, "Text").last(),
      `<b style="font-weight:normal"><h2>News</h2><p style="mso-list:l0 level1 lfo1"><span style="mso-list:Ignore">1.&nbsp;</span>Word</p><p><span style="font-weight:700;font-family:Papyrus">Bold</span> and
    <a href="https://fern.test/?style=1">linked</a></p><ul><li><p><i>One</i></p></li></ul></b>`,
    );
    await user.press("Enter");
    await user.press("Control+k");
    await user.type("Two");
    await textbox(page, "Link").fill("fern.test/two");
    await user.press("Enter");
    await button(page, "Show only if…").click();
    await chooseOption(page, "Field", "Name");
    await chooseOption(page, "Comparison", "has a value");
    await button(page, "Set condition").click();

    await paletteBlock(page, "Button").dragTo(group(page, "Text block").first(), { targetPosition: { x: 200, y: 3 } });
    await order().toBe("button text text");
    await user.type("Shop");
    for (const key of ["Escape", "Control+d", "Alt+ArrowDown"]) await user.press(key);
    await order().toBe("button text button text");
    await user.press("Delete");
    await order().toBe("button text text");
    for (const key of ["Control+z", "Control+z", "Control+z", "Control+Shift+z"]) await user.press(key);
    await order().toBe("button button text text");
    await paletteBlock(page, "Repeating list").click();
    await page
      .getByTitle("Drag to move")
      .first()
      .dragTo(page.getByText("Item name"), { targetPosition: { x: 5, y: 1 } });
    await group(group(page, "Repeating list block"), "Button block").waitFor();
    await savePicture(page, "editor-in-builder");
    expect(await user.accessibilityViolations()).toEqual([]);

    await button(page, "Preview and test").click();
    await page.frameLocator("iframe[title='HTML part']").getByText("Item name 2").waitFor();

    await button(page.getByRole("dialog"), "Close").click();
    await user.sees("Close without saving?");
    await user.press("Escape");
    await button(page, "Save email").click();
    await button(page, "Edit email…").waitFor();
    await savePicture(page, "builder-email-step");
    const saved = (await savedText("built", await field(page, "Template").inputValue())).replaceAll(/\n */g, "");
    expect(saved).toContain('Hello &lt;you&gt; {{ customer.first_name | default: "friend" }}');
    expect(saved).toContain(">Shop</mj-button>");
    expect(saved).toContain(
      '{% if customer.name != blank %}</mj-raw><mj-text><h2>News</h2><ol><li>Word</li></ol><p><strong>Bold</strong> and <a href="https://fern.test/?style=1">linked</a></p>' +
        '<ul><li><em>One</em></li><li><a href="https://fern.test/two">Two</a></li></ul>',
    );
    expect(user.errors).toEqual([]);
  },
);

test(
  "MJML that blocks cannot represent opens as code, and is saved as it was written",
  { tags: ["slow"] },
  async () => {
    const text = brandedTemplate(
      "<mjml><mj-body>\n\t<mj-section><mj-column><mj-table><tr><td>1</td></tr></mj-table></mj-column></mj-section></mj-body></mjml>",
    );
    await server.api.templates.put({ workspace: "coded", name: "table", text });
    const user = await visit("/w/coded/templates/table");
    await user.sees("blocks cannot represent <mj-table>");
    await textbox(user.page, "Subject").fill("Later");
    await button(user.page, "Save template").click();
    await expect.poll(() => savedText("coded", "table")).toBe(text.replace("News", "Later"));
    expect(user.errors).toEqual([]);
  },
);
