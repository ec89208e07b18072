// The order of steps and the nudges that follow it, in a shop whose customers go back to the catalogue.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send } from "../support/world";

const browser = await sharedBrowser();
const api = apiOf(inject("server"));
afterEach(releaseAllUsers);

const shoppers = [
  [20, "catalogue cart checkout paid"],
  [15, "catalogue"],
  [10, "catalogue cart"],
  [30, "catalogue cart catalogue"],
  [5, "catalogue cart cancelled"],
] as const;

/** Records the shoppers' paths, ten days ago and with a minute between steps, and opens their map. */
async function openShop(workspace: string) {
  await api.workspaces.create({ workspace, settings: { company: { website: "https://fern.test/" } }, actor: "Ada" });
  const text = "paths: shop\ntouchpoints: [catalogue, cart, checkout, paid, cancelled]\nends: { after: never }\n";
  await api.paths.publishDefinition({ workspace, text, actor: "Ada" });
  const signals = shoppers.flatMap(([count, path], group) =>
    Array.from({ length: count }, (_, number) => `c${group}-${number}@example.com`).flatMap((who) =>
      path
        .split(" ")
        .map((type, at) => ({ who, type, ago: 10 - at / 1_440, data: type === "paid" ? { total: 25 } : {} })),
    ),
  );
  await send(api, signals, workspace);

  const user = await User.create(browser, inject("console"), { width: 1440, height: 900 });
  await user.open(`/w/${workspace}/paths#of=shop`);
  await user.sees("45 customers got no further than cart, 69% of those who reached it.");
  return user;
}

async function picture({ page }: User, name: string) {
  if (process.env.PICTURES) await page.screenshot({ path: `${process.env.PICTURES}/${name}.png` });
}

async function publishDraft(user: User) {
  await user.click(user.button("Publish…"));
  await user.click(user.page.getByRole("dialog").getByRole("button", { name: "Publish", exact: true }));
}

test("a corrected order is saved with the goal, and moves the loss", async () => {
  const workspace = `order-${runId}`;
  const user = await openShop(workspace);
  await user.click(user.button("Order of steps…"));
  await user.click(user.button("Remove cart"));
  expect(await user.accessibilityViolations()).toEqual([]);
  await picture(user, "order-dialog");
  await user.click(user.page.getByRole("dialog").getByRole("button", { name: "Save", exact: true }));

  await user.sees("60 customers got no further than catalogue, 75% of those who reached it.");
  const { definition } = await api.paths.getDefinition({ workspace, name: "shop" });
  expect(definition?.text).toContain('goal: "paid"\norder: ["catalogue", "checkout"]\n');
  expect(user.errors).toEqual([]);
});

test("a nudge reaches those who went back, and its page leads with revenue", { tags: ["slow"] }, async () => {
  const workspace = `nudging-${runId}`;
  const user = await openShop(workspace);
  await user.click(user.button("Nudge these customers").first());
  await user.sees("A replay would email about 32 customers");
  await user.sees("you can add the 40 customers who had already stopped");
  expect(await user.page.getByLabel("Revenue of the goal").inputValue()).toBe("total");
  await picture(user, "nudge-dialog");
  await user.click(user.button("Open journey"));
  await user.sees("No problems");
  await picture(user, "nudge-builder");
  await publishDraft(user);
  await user.sees("Version 1 is live");
  const { templates } = await api.templates.list({ workspace, name: "nudge_after_cart" });
  expect(templates[0]?.text).toContain('<mj-button href="https://fern.test/"');

  // One customer enters live, so only the others are left to add, in any data source.
  await send(api, [{ who: "c2-0@example.com", type: "cart", ago: 0 }], workspace);
  await user.open(`/w/${workspace}/paths`);
  await user.click(user.button("Add them to the nudge…"));
  await user.click(user.button("Add 39 customers"));
  await user.page.getByRole("region", { name: "Result" }).getByText("Held out").waitFor();
  await picture(user, "nudge-result");
  expect((await api.journeys.report({ workspace, journey: "nudge_after_cart" })).started).toBe(40n);
  expect(user.errors).toEqual([]);
});

const outdatedNudge = `
journey: old_nudge
title: Come back
reentry: { mode: after_exit, wait: 30d }
goal: { stage: converted }
entry: [{ on: [cart] }]
stages:
  - stage: waiting
    transitions:
      - { to: converted, on: [paid] }
      - { to: continued, on: [catalogue, checkout] }
      - { to: choosing, after: 1h }
  - stage: choosing
    split:
      name: nudge
      groups: [{ group: email, share: 80, to: nudged }, { group: holdout, share: 20, to: watching, holdout: true }]
  - stage: nudged
    enter: [{ email: { to: "{{ customer.email }}", subject: Our own words, text: "Hello (unsubscribe:)" } }]
    transitions: [{ to: converted, on: [paid] }]
  - { stage: watching, transitions: [{ to: converted, on: [paid] }] }
  - { stage: converted, end: converted }
  - { stage: continued, end: neutral }
`;

test("an outdated nudge's page offers its new form, which keeps the email", { tags: ["slow"] }, async () => {
  const workspace = `outdated-${runId}`;
  const user = await openShop(workspace);
  await publish(api, outdatedNudge, "Ada", workspace);
  await user.open(`/w/${workspace}/journeys/old_nudge`);
  await user.link("Update the nudge…").waitFor();
  await picture(user, "nudge-outdated");
  await user.click(user.link("Update the nudge…"));
  await user.click(user.page.getByRole("region", { name: "cart" }).getByRole("button", { name: /^Update the nudge/ }));
  await user.click(user.button("Open journey"));
  await user.sees("No problems");
  await publishDraft(user);
  await user.sees("Version 2 is live");

  const { text } = await api.journeys.get({ workspace, journey: "old_nudge" });
  for (const part of ["Come back", "Our own words", "history: false"]) expect(text).toContain(part);
  for (const claim of ['{ nudge: "old_nudge" }', 'nudge == "old_nudge"']) expect(text).toContain(claim);
  expect(text).not.toContain("catalogue");
  expect(user.errors).toEqual([]);
});
