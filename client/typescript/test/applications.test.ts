// What real applications bring: shared addresses, untidy values, CommonJS and tokens for one workspace.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { test } from "node:test";
import { RefusedError, parseTime } from "sojourn-client";
import type { Customer } from "sojourn-client";
import { URLS, connect, env, forward, recorded, rejection, serve, sojourn, stage } from "./support.js";

/** Only the token names the workspace, which links `user_id email`. */
const linked = connect(URLS, { token: env("TEST_LINKED_TOKEN") });

test("queries find the customer whom a signal reaches", async () => {
  const email = "family@example.com";
  for (const n of [1, 99])
    await linked.send("order.placed", { customer: { email, user_id: n }, data: { order: 17, n } });
  const cases: [Customer, number | undefined][] = [
    [{ email, user_id: 99 }, 99],
    [{ email, user_id: 1 }, 1],
    [{ email, user_id: 5 }, undefined],
    [{ email, user_id: null }, 1],
  ];
  for (const [customer, expected] of cases) {
    assert.equal((await linked.execution("orders", { customer, instance: 17 }))?.variables.n, expected);
    assert.equal((await linked.why("orders", { customer }))?.execution.variables.n, expected);
    const listed = [];
    for await (const execution of linked.executions({ customer })) listed.push(execution.variables.n);
    assert.deepEqual(listed, expected ? [expected] : []);
  }
});

test("parseTime returns the time that a variable was given, and refuses a missing one", async () => {
  const customer = { user_id: "due" };
  // The second time exceeds 2^53 microseconds, so the API returns it as a string.
  for (const year of [2026, 2300]) {
    const due = new Date(`${year}-03-01T09:30:00.123Z`);
    await linked.send("order.placed", { customer, data: { order: year, due } });
    const execution = await linked.execution("orders", { customer, instance: year });
    assert.deepEqual(parseTime(execution?.variables.due), due);
  }
  for (const missing of [undefined, null, ""]) assert.throws(() => parseTime(missing), TypeError);
});

test("a reused ID and a misspelt journey cause warnings", async (t) => {
  const warnings: string[] = [];
  t.mock.method(console, "warn", (message: string) => warnings.push(message));
  const fields = { customer: { id: t.name }, id: "order-7" };
  for (const type of ["counter.step", "counter.step", "counter.ended"]) await sojourn.send(type, fields);
  assert.equal((await sojourn.executions({ journey: "countr" }).next()).done, true);
  assert.match(warnings.join("\n"), /^.*order-7.*ignored.*\n.*no journey countr.*$/);
});

test("BigInts, half characters and blank identifiers are accepted", async (t) => {
  const customer = { id: t.name, phone: "", email: " " };
  const half = "😀".slice(0, 1);
  const { url, received } = await serve(t, forward);
  const data = { n: [-7n, 2n ** 64n, { [half]: `😀\\${half}` }, "\\ud83d"], exact: 9007199254740993n };
  await connect(url).send("counter.step", { customer, data, attributes: { name: half } });
  assert.match(received[0]!.body, /"exact":9007199254740993\b/);
  assert.deepEqual(await recorded(customer), [[-7, "18446744073709551616", { "\uFFFD": "😀\\\uFFFD" }, "\\ud83d"]]);
  assert.equal(await stage("counter", customer), "counting");
  await rejection(sojourn.send("counter.step", { customer: { phone: "", id: t.name } }), RefusedError);
});

test("CommonJS TypeScript compiles with node16, and runs where ES modules cannot be required", async () => {
  writeFileSync(
    "common.cts",
    `import { Sojourn } from "sojourn-client";
    void new Sojourn({ source: "tests" }).send("counter.step", { customer: { id: "commonjs" } });`,
  );
  const options = ["--ignoreConfig", "--strict", "--module", "node16", "--types", "node"];
  const compiled = spawnSync("tsc", [...options, "common.cts"], { encoding: "utf8" });
  assert.equal(compiled.status, 0, compiled.stdout);
  execFileSync(process.execPath, ["--no-experimental-require-module", "common.cjs"]);
  assert.equal(await stage("counter", { id: "commonjs" }), "counting");
  // With two copies, `instanceof` would fail in a program that both imports and requires the package.
  assert.equal(createRequire(import.meta.url)("sojourn-client").RefusedError, RefusedError);
});
