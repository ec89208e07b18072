// Whose email the review of a broadcast shows.
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, onTestFinished, test } from "vitest";
import { Audiences } from "../../src/api/audiences/audiences";
import { sharedBrowser } from "../support/browser";
import { startSojournWithTracking } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { send, waiveConsent } from "../support/world";

afterEach(releaseAllUsers);

const workspace = "default";
const options = { tags: ["slow"], timeout: 240_000 };

test("a broadcast is previewed for a member who has not unsubscribed", options, async () => {
  const { api, ...server } = await startSojournWithTracking("--shards", "1");
  onTestFinished(server.stop);
  await api.templates.put({ workspace, actor: "Ada", name: "news", text: "Subject: News\n\nHello.\n" });
  const audiences = createClient(Audiences, createGrpcWebTransport({ baseUrl: server.url }));
  await audiences.put({ workspace, actor: "Ada", text: 'audience: leeds\nwhen: customer.city == "Leeds"' });
  const readers = Array.from({ length: 12 }, (_, n) => ({
    who: `reader${n}@example.com`,
    type: "crm.synced",
    attributes: { city: "Leeds", tags: ["local"], unsubscribed: n !== 7 },
  }));
  await waiveConsent(api, workspace);
  await send(api, readers, workspace);

  for (const recipients of ["everyone=yes", "audience=leeds", "tag=local"]) {
    const user = await User.create(await sharedBrowser(), server.page, { width: 1440, height: 900 });
    await user.open(`/w/${workspace}/new-broadcast#step=review&${recipients}&template=news`);
    await user.sees("For reader7@example.com");
  }
});

test("a broadcast on a topic is previewed only for a member who is subscribed to it", options, async () => {
  const { api, ...server } = await startSojournWithTracking("--shards", "1");
  onTestFinished(server.stop);
  const actor = "Ada";
  await api.templates.put({ workspace, actor, name: "news", text: "Subject: News\n\nHello.\n" });
  const text = "{ require_consent: none, topics: [{ topic: letters }, { topic: offers }, { topic: events }] }";
  await api.templates.putContactPolicy({ workspace, actor, text });
  for (const [who, topic] of [
    ["ann@example.com", "offers"],
    ["bob@example.com", "letters"],
  ] as const) {
    await send(api, [{ who, type: "crm.synced", attributes: { city: "Leeds" } }], workspace);
    await api.suppressions.setTopics({ workspace, actor, addresses: [who], unsubscribe: [topic, "events"] });
  }

  const user = await User.create(await sharedBrowser(), server.page, { width: 1440, height: 900 });
  await user.open(`/w/${workspace}/new-broadcast#everyone=yes&template=news`);
  const recipients = { letters: "ann@example.com", offers: "bob@example.com", events: "a sample customer" };
  for (const [topic, recipient] of Object.entries(recipients)) {
    await user.page.getByLabel("Topic").selectOption(topic);
    await user.button("Next").click();
    await user.sees(`For ${recipient}`);
    await user.button("Back").click();
  }
});
