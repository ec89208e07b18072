// This file's name makes it run last, because it kills the cluster's first node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { URLS, connect, env, range, recorded, until } from "./support.js";

const CUSTOMERS = 100;
const STEPS = Number(process.env.TEST_SIGNALS ?? 10_000) / CUSTOMERS;

test("every signal takes effect once and in order when its node is killed", async () => {
  const customers = range(CUSTOMERS).map((number) => ({ id: `crash-${number}` }));
  const signals = customers.flatMap((customer) =>
    range(STEPS).map((n) => ({ type: "counter.step", customer, data: { n } })),
  );
  const [reader, customer] = [connect(URLS.slice(1), { timeoutMs: 60_000 }), customers[0]!];
  let finished = false;
  const sending = connect(URLS, { timeoutMs: 60_000 })
    .sendBatch(signals)
    .finally(() => (finished = true));
  await until(
    async () =>
      (await reader.execution("counter", { customer })) && (await recorded(customer, reader)).length >= STEPS / 5,
  );
  process.kill(Number(env("TEST_FIRST_NODE_PID")), "SIGKILL");
  assert(!finished, "the batch ended before the node was killed");
  const receipts = await sending;
  assert.deepEqual(
    receipts.map((receipt) => receipt.customer),
    signals.map((signal) => signal.customer),
  );
  for (const one of customers) assert.deepEqual(await recorded(one, reader), range(STEPS), one.id);
});
