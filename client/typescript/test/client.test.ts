// Sending and querying on a healthy cluster, and the client's settings.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { BatchError, RefusedError, Sojourn, SojournError, UnavailableError } from "sojourn-client";
import type { SignalFields } from "sojourn-client";
import { URLS, connect, env, forward, range, recorded, rejection, serve, sojourn, stage } from "./support.js";

const node = (...args: string[]) => execFileSync(process.execPath, args, { encoding: "utf8" });

test("the README starts an execution, and CommonJS can load the package", () => {
  const code = readFileSync("node_modules/sojourn-client/README.md", "utf8").split("```js\n")[1]!.split("```")[0]!;
  assert.match(node("--input-type=module", "-e", code), /journey: 'welcome'/);
  assert.equal(node("--input-type=commonjs", "-p", "require('sojourn-client').Sojourn.name"), "Sojourn\n");
});

test("a list is edited only on request", async () => {
  const fields = { customer: { id: "tagged" }, attributes: { tags: { $add: ["vip"] } } };
  const stored = await sojourn.send("crm.synced", fields);
  assert.match(stored.notes.join(), /read as a whole value/);
  const edited = await sojourn.send("crm.synced", { ...fields, editLists: true });
  assert.doesNotMatch(edited.notes.join(), /read as a whole value/);
});

test("native values arrive, and a repeated ID is a duplicate", async () => {
  const time = new Date("2026-03-01T09:30:00.123Z");
  const customer = { order_id: 17, email: undefined };
  const receipt = await sojourn.send("counter.step", { customer, data: { n: 49.5, paid_at: time }, id: 17, time });
  assert.deepEqual([receipt.signalId, receipt.occurred, receipt.customer], ["17", time, { order_id: "17" }]);
  assert.deepEqual([receipt.parts[0]?.fate, receipt.parts[0]?.stage], ["started", "counting"]);
  const again = await sojourn.send("counter.step", { customer, id: 17 });
  assert.deepEqual([receipt.duplicate, again.duplicate, again.contentDiffers], [false, true, true]);

  const execution = await sojourn.execution("counter", { customer, after: receipt });
  assert.deepEqual([execution?.status, execution?.startedAt, execution?.endedAt], ["active", receipt.at, undefined]);
  assert.deepEqual(execution?.variables, { n: 49.5, paid_at: "2026-03-01T09:30:00.123Z" });
  assert.match((await sojourn.why("counter", { customer }))?.waitingFor[0] ?? "", /counter\.ended/);

  const ended = await sojourn.send("counter.ended", { customer });
  const listed = await Array.fromAsync(sojourn.executions({ journey: "counter", customer, status: "completed" }));
  assert.deepEqual(
    listed.map((one) => [one.stage, one.outcome, one.endedAt]),
    [["done", "finished", ended.at]],
  );
});

test("values that would be misread are never sent", async (t) => {
  const good = { type: "counter.step", customer: { id: t.name } };
  const mistakes: Partial<SignalFields>[] = [
    { time: new Date("soon") },
    { time: Date.now() as never },
    { data: { n: NaN } },
    { data: { n: new Map([[1, 2]]) } },
    { customer: { id: undefined, email: "ada@example.com" } },
    { customer: { id: 2 ** 53 } },
    { customer: {} },
  ];
  for (const mistake of mistakes) await rejection(sojourn.sendBatch([good, { ...good, ...mistake }]), TypeError);
  assert.equal(await sojourn.execution("counter", good), null);
});

test("a misspelt journey is an error", async () => {
  const query = { customer: { id: "nobody" } };
  for (const ask of [() => sojourn.execution("countr", query), () => sojourn.why("countr", query)]) {
    assert.match((await rejection(ask(), RefusedError)).message, /there is no journey countr/);
  }
});

test("an invalid signal fails alone", async (t) => {
  const customer = { id: t.name };
  const refused = await rejection(sojourn.send("not valid", { customer }), RefusedError);
  assert.deepEqual([refused.code, Object.keys(refused.fields)], ["INVALID_ARGUMENT", ["signal.type"]]);

  const sizes = [0, 300_000, 5_000_000, 0];
  const signals = sizes.map((size, n) => ({ type: "counter.step", customer, data: { n, padding: "x".repeat(size) } }));
  const { results } = await rejection(sojourn.sendBatch(signals), BatchError);
  const outcomes = results.map((result) => (result instanceof SojournError ? result.name : "receipt"));
  assert.deepEqual(outcomes, ["receipt", "RefusedError", "RefusedError", "receipt"]);
  assert.deepEqual(await recorded(customer), [0, 3]);

  const unreadable = ["a", "😀".slice(0, 1), "b"].map((id) => ({ type: "noted", customer: { id } }));
  const split = await rejection(sojourn.sendBatch(unreadable), BatchError);
  assert.deepEqual(
    split.results.map((result) => result instanceof SojournError),
    [false, true, false],
  );
});

test("a large batch is split, and listed in pages in its own workspace", async () => {
  const other = connect(URLS, { workspace: "other" });
  const signals = range(1010).map((n) => ({ type: "counter.step", id: `${n}`, customer: { id: n }, data: { n } }));
  const receipts = await other.sendBatch(signals);
  assert.deepEqual(
    receipts.map((receipt) => Number(receipt.signalId)),
    range(1010),
  );
  const listed = await Array.fromAsync(other.executions({ where: "vars.n < 250" }));
  assert.deepEqual(
    listed.map((one) => Number(one.variables.n)).toSorted((a, b) => a - b),
    range(250),
  );
  await rejection(other.request("journeys/list", {}), TypeError);
  assert.notEqual(await other.execution("counter", { customer: { id: 7 } }), null);
  assert.equal(await sojourn.execution("counter", { customer: { id: 7 } }), null);
});

test("concurrent sends keep each customer's order", async () => {
  const customers = range(70).map((number) => ({ id: `concurrent-${number}` }));
  await Promise.all(
    customers.flatMap((customer) => range(4).map((n) => sojourn.send("counter.step", { customer, data: { n } }))),
  );
  for (const customer of customers) assert.deepEqual(await recorded(customer), range(4));
});

test("the compiler checks signals against the types that are generated from the catalogue", async (t) => {
  const data = { total: 49, cart: { 'unit "price".net': 2 }, lines: [1] };
  await sojourn.send("order.paid", { customer: { id: t.name }, data });
  writeFileSync("generated.ts", execFileSync("node_modules/.bin/sojourn-types"));
  writeFileSync(
    "typed.ts",
    `import { Sojourn } from "sojourn-client";
    import type { Signals } from "./generated.js";
    const [sojourn, customer] = [new Sojourn<Signals>(), { id: 1 }];
    await sojourn.send("order.paid", { customer, data: ${JSON.stringify(data)} });
    await sojourn.sendBatch([{ type: "order.paid", customer }, { type: "score.asked", customer, data: { any: 1 } }]);
    // @ts-expect-error
    await sojourn.send("order.payed", { customer });
    // @ts-expect-error
    await sojourn.send("order.paid", { customer, data: { totl: 49 } });
    // @ts-expect-error
    await sojourn.sendBatch([{ type: "order.paid", customer, data: { total: "49" } }]);
    // @ts-expect-error
    await new Sojourn<{ paid: { total: number } }>().send("paid", { customer });`,
  );
  const compiled = spawnSync("tsc", ["--noEmit"], { encoding: "utf8" });
  assert.equal(compiled.status, 0, compiled.stdout);
});

test("a wrong token is refused", async (t) => {
  const query = connect(URLS, { token: "wrong" }).execution("counter", { customer: { id: t.name } });
  assert.equal((await rejection(query, RefusedError)).code, "UNAUTHENTICATED");
});

test("a token file can be rotated after the old token is rejected", async (t) => {
  writeFileSync("token", "revoked\n");
  const { url, received } = await serve(t, (request) => {
    writeFileSync("token", env("SOJOURN_TOKEN"));
    return forward(request);
  });
  await connect(url, { tokenFile: "token" }).send("counter.step", { customer: { id: t.name } });
  assert.equal(received[0]?.headers.authorization, "Bearer revoked");
});

test("a token needs an encrypted connection to another machine", () => {
  // Creating a client opens no connection.
  assert.throws(() => new Sojourn({ urls: [...URLS, "http://sojourn.invalid"] }), /SOJOURN_ALLOW_PLAIN/);
});

test("TLS verifies the server, and works inside a worker", async (t) => {
  const customer = { id: t.name };
  const [cert, key] = [readFileSync(env("TEST_CERT")), readFileSync(env("TEST_KEY"))];
  const { url, received } = await serve(t, forward, { cert, key, ca: cert, requestCert: true });
  const original = process.env;
  t.after(() => (process.env = original));
  process.env = { ...original, SOJOURN_KEY: "call-1", SOJOURN_IDEMPOTENCY_KEY: "call-1" };
  const untrusted = await rejection(
    connect(url, { timeoutMs: 300 }).send("counter.step", { customer }),
    UnavailableError,
  );
  assert.match(untrusted.message, /certificate/);
  assert.deepEqual(received, []);
  Object.assign(process.env, {
    SOJOURN_CA: env("TEST_CERT"),
    SOJOURN_CERT: env("TEST_CERT"),
    SOJOURN_KEY_FILE: env("TEST_KEY"),
  });
  await connect(url).send("counter.step", { customer });
  assert.equal(await stage("counter", customer), "counting");
});
