// Trying an endpoint, and restricting where a workspace's requests may go.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, expect, inject, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { runId } from "../support/world";

const browser = await sharedBrowser();
const api = apiOf(inject("server"));

afterEach(releaseAllUsers);

const definition = `
operations:
  update:
    description: Update a deal
    inputs: { id: The deal's ID, fields: { type: map, description: The new values } }
    method: PUT
    path: /deals/{{ id }}
    json: fields
    result: body.stage
`;

test("an administrator previews and sends an endpoint test request, then sets workspace restrictions", async () => {
  const received: string[] = [];
  const crm = createServer((request, response) => {
    received.push(`${request.method} ${request.url}`);
    response.end('{"stage":"<b>won</b>"}');
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void crm.close());
  await once(crm, "listening");
  const url = `http://127.0.0.1:${(crm.address() as AddressInfo).port}`;
  const workspace = `trials-${runId}`;
  await api.journeys.putEndpoint({ workspace, endpoint: { name: "crm", url, definition } });

  const user = await User.create(browser, inject("console"));
  const fillIn = async () => {
    await user.open(`/w/${workspace}/settings/endpoints`);
    await user.click(user.button("Try…"));
    await user.page.getByLabel("id", { exact: true }).fill("17");
    await user.page.getByLabel("fields").fill('{"stage": "won"}');
  };
  await fillIn();
  await user.page.getByLabel("id", { exact: true }).press("Enter");
  await user.sees(`PUT ${url}/deals/17`);
  expect(received).toEqual([]);
  await user.click(user.button("Send request"));
  await user.sees("The call succeeded.");
  expect(await user.page.getByRole("region", { name: "Result for the journey" }).innerText()).toContain("<b>won</b>");
  expect(await user.accessibilityViolations()).toEqual([]);

  await user.open(`/w/${workspace}/settings/limits`);
  await user.click(user.button("Edit destinations"));
  await user.page.getByLabel("Allow only the listed destinations").check();
  await user.page.getByLabel("Entries").fill("API.example\npublic:443");
  await user.click(user.button("Save destinations"));
  await user.sees("endpoint crm: 127.0.0.1");
  await user.click(user.button("Save anyway"));
  const entries = user.page.getByRole("list", { name: "Allowed destinations" }).getByRole("listitem");
  await expect.poll(() => entries.allInnerTexts()).toEqual(["api.example", "public:443"]);
  expect(await user.accessibilityViolations()).toEqual([]);

  await fillIn();
  await user.click(user.button("Send request"));
  await user.sees("is not an allowed destination");
  expect(received).toEqual(["PUT /deals/17"]);
});
