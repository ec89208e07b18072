// A software company's application sends password resets with one call each, and its support team checks on them.
import { expect, test } from "vitest";
import { type Business, openBusiness, workspace } from "./support/business";
import { connectSegment } from "./support/connection";
import { expectMessages, type Message } from "./support/outcomes";

const TEMPLATE = `Subject: Reset your Plotline password, {{ vars.name }}

[Choose a new password]({{ vars.link }}) within 30 minutes.
`;

const expectedMessages: Message<"reset">[] = [
  // The application times out, and repeats Ada's request.
  [0, "ada", "reset"],
  // Bo asks twice, and gets two links.
  [0, "bo", "reset"],
  [0, "bo", "reset"],
  // Gro has unsubscribed, but still needs to log in.
  [0, "gro", "reset"],
  // Hal has never been reported to Sojourn. A bug leaves the link out of Eve's request, so she gets nothing.
  [0, "hal", "reset"],
];

const addressOf = (name: string) => `${name}@example.org`;
const linkOf = (request: string) => `https://app.plotline.test/reset/k7vq3zx9-${request}`;

/** Calls the JSON API as the application does. */
async function post({ server }: Business, operation: string, body: object) {
  const response = await fetch(`${server.page}/api/v1/${operation}`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  expect(response.status, text).toBe(200);
  return JSON.parse(text) as Record<string, unknown>;
}

test("a software company's password resets", { tags: ["slow"], timeout: 180_000 }, async () => {
  const company = { name: "Plotline", domain: "plotline.test", address: "8 Quay Street, Leeds", colour: "#4338ca" };
  const business = await openBusiness(company);
  const { calendar, server, user } = business;
  const segment = await connectSegment(business);
  for (const name of ["ada", "bo", "eve", "gro"]) {
    const traits = { email: addressOf(name), ...(name === "gro" && { unsubscribed: true }) };
    await segment({ type: "identify", userId: `u-${name}`, traits, timestamp: new Date().toISOString() });
  }
  await server.api.templates.put({ workspace, name: "password_reset", text: TEMPLATE, actor: "Kim" });

  const reset = (name: string, id: string, privateData: object = { link: linkOf(id) }) =>
    post(business, "messages/send", {
      id,
      customer: { name: "user_id", value: `u-${name}` },
      to: addressOf(name),
      template: "password_reset",
      data: { name: name.toUpperCase() },
      private_data: privateData,
      expires_in_seconds: 1_800,
    });
  const first = await reset("ada", "r1");
  expect(await reset("ada", "r1")).toEqual({ ...first, duplicate: true });
  await reset("bo", "r2");
  await reset("bo", "r3");
  await reset("gro", "r4");
  await reset("hal", "r5");
  await reset("eve", "r6", { url: linkOf("r6") });
  await calendar.settle();

  // Each link arrives as it was given, and nothing invites the reader to unsubscribe.
  const emails = expectMessages(business, { reset: /^Reset your Plotline password/ }, expectedMessages);
  const [toAda] = emails(0, "ada", "reset");
  expect(toAda?.subject).toBe("Reset your Plotline password, ADA");
  expect(toAda?.html).toContain(`href="${linkOf("r1")}"`);
  expect(toAda?.html).not.toMatch(/<img|unsubscribe/i);
  const toBo = emails(0, "bo", "reset").map(({ text }) => /https:[\w./-]+/.exec(text)?.[0] ?? "");
  expect(toBo.toSorted()).toEqual([linkOf("r2"), linkOf("r3")]);

  // Eve writes to support, where Kim finds out why she got nothing.
  const { page } = user;
  await user.open(`/w/${workspace}`);
  await user.navigateTo("Templates", "Transactional");
  const counts = page.getByRole("row").filter({ has: user.link("Password reset") });
  await expect.poll(() => counts.getByRole("cell").allInnerTexts()).toEqual(expect.arrayContaining(["6", "5", "1"]));
  await user.click(user.link("Password reset"));
  const rows = page.getByRole("table", { name: "Latest emails" }).getByRole("row");
  await expect.poll(() => rows.filter({ hasText: "Sent" }).count()).toBe(5);
  if (process.env.PICTURES) await page.screenshot({ path: `${process.env.PICTURES}/password-resets.png` });
  expect(await user.accessibilityViolations()).toEqual([]);
  await page.getByRole("combobox", { name: "Result" }).selectOption({ label: "Failed" });
  await expect
    .poll(() => rows.filter({ hasText: "@" }).allInnerTexts())
    .toEqual([expect.stringMatching(/^eve@.*link/s)]);

  // Kim can see that Ada's reset was sent, but cannot use it.
  await user.open(`/w/${workspace}/customers#email=${addressOf("ada")}`);
  await page.getByRole("table", { name: "Messages" }).getByText("Reset your Plotline password, ADA").waitFor();
  await user.sees("The application requested an email");
  if (process.env.PICTURES) await page.screenshot({ path: `${process.env.PICTURES}/password-resets-ada.png` });
  expect(await page.content()).not.toContain("k7vq3zx9");

  // The template's card says that it is in use.
  await user.navigateTo("Templates");
  await user.link("Transactional email “Password reset”").waitFor();
  expect(user.errors).toEqual([]);
});
