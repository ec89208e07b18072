// Computes a business's revenue from its own list of sales and its relay's inbox, and compares every page with that.
// These businesses do not track their emails.
import type { Locator } from "playwright-core";
import { expect } from "vitest";
import { button } from "../../support/canvas";
import { type Business, workspace } from "./business";
import { DAY } from "./calendar";
import type { Email } from "./inbox";

export interface Sale {
  /** The part of the buyer's address before the @. */
  who: string;
  /** When it was placed, in milliseconds since 1970. */
  at: number;
  total: number;
  currency: string;
  refunded?: number;
  /** Why it earns nothing. */
  without?: "unpaid" | "cancelled" | "test";
  isRenewal?: boolean;
  /** The journey whose emails were about this very payment. */
  subjectOf?: string;
}

export interface SendingJourney {
  name: string;
  title: string;
  /** Recognises its emails. */
  subjects: RegExp;
  isRequired?: boolean;
}

interface Credit {
  journey: string;
  column: "Recovered" | "After sending only";
}

type CreditedSale = Sale & Partial<Credit>;

function creditOf(sale: Sale, inbox: readonly Email[], journeys: readonly SendingJourney[]): Credit | undefined {
  const journeyOf = ({ subject }: Email) => journeys.find(({ subjects }) => subjects.test(subject));
  // An email's time has whole seconds.
  const earlier = inbox.filter(({ to, at }) => to.startsWith(`${sale.who}@`) && at + 1_000 <= sale.at);
  if (sale.subjectOf && earlier.some((email) => journeyOf(email)?.name === sale.subjectOf))
    return { journey: sale.subjectOf, column: "Recovered" };
  if (sale.isRenewal) return undefined;

  const recent = earlier.filter(({ at }) => sale.at - at <= 5 * DAY).map(journeyOf);
  const latest = recent.findLast((journey) => journey && !journey.isRequired);
  return latest && { journey: latest.name, column: "After sending only" };
}

const formatAmount = (amount: number, currency: string) =>
  new Intl.NumberFormat("en-GB", { style: "currency", currency }).format(amount);

const netOf = ({ total, refunded = 0 }: Sale) => Math.max(0, total - refunded);

/** One sum for each currency, sorted. */
function sumsOf(sales: readonly Sale[]): string[] {
  const sums = new Map<string, number>();
  for (const sale of sales) sums.set(sale.currency, (sums.get(sale.currency) ?? 0) + netOf(sale));
  return [...sums].map(([currency, sum]) => formatAmount(sum, currency)).toSorted();
}

/** Waits until these amounts together show exactly the sums of the sales. */
function expectSums(amounts: Locator, sales: readonly Sale[], message: string) {
  const shown = async () => (await amounts.allInnerTexts()).flatMap((text) => text.split(" and ")).toSorted();
  return expect.poll(shown, { message }).toEqual(sumsOf(sales));
}

const amountsIn = (row: Locator, column: string) => row.locator(`td[data-label="${column}"]`).getByRole("button");

/** Adds up amounts as they are shown, for each currency's symbol. */
function addShown(texts: readonly string[]): Record<string, string> {
  const sums: Record<string, string> = {};
  for (const text of texts.flatMap((one) => one.split(" and "))) {
    const symbol = text.replaceAll(/[\d,.]/g, "");
    sums[symbol] = (Number(sums[symbol] ?? 0) + Number(text.replaceAll(/[^\d.]/g, ""))).toFixed(2);
  }
  return sums;
}

/** Checks the total of the rows for each reason for credit. */
async function expectColumns(rows: Locator, sales: readonly CreditedSale[], message: string) {
  for (const column of ["After a click or open", "Recovered", "After sending only"]) {
    const inColumn = sales.filter((sale) => sale.column === column);
    const shown = async () => addShown(await amountsIn(rows, column).allInnerTexts());
    await expect.poll(shown, { message: `${message}, ${column}` }).toEqual(addShown(sumsOf(inColumn)));
  }
}

/** Opens an amount, and checks whose orders it lists and what each earned. */
async function expectOrders({ user: { page } }: Business, amount: Locator, sales: readonly Sale[]) {
  await amount.click();
  const rows = page.getByRole("dialog").locator("tbody tr");
  const listed = async () => {
    const texts = await rows.evaluateAll((all) =>
      all.map((row) => `${row.firstElementChild?.textContent} ${row.lastElementChild?.textContent}`),
    );
    return texts.map((text) => text.replace(/@\S+ (\S+).*/, " $1")).toSorted();
  };
  const expected = sales.map((sale) => `${sale.who} ${formatAmount(netOf(sale), sale.currency)}`);
  await expect.poll(listed).toEqual(expected.toSorted());
  await button(page, "Done").click();
}

async function expectHome(business: Business, paid: readonly CreditedSale[], journeys: readonly SendingJourney[]) {
  const { user, calendar } = business;
  const { page } = user;
  const sales = paid.filter(({ at }) => at > calendar.now() - 89 * DAY);
  const credited = sales.filter(({ journey }) => journey !== undefined);
  const uncredited = sales.filter(({ journey }) => journey === undefined);
  const rowOf = (table: string, name: string) => page.getByRole("table", { name: table }).getByRole("row", { name });
  await user.open(`/w/${workspace}/#period=90d`);

  const headline = page.getByText("Revenue from emails").locator("..");
  await expectSums(headline.getByRole("button", { name: /from emails$/ }), credited, "Home's headline");
  await expectSums(user.button(/from all orders$/), sales, "all orders");
  await expectSums(user.button(/that no email earned$/), uncredited, "uncredited orders");
  await expectSums(amountsIn(rowOf("Revenue", "All emails"), "Revenue"), credited, "all emails");
  await expectOrders(business, amountsIn(rowOf("Revenue", "All emails"), "Revenue"), credited);

  for (const { name, title } of journeys) {
    const own = sales.filter(({ journey }) => journey === name);
    await expectSums(amountsIn(rowOf("Revenue", title), "Revenue"), own, `${title} on Home`);
  }
}

async function expectJourney(business: Business, { name, title }: SendingJourney, sales: readonly CreditedSale[]) {
  const { user } = business;
  const { page } = user;
  await user.open(`/w/${workspace}/journeys`);
  await page.getByRole("columnheader", { name: "Revenue" }).waitFor();
  const listed = amountsIn(page.getByRole("row", { name: title }), "Revenue").first();
  await expectSums(listed, sales, `${title} in the list`);
  if (sales.length === 0) return;
  await expectOrders(business, listed, sales);

  await user.open(`/w/${workspace}/journeys/${name}`);
  const summary = page.getByRole("group", { name: "Results" });
  const panel = page.getByRole("region", { name: "Revenue", exact: true });
  await expectSums(summary.getByRole("button", { name: / revenue$/ }), sales, `${title}'s summary`);
  await expectSums(panel.getByRole("definition").getByRole("button"), sales, `${title}'s revenue`);
  await expectColumns(panel.locator("tbody tr"), sales, `${title}'s emails`);
}

/** Returns the expected revenue of each journey that earned any, as in "£18.00 and €30.00". */
export async function expectRevenueOf(business: Business, sales: readonly Sale[], journeys: readonly SendingJourney[]) {
  const inbox = business.inbox();
  const paid = sales
    .filter(({ without }) => without === undefined)
    .map((sale): CreditedSale => Object.assign({}, sale, creditOf(sale, inbox, journeys)));
  await expectHome(business, paid, journeys);

  const earned: Record<string, string> = {};
  for (const journey of journeys) {
    const own = paid.filter((sale) => sale.journey === journey.name);
    await expectJourney(business, journey, own);
    if (own.length > 0) earned[journey.title] = sumsOf(own).join(" and ");
  }
  return earned;
}
