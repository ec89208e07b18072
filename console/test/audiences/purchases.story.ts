// A marketer uses customers' orders in an audience and an email, and turns on UTM tags.
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { Meanings } from "../../src/api/generated/sojourn/v1/meanings_pb";
import { sharedBrowser } from "../support/browser";
import { addCondition, button, chooseOption, fillField, limitToLast } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import { startSojournWithPublicUrl } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { send, workspace } from "../support/world";

afterEach(releaseAllUsers);

const meanings = `
signals:
  - type: shop.order
    means:
      order.placed: { order: signal.data.id, total: signal.data.total, currency: EUR }
`;

const order = (name: string, id: string, total: number, ago: number) => ({
  who: `${name}@example.com`,
  type: "shop.order",
  data: { id, total },
  attributes: { name },
  ago,
});

test("orders are chosen by mouse and read back in words", { tags: ["slow"], timeout: 240_000 }, async () => {
  const { api, ...server } = await startSojournWithPublicUrl("--shards", "1");
  onTestFinished(server.stop);
  const transport = createGrpcWebTransport({ baseUrl: server.url });
  await createClient(Meanings, transport).put({ workspace, text: meanings, actor: "Kim" });
  await send(api, [order("ann", "1", 80, 100), order("ann", "2", 40, 70), order("bo", "3", 150, 5)]);
  await send(api, [{ who: "cy@example.com", type: "crm.updated", attributes: { name: "cy" } }]);
  const user = await User.create(await sharedBrowser(), server.page, { width: 1440, height: 900 });
  const { page } = user;

  await user.open(`/w/${workspace}/audiences`);
  await user.link("Create an audience").click();
  await fillField(page, "Name", "Big spenders");
  await addCondition(page, "Number of orders");
  await fillField(page, "Value", "2");
  await user.sees("1 of 3 customers");
  await chooseOption(page, "Orders", "Last order");
  await fillField(page, "Period", "80");
  await user.sees("2 of 3 customers");
  await chooseOption(page, "Orders", "Amount spent");
  await chooseOption(page, "Operator", "is at least");
  await fillField(page, "Value", "100");
  await limitToLast(page, 3, "months");
  await user.sees("1 of 3 customers");
  await saveScreenshot(user, "purchases-audience");
  await button(page, "Save…").click();
  await button(page, "Save audience").click();
  await user.sees(/they have spent at least 100 in the last 90 days/i);

  await api.templates.put({ workspace, name: "thanks", text: "Subject: Thanks\n\nYou have spent", actor: "Kim" });
  await user.open(`/w/${workspace}/templates/thanks`);
  await page.getByLabel("Insert field").last().click();
  await page.getByRole("option", { name: /Amount spent/ }).click();
  await page.getByLabel("Preview as").fill("ann@example.com");
  await page.frameLocator("iframe").getByText("€120.00").waitFor();
  await user.button("Save template").click();

  const settings = { company: { name: "Shop", website: "https://www.shop.example/" } };
  await api.workspaces.update({ workspace, settings, actor: "Kim" });
  await user.open(`/w/${workspace}/settings/company`);
  await page.getByLabel("Add UTM tags to links in marketing emails").check();
  await user.button("Save changes").click();
  await user.sees("Changes saved.");
  await saveScreenshot(user, "utm-settings");
  expect((await api.workspaces.get({ workspace })).workspace?.utmSites).toEqual(["shop.example"]);
  expect(user.errors).toEqual([]);
});
