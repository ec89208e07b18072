// The software company sells to teams: Segment reports their members, and Stripe bills their accounts.
import { expect, test } from "vitest";
import { button, field } from "../support/canvas";
import { expectTexts, saveScreenshot } from "../support/screens";
import { type Business, openBusiness, workspace } from "./support/business";
import { DAY, MINUTE } from "./support/calendar";
import { connectSegment, connectStripe } from "./support/connection";
import { switchOn } from "./support/gallery";
import { expectMessages, type Message, revenueOnPage } from "./support/outcomes";
import { invoiceEvent, subscriptionEvent, teamCreatedEvent } from "./support/stripe";

const teams = {
  acme: { ada: "admin", ben: "admin", cleo: "admin", dan: "member" },
  globex: { ada: "member", eve: "admin" },
  initech: { finn: "member" },
};
/** Dan keeps the books of all three teams, which must not make them one. */
const BILLING_ADDRESS = "dan@example.org";

const subjects = { "trial ending": /trial ends/, "payment failed": /payment didn’t go through/ };

const expectedMessages: Message<keyof typeof subjects>[] = [
  // Acme's trial ends on day 14. Cleo has left by then, and Dan is no administrator.
  [11, "ada", "trial ending"],
  [11, "ben", "trial ending"],
  // Globex's renewal fails on day 5, and is paid on day 7. Ada is only a member there.
  [5, "eve", "payment failed"],
  // Initech's trial ends on day 14 too, but it has no administrator.
];

const onboarding = `journey: team_onboarding
reentry: { mode: never }
entry: [{ on: segment.account.group }]
stages:
  - { stage: new, transitions: [{ to: connected, on: segment.account.Source_Connected }] }
  - { stage: connected, end: converted }
`;

async function linkAccountIds({ user }: Business) {
  await user.open(`/w/${workspace}/settings/identity`);
  await user.click(button(user.page, "Edit…"));
  await field(user.page, "Add identifiers").fill("account_id");
  await user.click(button(user.page, "Save identifiers"));
  await user.sees("Identity settings saved");
}

async function onboardingStage({ server }: Business, team: string) {
  const { runs } = await server.api.customers.get({ workspace, customer: { name: "account_id", value: team } });
  return runs.filter(({ journey }) => journey === "team_onboarding").map(({ outcome }) => outcome || "waiting");
}

test("a software company's teams", { tags: ["slow"], timeout: 600_000 }, async () => {
  const company = { name: "Plotline", domain: "plotline.test", address: "8 Quay Street, Leeds", colour: "#4338ca" };
  const business = await openBusiness(company);
  const { calendar, server, user } = business;
  const { page } = user;
  const sendToStripeHook = await connectStripe(business, { accountIdKey: "team" });
  const sendToSegment = await connectSegment(business, { hasAccounts: true });
  await linkAccountIds(business);
  for (const title of ["Trial ending", "Failed payment"])
    await switchOn(user, title, { choose: [/^The account’s administrators/] });
  await server.api.journeys.publish({ workspace, text: onboarding, actor: "Kim" });

  // Both applications deliver everything twice.
  const stripe = async (...events: object[]) => {
    for (const event of [...events, ...events]) await sendToStripeHook(event);
  };
  const segment = async (name: string, call: object) => {
    const dated = { userId: `u-${name}`, timestamp: new Date(calendar.now()).toISOString(), ...call };
    for (const delivery of [dated, dated]) await sendToSegment(delivery);
  };
  const opening = calendar.now();
  const day = (count: number) => opening + count * DAY;
  const trial = (of: string) => ({ of, trialEnd: day(14), hasCard: true });
  const invoice = (of: string, amount: number) => ({
    of,
    number: 2,
    amount,
    email: BILLING_ADDRESS,
    createdAt: calendar.now(),
  });

  // Day 0: the teams sign up. Acme's trial is reported before Stripe says whose it is.
  await stripe(subscriptionEvent("created", trial("acme"), opening));
  for (const [team, members] of Object.entries(teams)) {
    for (const [name, role] of Object.entries(members)) {
      const traits = { email: `${name}@example.org`, firstName: name.toUpperCase() };
      await segment(name, { type: "identify", traits });
      await segment(name, { type: "group", groupId: team, traits: { role, name: `Team ${team}` } });
    }
    await stripe(teamCreatedEvent(team, BILLING_ADDRESS, { team }, opening - MINUTE));
  }
  await stripe(subscriptionEvent("created", trial("initech"), opening));

  // Day 2: Ada connects a source for Acme, which does nothing for her other team.
  await calendar.advanceTo(day(2));
  expect(await onboardingStage(business, "acme")).toEqual(["waiting"]);
  await segment("ada", { type: "track", event: "Source Connected", context: { groupId: "acme" } });
  await expect.poll(() => onboardingStage(business, "acme")).toEqual(["converted"]);
  expect(await onboardingStage(business, "globex")).toEqual(["waiting"]);

  // Day 5: Cleo leaves Acme, and Globex's renewal fails.
  await calendar.advanceTo(day(5));
  await segment("cleo", { type: "track", event: "Account Removed User", context: { groupId: "acme" } });
  const renewal = invoice("globex", 9_900);
  await stripe(invoiceEvent("payment_failed", renewal, calendar.now()));

  await calendar.advanceTo(day(7));
  await stripe(invoiceEvent("paid", renewal, calendar.now()));

  // Day 14: Acme is charged, an hour after its trial has ended. So is Initech, which got no reminder and does not count.
  await calendar.advanceTo(day(14) + 60 * MINUTE);
  await stripe(invoiceEvent("paid", invoice("acme", 4_900), calendar.now()));
  await stripe(invoiceEvent("paid", invoice("initech", 1_900), calendar.now()));
  await calendar.advanceTo(day(20));

  const emails = expectMessages(business, subjects, expectedMessages);
  expect(emails(11, "ben", "trial ending")[0]?.text).toMatch(/Hi BEN,.*Team acme.*we’ll charge the payment method/);
  expect(emails(5, "eve", "payment failed")[0]?.text).toMatch(/Hi EVE,.*Team globex.*\$99\.00/);

  // The journey's page counts the people who got the reminder, and the team in which nobody could.
  expect(await revenueOnPage(business, "trial_ending")).toMatch(/^US\$49(\.00)? from 1 order/);
  await user.sees("1 had no member with the role");
  await saveScreenshot(user, "teams-journey");
  await user.click(user.button(/^2 sent/));
  const recipients = page.getByRole("table", { name: "Recipients" }).getByRole("link");
  await expect
    .poll(async () => (await recipients.allInnerTexts()).toSorted())
    .toEqual(["ada@example.org", "ben@example.org"]);

  await user.open(`/w/${workspace}/customers#user_id=u-ada`);
  const accounts = page.getByRole("list", { name: "Accounts" }).getByRole("listitem");
  await expectTexts(accounts, ["Team acme admin 3 members", "Team globex member 2 members"]);
  await saveScreenshot(user, "teams-person");
  await user.click(user.link("Team acme"));
  await user.sees("sent to 2 members");
  await saveScreenshot(user, "teams-account");
  expect(user.errors).toEqual([]);
});
