// A journey test that was written for an earlier release keeps passing in the builder.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { saveScreenshot } from "../support/screens";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { runId } from "../support/world";

afterEach(releaseAllUsers);

const text = `journey: welcome
entry: [{ on: contact.created }]
stages:
  - stage: new
    enter: [{ email: { to: "{{ customer.email }}", subject: Welcome, text: "Hi\\n\\nUnsubscribe (unsubscribe:)" } }]
    transitions: [{ to: done, on: contact.closed }]
  - { stage: done, end: neutral }
`;

const tests = `tests:
  - test: a retry sends the email
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, expect: { incident: customer.email } }
      - { after: 2h, signal: crm.updated, attributes: { email: ann@example.com } }
      - { retry: true, expect: { sent: [Welcome] } }
`;

test("a test that expects an incident for a missing address passes, with a warning", { tags: ["slow"] }, async () => {
  const workspace = `outdated-${runId}`;
  await apiOf(inject("server")).journeys.putDraft({ workspace, journey: "welcome", text, tests, actor: "Kim" });

  const user = await User.create(await sharedBrowser(), inject("console"), { width: 1280, height: 800 });
  await user.open(`/w/${workspace}/draw#draft=welcome`);
  await user.sees("1 test passes");
  await user.page.getByRole("button", { name: /^Test\b/ }).click();
  await user.sees(/Line 2 of the tests: this test ran at feature level 11/);

  await saveScreenshot(user, "outdated-test");
  expect(user.errors).toEqual([]);
});
