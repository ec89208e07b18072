// A subject test has one list of subjects, in the wizard and after it has been scheduled.
import { afterEach, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { button, field, fillField } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import { startSojournWithTracking } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { send, workspace } from "../support/world";

afterEach(releaseAllUsers);

async function checkScreen(user: User, name: string) {
  await saveScreenshot(user, name);
  expect(await user.accessibilityViolations(), name).toEqual([]);
}

test(
  "a subject that is corrected in the wizard or after scheduling is the one that is sent",
  { tags: ["slow"] },
  async () => {
    const { api, ...server } = await startSojournWithTracking("--shards", "1");
    onTestFinished(server.stop);
    const actor = "Ada";
    await api.templates.putContactPolicy({ workspace, actor, text: "require_consent: none" });
    const readers = Array.from({ length: 60 }, (_, n) => ({
      who: `r${n}@example.com`,
      type: "crm.synced",
      attributes: { n },
    }));
    await send(api, readers, workspace);

    const user = await User.create(await sharedBrowser(), server.page);
    const { page } = user;
    await user.open(`/w/${workspace}/new-broadcast#step=message&everyone=yes&at=2099-01-05T09:00`);
    await button(page, "Write an email").click();
    await page.getByRole("textbox", { name: "Subject", exact: true }).fill("Wniter sale");
    await button(page, "Next").click();
    await page.getByLabel("Test several subjects").check();
    await fillField(page, "Subject 2", "Frens at half price");
    await field(page, "Test on").selectOption("80");

    await button(page, "Back").click();
    await fillField(page, "Subject 1", "Winter sale");
    expect(await page.getByRole("textbox", { name: "Subject", exact: true }).count()).toBe(0);
    await checkScreen(user, "subjects-in-wizard");
    await button(page, "Next").click();
    expect(await field(page, "Subject 1").inputValue()).toBe("Winter sale");
    await button(page, "Next").click();
    await button(page, "Schedule for 60 customers").click();

    await button(page, "Edit email").click();
    await fillField(page, "Subject 2", "Ferns at half price");
    await checkScreen(user, "subjects-scheduled");
    await button(page, "Save email").click();
    await user.sees("2. Ferns at half price");

    const name = (await api.audiences.listBroadcasts({ workspace })).broadcasts[0]?.name;
    await api.audiences.rescheduleBroadcast({ workspace, name, actor, now: true });
    const isTestSent = async () =>
      (await api.audiences.getBroadcast({ workspace, name })).subjectTest?.endsAt !== undefined;
    await expect.poll(isTestSent).toBe(true);
    const { messages } = await api.templates.listInbox({ workspace });
    expect(new Set(messages.map(({ email }) => email?.subject))).toEqual(
      new Set(["Winter sale", "Ferns at half price"]),
    );

    await page.reload();
    await button(page, "Edit email").click();
    await user.sees("which can no longer change");

    const text = "Subject: News\n\nHello\n\n[Unsubscribe](unsubscribe:)";
    await api.templates.put({ workspace, actor, name: "news", text });
    const content = {
      everyone: true,
      template: "news",
      at: "2099-01-05T09:00",
      subjectTest: { subjects: ["Nwes", "Tips"] },
    };
    await api.audiences.sendBroadcast({ workspace, actor, name: "news", atMost: 60n, content });
    await user.open(`/w/${workspace}/broadcasts/news`);
    await button(page, "Edit subjects…").click();
    await fillField(page, "Subject 1", "News");
    await checkScreen(user, "subjects-dialog");
    await button(page, "Save subjects").click();
    await user.sees("1. News");
    expect(user.errors).toEqual([]);
  },
);
