// With no setting changed, a broadcast goes only to the people who want it.
import { afterEach, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { button, chooseOption } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import { startSojournWithPublicUrl } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { send } from "../support/world";

afterEach(releaseAllUsers);

const workspace = "default";
const customer = (name: string, tags: string[]) => ({
  who: `${name}@example.com`,
  type: "crm.synced",
  attributes: { tags },
});

test("a broadcast to people who were never asked is refused until their consent is recorded", async () => {
  const { api, ...server } = await startSojournWithPublicUrl("--shards", "1");
  onTestFinished(server.stop);
  await api.templates.put({ workspace, actor: "Ada", name: "news", text: "Subject: News\n\nHello.\n" });
  await send(api, [customer("ann", ["readers"]), customer("bo", ["readers"]), customer("cy", ["buyers"])]);

  const user = await User.create(await sharedBrowser(), server.page);
  const { page } = user;
  await user.open(`/w/${workspace}/settings/messaging`);
  await user.sees(/^3 of the 3 people .* will be left out of broadcasts/);
  expect(await page.getByRole("radio", { name: /^Broadcasts Newsletters/ }).isChecked()).toBe(true);

  await user.open(`/w/${workspace}/new-broadcast#step=review&everyone=yes&template=news&at=2099-01-05T09:00`);
  await user.sees(/^This broadcast would reach nobody/);
  expect(await button(page, "Schedule for 0 customers").isDisabled()).toBe(true);
  await saveScreenshot(user, "consent-refusal");
  expect(await user.accessibilityViolations()).toEqual([]);

  await button(page, "Record consent for a list…").click();
  await chooseOption(page, "List", "readers");
  expect(await button(page, "Subscribe 2 people").isDisabled()).toBe(true);
  await page.getByLabel("Everyone on this list agreed").check();
  await saveScreenshot(user, "record-consent");
  await button(page, "Subscribe 2 people").click();
  const reach = page.getByRole("status").filter({ hasText: "2 of 3 customers will be contacted" });
  await reach.waitFor();
  expect(await reach.getByRole("listitem").allTextContents()).toEqual([
    "2 Subscribed",
    "0 Never asked",
    "1 Never asked, and consent is required",
  ]);
  await saveScreenshot(user, "consent-review");

  await user.navigateTo("Customers");
  await user.link("cy@example.com").click();
  await user.sees(/^Does not get broadcasts, because /);
  await user.sees("Journeys that don’t require consent can still email them.");
  await saveScreenshot(user, "consent-customer");
  expect(user.errors).toEqual([]);
});

test("a broadcast needs a choice of topic, and skips the readers who have left", { tags: ["slow"] }, async () => {
  const { api, ...server } = await startSojournWithPublicUrl("--shards", "1");
  onTestFinished(server.stop);
  const actor = "Ada";
  const topics = "topics: [{ topic: newsletter, title: Newsletter }, { topic: offers, title: Offers }]";
  await api.templates.putContactPolicy({ workspace, actor, text: topics });
  await api.templates.put({ workspace, actor, name: "news", text: "Subject: News\n\nHello.\n" });
  await api.templates.put({ workspace, actor, name: "moving", text: "Subject: We are moving\n\nHello.\n" });

  const leftTopics = { ann: [], bo: ["newsletter"], cy: ["newsletter", "offers"] };
  for (const [name, unsubscribe] of Object.entries(leftTopics)) {
    const who = `${name}@example.com`;
    await send(api, [{ who, type: "email.subscribed" }]);
    if (unsubscribe.length > 0) await api.suppressions.setTopics({ workspace, actor, addresses: [who], unsubscribe });
  }
  const readersOf = async (subject: string) => {
    const { messages } = await api.templates.listInbox({ workspace });
    return messages.flatMap(({ email }) => (email?.subject === subject ? email.to : [])).toSorted();
  };

  const user = await User.create(await sharedBrowser(), server.page);
  const { page } = user;
  const review = async (topic: string, template: string) => {
    // A link to a later step cannot skip the choice.
    await user.open(`/w/${workspace}/new-broadcast#step=message&everyone=yes`);
    await page.getByLabel("Topic").waitFor();
    expect(await button(page, "Next").isDisabled()).toBe(true);
    await chooseOption(page, "Topic", topic);
    await saveScreenshot(user, `topic-for-${template}`);
    await button(page, "Next").click();
    await chooseOption(page, "Template", template);
    await user.button("4. Review").click();
  };

  await review("Newsletter", "News");
  await user.sees("2 Not subscribed to the topic");
  await button(page, "Send to 1 customer").click();
  await user.sees("3 of 3 done");
  expect(await readersOf("News")).toEqual(["ann@example.com"]);

  await review("No topic: everyone in the audience", "Moving");
  await user.sees("1 Left every topic");
  await saveScreenshot(user, "topic-review");
  await button(page, "Send to 2 customers").click();
  await user.sees("3 of 3 done");
  expect(await readersOf("We are moving")).toEqual(["ann@example.com", "bo@example.com"]);
  expect(user.errors).toEqual([]);
});
