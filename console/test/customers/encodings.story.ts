// A text file that is not UTF-8 is refused wherever it is uploaded, until the user chooses its encoding.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { checkAppearance, expectTexts, saveScreenshot } from "../support/screens";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { runId } from "../support/world";

afterEach(releaseAllUsers);

/** “Łukasz” in Windows-1250. */
const rows = ["Email,First name,Date", "ann@example.com,Ann,2026-03-01", "luk@example.com,\xa3ukasz,2026-03-02"];
const file = { name: "people.csv", mimeType: "text/csv", buffer: Buffer.from(rows.join("\r\n"), "latin1") };

const upload = (user: User, label: string) => user.page.getByLabel(label, { exact: true }).setInputFiles(file);

async function chooseEncoding(user: User, label: string, name: string) {
  await user.page.getByLabel("Encoding", { exact: true }).selectOption({ label });
  const preview = user.page.getByRole("group", { name: "Preview of people.csv" });
  await expectTexts(preview.locator("p"), [`Line 3 luk@example.com,${name},2026-03-02`]);
}

async function answerRefusal(user: User, screenshot: string) {
  await user.sees(/Line 3 is not valid UTF-8.*CSV UTF-8.*choose its encoding/);
  await saveScreenshot(user, `${screenshot}-refused`);
  await chooseEncoding(user, "Western European (Windows-1252)", "£ukasz");
  await chooseEncoding(user, "Central European (Windows-1250)", "Łukasz");
}

test("a file that is not UTF-8 is refused, and read once the user has chosen its encoding from a preview", async () => {
  const workspace = `encodings-${runId}`;
  const user = await User.create(await sharedBrowser(), inject("console"), { width: 1280, height: 800 });

  await user.open(`/w/${workspace}/customers/import`);
  await upload(user, "Contact list");
  await answerRefusal(user, "encoding-contacts");
  await user.page.getByRole("row", { name: /luk@example.com.*Łukasz/ }).waitFor();
  await checkAppearance(user, "encoding-contacts");
  await user.button("Review").click();
  await user.sees("2 new, 0 changed");
  await user.button("Import").click();
  await user.sees("Import finished");
  const { customers } = await apiOf(inject("server")).customers.list({ workspace, search: "Łukasz" });
  expect(customers).toHaveLength(1);

  await user.open(`/w/${workspace}/paths/import`);
  await upload(user, "Event log");
  await answerRefusal(user, "encoding-events");
  await user.page.getByLabel("Customer", { exact: true }).waitFor();
  await saveScreenshot(user, "encoding-events");

  await user.open(`/w/${workspace}/suppressions`);
  await user.link("Import CSV").click();
  await upload(user, "List of addresses");
  await answerRefusal(user, "encoding-suppressions");
  await saveScreenshot(user, "encoding-suppressions");
  await user.button("Review").click();
  await user.button(/^Import$/).click();
  await user.sees("2 addresses added");

  await user.open(`/w/${workspace}/settings/protection`);
  await user.button("Erase from a file…").click();
  await upload(user, "File");
  await user.page.getByLabel("Reason").fill("Ticket 4712");
  await user.button(/^Dry run$/).click();
  await answerRefusal(user, "encoding-erasures");
  await user.button(/^Dry run$/).click();
  await user.sees("2 rows will be erased");
  await saveScreenshot(user, "encoding-erasures");
  expect(user.errors).toEqual([]);
});
