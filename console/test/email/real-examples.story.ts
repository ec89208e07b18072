// Previews show the latest real signal, and label what they make up.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send } from "../support/world";

const browser = await sharedBrowser();
afterEach(releaseAllUsers);

const cartJourney = `
journey: cart
entry: [{ on: checkout.started }]
variables:
  items: { from: signal.data.lines, on: checkout.started }
  total: { from: signal.data.total, on: checkout.started }
stages: [{ stage: sent, enter: [{ email: { to: "{{ customer.email }}", template: cart } }], end: neutral }]
`;
const cartEmail = `Subject: Your cart

Total: {{ vars.total }}. {% for item in vars.items %}{{ item.title }}; {% endfor %}
`;

test("a preview labels its samples, shows a real checkout once there is one, and warns of a field it lacks", async () => {
  const api = apiOf(inject("server"));
  const workspace = `examples-${runId}`;
  await api.templates.put({ workspace, name: "cart", text: cartEmail, actor: "Ada" });
  await publish(api, cartJourney, "Ada", workspace);
  const user = await User.create(browser, inject("console"));
  const email = user.page.frameLocator("iframe[title='HTML part']");

  await user.open(`/w/${workspace}/templates/cart`);
  await user.sees(/Made-up samples For total\. Real data appears once a signal supplies it/);

  const data = { total: 42.5, lines: [{ title: "Clay pot" }, { title: "Fern" }] };
  await send(api, [{ who: "ann@example.com", type: "checkout.started", data }], workspace);
  await user.page.reload();
  await user.sees(/Real data From the latest/);
  await email.getByText("Total: 42.5. Clay pot; Fern;").waitFor();
  expect(await user.page.getByText("Made-up samples").count()).toBe(0);

  await api.templates.put({ workspace, name: "cart", text: cartEmail.replace("title", "name"), actor: "Ada" });
  await user.page.reload();
  await user.sees("The email reads “item.name”, but no “checkout.started” signal has had “lines[].name”");
  await user.sees("This email would fail to send.");
});
