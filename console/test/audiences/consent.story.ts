// The owner is asked once which messages need consent, and reviews and customers' pages follow the answer.
import { afterEach, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { button, chooseOption, fillField } from "../support/canvas";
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

test("the first form asks which messages need consent, and only the list that has it gets the broadcast", async () => {
  const { api, ...server } = await startSojournWithPublicUrl("--shards", "1");
  onTestFinished(server.stop);
  await api.templates.put({ workspace, actor: "Ada", name: "news", text: "Subject: News\n\nHello.\n" });
  await send(api, [customer("ann", ["readers"]), customer("bo", ["readers"]), customer("cy", ["buyers"])]);

  const user = await User.create(await sharedBrowser(), server.page);
  const { page } = user;
  await user.open(`/w/${workspace}/forms`);
  await button(page, "New sign-up form…").click();
  await fillField(page, "Title", "News");
  await button(page, "Create form").click();
  const question = page.getByRole("region", { name: "Which messages need consent?" });
  await user.sees(/^3 of the 3 people .* will be left out of broadcasts/);
  expect(await question.getByRole("radio", { name: /^Broadcasts Recommended/ }).isChecked()).toBe(true);
  await saveScreenshot(user, "consent-question");

  await button(question, "Record consent for a list…").click();
  await chooseOption(page, "List", "readers");
  expect(await button(page, "Subscribe 2 people").isDisabled()).toBe(true);
  await page.getByLabel("Everyone on this list agreed").check();
  await saveScreenshot(user, "record-consent");
  await button(page, "Subscribe 2 people").click();
  await user.sees(/^1 of the 3 people .* will be left out of broadcasts/);
  expect(await user.accessibilityViolations()).toEqual([]);
  await button(question, "Use this setting").click();
  await question.waitFor({ state: "detached" });

  await user.open(`/w/${workspace}/new-broadcast#step=review&everyone=yes&template=news`);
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
