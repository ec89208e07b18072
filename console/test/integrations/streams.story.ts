// Creating an event stream, and following it through an outage.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { afterEach, expect, inject, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId } from "../support/world";

const browser = await sharedBrowser();
const api = apiOf(inject("server"));

afterEach(releaseAllUsers);

const journey = `
journey: order
entry: [{ on: order.placed }]
stages: [{ stage: done, end: converted }]
`;

test("an administrator creates a stream, sees it fail and recover, and rewinds it", async () => {
  let status = 503;
  const accepted: string[] = [];
  const sink = createServer((request, response) => {
    void text(request).then((body) => {
      const { events } = JSON.parse(body) as { events: { type: string }[] };
      if (status === 200) accepted.push(...events.map(({ type }) => type));
      return response.writeHead(status).end();
    });
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void sink.close());
  await once(sink, "listening");
  const url = `http://127.0.0.1:${(sink.address() as AddressInfo).port}`;
  const workspace = `streams-${runId}`;
  await api.journeys.putEndpoint({ workspace, endpoint: { name: "warehouse", url, backoffMaxMs: 1000 } });
  await publish(api, journey, "story", workspace);

  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${workspace}/settings/streams`);
  await user.click(user.button("New stream…"));
  await user.page.getByLabel("Name", { exact: true }).fill("outcomes");
  await user.page.getByLabel("Endpoint", { exact: true }).selectOption("warehouse");
  await user.page.getByLabel("A record ends").check();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Save stream"));
  await user.sees("all journeys");
  const identifiers = [{ name: "id", value: "ann" }];
  await api.signals.send({ workspace, signal: { id: "1", source: "shop", type: "order.placed", identifiers } });
  await user.sees("Stream outcomes is being retried");
  expect(await user.accessibilityViolations()).toEqual([]);

  status = 200;
  await expect.poll(() => accepted, { timeout: 20_000 }).toEqual(["execution.ended"]);
  await user.click(user.button("Rewind…"));
  await user.click(user.button("Rewind stream"));
  await expect.poll(() => accepted, { timeout: 20_000 }).toEqual(["execution.ended", "execution.ended"]);
  await user.click(user.button("Delete…"));
  await user.click(user.button("Delete stream"));
  await user.sees("No event streams yet");
});
