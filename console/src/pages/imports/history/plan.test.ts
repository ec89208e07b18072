import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { EventLogPreviewSchema } from "../../../api/signals/event-logs";
import { planLog } from "./plan";

const previewAfterOrders = (isContinued: boolean) =>
  create(EventLogPreviewSchema, {
    mapping: { constantActivity: "orders" },
    definitionExists: true,
    earlierLogs: [{ name: "orders", activity: "Order placed", isContinued }, { name: "orders_2" }],
  });

test("a file that continues a log takes its activity, unless the user decides otherwise", () => {
  const preview = previewAfterOrders(true);
  expect(planLog("orders.csv", {}, preview)).toEqual({ definition: "orders", isNew: false, activity: "Order placed" });
  expect(planLog("orders.csv", { namesActivity: true }, preview)).toEqual({ definition: "orders", isNew: false });
  expect(planLog("orders.csv", { earlier: "", name: "shop" }, preview)).toEqual({ definition: "shop", isNew: true });
});

test("another log with the same file name gets a name of its own", () => {
  expect(planLog("orders.csv", {}, previewAfterOrders(false))).toMatchObject({ definition: "orders_3", isNew: true });
});

test("the user decides whether a list with another name and the same columns continues a log", () => {
  const earlierLogs = [{ name: "orders", activity: "Order placed", sameColumns: true }];
  const preview = create(EventLogPreviewSchema, { mapping: { constantActivity: "refunds" }, earlierLogs });
  expect(planLog("refunds.csv", {}, preview).needsChoice).toBe(true);
  expect(planLog("refunds.csv", { earlier: "" }, preview)).toMatchObject({ definition: "refunds", needsChoice: false });
  expect(planLog("refunds.csv", { earlier: "orders" }, preview).activity).toBe("Order placed");
});
