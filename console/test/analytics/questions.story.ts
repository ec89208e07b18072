// Cards that start from a question, the options behind them, and a dashboard that is slow to compute.
import { fromBinary } from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { Code, createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, expect, inject, test } from "vitest";
import { RunDashboardRequestSchema } from "../../src/api/analytics/dashboards";
import { Audiences, BroadcastState } from "../../src/api/audiences/audiences";
import { sharedBrowser } from "../support/browser";
import { checkAppearance, expectTexts } from "../support/screens";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send, waiveConsent } from "../support/world";

const browser = await sharedBrowser();
const api = apiOf(inject("server"));
const slowTestOptions = { tags: ["slow"], timeout: 240_000 };

afterEach(releaseAllUsers);

const journey = `
journey: shop
entry: [{ on: shop.mailed }, { on: shop.placed }, { on: shop.paid }]
stages: [{ stage: seen, end: done }]
`;

const event = (name: string, type: string, ago: number, data: Record<string, string | number>) => ({
  who: `${name}@example.com`,
  type: `shop.${type}`,
  ago,
  data,
});

/** Ann buys twice after one mailing. Bo abandons an order and pays for another. Cy pays in yen. */
async function openShop(name: string) {
  const workspace = `${name}-${runId}`;
  await publish(api, journey, "Ada", workspace);
  const events = [
    event("ann", "mailed", 20, { campaign: "spring" }),
    event("bo", "mailed", 20, { campaign: "vip" }),
    event("cy", "mailed", 20, { campaign: "spring" }),
    event("ann", "placed", 19, { order_id: "a1" }),
    event("bo", "placed", 19, { order_id: "b1" }),
    event("ann", "paid", 18, { order_id: "a1", amount: 10, currency: "EUR" }),
    event("bo", "paid", 18, { order_id: "b2", amount: 150, currency: "EUR" }),
    event("cy", "paid", 18, { order_id: "c1", amount: 9_000, currency: "JPY" }),
    event("ann", "paid", 17, { order_id: "a2", amount: 20, currency: "EUR" }),
  ];
  await send(api, events, workspace);

  const user = await User.create(browser, inject("console"));
  const dialog = user.page.getByRole("dialog");
  const choose = (field: string, label: string) =>
    dialog.getByRole("combobox", { name: field, exact: true }).selectOption({ label });
  return { workspace, user, dialog, choose };
}

test("preset questions add cards to an empty Analytics page without any typing", slowTestOptions, async () => {
  const { workspace, user, dialog, choose } = await openShop("questions");
  const addCard = async (title: RegExp) => {
    await dialog.getByRole("button", { name: "Add card" }).click();
    await dialog.waitFor({ state: "detached" });
    await user.page.getByRole("region", { name: title }).waitFor();
  };
  await user.open(`/w/${workspace}/analytics`);
  await user.sees("Start from a question");
  await checkAppearance(user, "questions-empty");

  await user.button("Which campaign brought the most revenue?").click();
  await expectTexts(dialog.locator("tbody tr"), ["vip 1 €150.00", "spring 2 €30.00", "All 3 €180.00"]);
  await choose("Currency", "JPY");
  await dialog
    .getByText(/¥9,000/)
    .first()
    .waitFor();
  await checkAppearance(user, "questions-dialog");
  await choose("Currency", "EUR");
  await addCard(/^Which campaign/);

  await user.button("Add card").click();
  await checkAppearance(user, "questions-add-card");
  await user.button(/^What is a customer worth/).click();
  await dialog.getByText("€90.00").first().waitFor();
  await addCard(/^What is a customer worth/);

  await user.button("Add card").click();
  await user.button(/from returning customers/).click();
  await addCard(/from returning customers/);
  await checkAppearance(user, "questions-dashboard");
});

test(
  "the card editor can filter by first or repeat events, match funnel steps by order ID and attribute every purchase",
  slowTestOptions,
  async () => {
    const { workspace, user, dialog, choose } = await openShop("options");
    await api.dashboards.put({ workspace, text: "{ dashboard: sales }", actor: "Ada" });
    await user.open(`/w/${workspace}/analytics`);
    await user.button("Add card").click();

    const counts = dialog.locator("ol b");
    await dialog.getByRole("button", { name: "Funnel" }).click();
    await choose("Add a step", "placed");
    await choose("Add a step", "paid");
    await expectTexts(counts, ["2", "2"]);
    await choose("Same in every step", "order_id (event)");
    await expectTexts(counts, ["2", "1"]);
    await user.button("Add a condition to paid").click();
    await choose("Where", "First time or repeat");
    await choose("First time or repeat", "Repeat");
    await expectTexts(counts, ["2", "0"]);
    await checkAppearance(user, "questions-funnel");

    await dialog.getByRole("button", { name: "Attribution" }).click();
    await choose("Goal", "paid");
    await choose("Channel", "campaign (event)");
    await choose("Model", "Last touch");
    await expectTexts(dialog.locator("tbody tr"), ["spring 2", "vip 1", "No channel 1", "All 4"]);
    await choose("Credit a touch with", "Every conversion in the window");
    await expectTexts(dialog.locator("tbody tr"), ["spring 3", "vip 1", "All 4"]);

    await dialog.getByRole("button", { name: "Retention" }).click();
    await choose("Metric", "Lifetime value");
    await choose("Amount", "amount (event)");
    await choose("Start event", "paid");
    await dialog.getByText("€60.00").first().waitFor();
    await dialog.getByText("they add up to 9000 JPY").waitFor();
    await checkAppearance(user, "questions-lifetime-value");
  },
);

test("purchases after a broadcast are counted by the preset campaign questions", slowTestOptions, async () => {
  const { workspace, user, dialog, choose } = await openShop("followed");
  const audiences = createClient(Audiences, createGrpcWebTransport({ baseUrl: inject("server") }));
  const broadcast = async (name: string) => {
    const content = { everyone: true, email: "Subject: News\n\nHello" };
    await audiences.sendBroadcast({ workspace, name, content, atMost: 3n, actor: "Ada" });
    await expect.poll(async () => (await audiences.getBroadcast({ workspace, name })).state).toBe(BroadcastState.SENT);
  };
  const pay = (name: string, amount: number, currency: string) =>
    send(api, [event(name, "paid", 0, { amount, currency })], workspace);
  await waiveConsent(api, workspace);
  await broadcast("sale");
  await pay("ann", 40, "EUR");
  await pay("ann", 2.5, "EUR");
  await pay("cy", 700, "JPY");
  await broadcast("later");
  await pay("bo", 5, "EUR");

  await user.open(`/w/${workspace}/broadcasts/sale`);
  await user.sees(/^To see what this broadcast earned, connect your shop/);
  await checkAppearance(user, "questions-broadcast");

  await user.open(`/w/${workspace}/analytics`);
  await user.button("Which campaign brought the most revenue?").click();
  await choose("Campaign signal", "An email sent by Sojourn");
  await expectTexts(dialog.locator("tbody tr"), [
    "Broadcast “Sale” 2 €42.50",
    "Broadcast “Later” 1 €5.00",
    "No channel 3 €180.00",
    "All 6 €227.50",
  ]);
  await user.button("Cancel").click();
  await user.button("Which campaign converts best?").click();
  await expectTexts(dialog.locator('[aria-label*="paid"][aria-label*="Later"]'), ["1 (33.3%)"]);
});

test("the campaign that converts best is named even if it is too small for the chart", slowTestOptions, async () => {
  const { workspace, user } = await openShop("best");
  const ignored = [..."abcde"].flatMap((campaign) =>
    ["di", "ed", "flo"].map((name) => event(name, "mailed", 20, { campaign })),
  );
  await send(api, [...ignored, event("di", "mailed", 20, { campaign: "vip" })], workspace);
  await user.open(`/w/${workspace}/analytics`);
  await user.button("Which campaign converts best?").click();
  await user.sees("Highest rate in the table: spring, with 100% of 2.");
});

const protobufField = (number: number, ...parts: (string | Uint8Array)[]) =>
  new BinaryWriter()
    .tag(number, WireType.LengthDelimited)
    .bytes(Buffer.concat(parts.map((part) => Buffer.from(part))))
    .finish();

/** The response of a server that has read 40% of a long history. */
function stillPreparingResponse() {
  const percent = protobufField(3, protobufField(1, "percent"), protobufField(2, "40"));
  const info = protobufField(2, protobufField(1, "preparing"), percent);
  const detail = protobufField(3, protobufField(1, "type.googleapis.com/google.rpc.ErrorInfo"), info);
  const status = new BinaryWriter().tag(1, WireType.Varint).int32(Code.Unavailable).raw(detail).finish();
  return {
    contentType: "application/grpc-web+proto",
    headers: {
      "grpc-status": String(Code.Unavailable),
      "grpc-status-details-bin": Buffer.from(status).toString("base64"),
    },
  };
}

test(
  "a slow dashboard shows its progress and its last result, until the current one arrives",
  slowTestOptions,
  async () => {
    const { workspace, user } = await openShop("progress");
    const text =
      "{ dashboard: sales, cards: [{ title: Orders, type: number, metric: events, activities: shop.paid }] }";
    await api.dashboards.put({ workspace, text, actor: "Ada" });
    const orders = user.page.getByRole("region", { name: "Orders" }).getByRole("link");
    await user.open(`/w/${workspace}/analytics`);
    await expectTexts(orders, ["4"]);

    let isSlow = true;
    await user.page.route("**/sojourn.v1.Dashboards/Run", (route) => {
      // A gRPC-Web message follows a prefix of five bytes.
      const message = route.request().postDataBuffer()?.subarray(5) ?? new Uint8Array();
      const { lastResult } = fromBinary(RunDashboardRequestSchema, message);
      return isSlow && !lastResult ? route.fulfill(stillPreparingResponse()) : route.fallback();
    });
    await user.page.reload();
    await user.sees("Reading history: 40%");
    await user.sees("Last computed:");
    await expectTexts(orders, ["4"]);
    await checkAppearance(user, "questions-progress");

    await send(api, [event("bo", "paid", 0, {})], workspace);
    isSlow = false;
    await expectTexts(orders, ["5"]);
    await user.page.getByText("Last computed:").waitFor({ state: "detached" });
  },
);
