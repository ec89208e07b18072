// The pages of a saved audience and a live journey say where they do something other than they seem to.
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, expect, inject, test } from "vitest";
import { Audiences } from "../../src/api/audiences/audiences";
import { blankCanvas, button, field } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import { apiOf } from "../support/server";
import { releaseAllUsers } from "../support/user";
import { runId, send } from "../support/world";

const api = apiOf(inject("server"));
const audiences = createClient(Audiences, createGrpcWebTransport({ baseUrl: inject("server") }));
const actor = "Ada";
const options = { tags: ["slow"] };

afterEach(releaseAllUsers);

test("an audience that includes people who were never sent an email is corrected with one click", options, async () => {
  const workspace = `unsent-${runId}`;
  await audiences.put({ workspace, actor, text: 'audience: quiet\nwhen: "!happened(email.clicked)"\n' });
  await send(api, [{ who: "ann@example.com", type: "crm.synced", attributes: { name: "Ann" } }], workspace);
  const { user, page } = await blankCanvas(workspace);

  await user.open(`/w/${workspace}/audiences/quiet/edit`);
  expect(await field(page, "Email activity").locator(":checked").textContent()).toBe("Did not click, or was not sent");
  await user.open(`/w/${workspace}/audiences/quiet`);
  await user.sees("1 member");
  await saveScreenshot(user, "audience-fault");
  await button(page, "Correct the audience").click();
  await user.sees("0 members");
  expect(await button(page, "Correct the audience").count()).toBe(0);
  expect(user.errors).toEqual([]);
});

test("a journey offers its corrected version, and the members who have not entered", options, async () => {
  const workspace = `skipping-${runId}`;
  await audiences.put({ workspace, actor, text: "audience: pro\nwhen: customer.plan == 'pro'\n" });
  await send(api, [{ who: "ann@example.com", type: "crm.synced", attributes: { plan: "pro" } }], workspace);
  const stages = "stages: [{ stage: waiting, transitions: [{ to: due, after: 30d }] }, { stage: due, end: neutral }]";
  const reorder = `journey: reorder\nentry: [{ on: shop.order }]\nexit: [{ on: shop.order }]\n${stages}`;
  await api.journeys.publish({ workspace, actor, text: reorder });
  const { user, page } = await blankCanvas(workspace);

  await user.open(`/w/${workspace}/journeys/reorder`);
  await button(page, "Use the corrected version").waitFor();
  await saveScreenshot(user, "journey-fault");
  await button(page, "Use the corrected version").click();
  await expect
    .poll(async () => (await api.journeys.get({ workspace, journey: "reorder" })).text)
    .toMatch(/restart: true/);

  await audiences.put({ workspace, actor, text: "audience: named\nwhen: has(customer.plan)\n" });
  await api.journeys.publish({
    workspace,
    actor,
    text: `journey: tips\nentry: [{ joins: named, per_day: 9 }]\n${stages}`,
  });
  await user.open(`/w/${workspace}/journeys/tips`);
  await user.sees("1 member of Named has not entered.");
  await saveScreenshot(user, "journey-members");
  await button(page, "Include current members…").click();
  await button(page, "Enrol 1 member").click();
  await user.sees("1 done");
  expect(user.errors).toEqual([]);
});
