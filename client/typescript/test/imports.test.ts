// Importing files.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { ImportStoppedError, RefusedError } from "sojourn-client";
import type { ImportResult } from "sojourn-client";
import { connect, forward, range, recorded, rejection, serve, sojourn } from "./support.js";

const folder = mkdtempSync(join(tmpdir(), "sojourn-imports-"));
after(() => rmSync(folder, { recursive: true }));

function write(name: string, text: string, encoding: BufferEncoding = "utf8") {
  writeFileSync(join(folder, name), text, encoding);
  return join(folder, name);
}

const counts = ({ imported, skipped, rejected }: ImportResult) => [imported, skipped, rejected];
const customers = { kind: "customers" } as const;

test("customers are checked, imported once and corrected", async () => {
  const path = write("contacts.csv", "Email,Plan\nann@import.example,pro\nbo at import.example,free\n");
  const checked = await sojourn.importFile(path, customers, { dryRun: true });
  assert.deepEqual([counts(checked), checked.rejectedRows.map(({ line }) => line)], [[1, 0, 1], [3]]);
  const { state } = await sojourn.request<{ state: string }>("imports/get", { id: checked.id });
  assert.equal(state, "IMPORT_JOB_STATE_CANCELLED");

  const rejectedFile = join(folder, "rejected.csv");
  assert.deepEqual(counts(await sojourn.importFile(path, customers, { rejectedFile })), [1, 0, 1]);
  assert.deepEqual(counts(await sojourn.importFile(path, customers)), [0, 1, 1]);
  const corrected = write("corrected.csv", readFileSync(rejectedFile, "utf8").replaceAll("bo at ", "bo@"));
  assert.deepEqual(counts(await sojourn.importFile(corrected, customers)), [1, 0, 0]);
});

test("an enrolment uses the chosen key and data", async () => {
  const path = write("clients.csv", "Email,Client No\ncy@import.example,c-17\n");
  const columns = { "Client No": { role: "key", name: "client" } } as const;
  const result = await sojourn.importFile(path, { kind: "enrolment", journey: "counter", columns, data: { n: 7 } });
  assert.deepEqual(counts(result), [1, 0, 0]);
  assert.equal((await sojourn.execution("counter", { customer: { client: "c-17" } }))?.variables.n, 7);

  const misspelt = sojourn.importFile(path, { ...customers, columns: { Client: { role: "key" } } });
  await assert.rejects(misspelt, /its columns are Email, Client No/);
});

test("a file in another encoding is refused until it is named", async () => {
  const path = write("opt-outs.csv", "Email,Name\nzoe@import.example,Zoë\n", "latin1");
  assert.match((await rejection(sojourn.importFile(path, { kind: "suppressions" }), RefusedError)).message, /UTF-8/);
  const result = await sojourn.importFile(path, { kind: "suppressions", encoding: "windows-1252" });
  assert.deepEqual(counts(result), [1, 0, 0]);
});

test("history of several chunks arrives once although responses are lost", async (t) => {
  const rows = range(4).map((n) => `long-import,counter.step,2026-03-01T09:00:${n + 10}Z,${n}`);
  // Empty lines put the last row into a second chunk.
  const path = write("events.csv", `Who,Event,Time,n\n${rows.join("\n".repeat(250_000))}`);
  const answered = new Set<string>();
  const { url } = await serve(t, async (request) => {
    const reply = await forward(request);
    const isFirst = !answered.has(request.body);
    answered.add(request.body);
    return isFirst && /\/(upload|start)/.test(request.path) ? undefined : reply;
  });

  const mapping = 'type = "Event"\ntime = "Time"\nsource = "tests"\ncustomer = ["id=Who"]';
  const options = { kind: "signals", mapping, history: true } as const;
  assert.deepEqual(counts(await connect(url).importFile(path, options)), [4, 0, 0]);
  assert.deepEqual(counts(await sojourn.importFile(path, options)), [0, 4, 0]);
  assert.deepEqual(await recorded({ id: "long-import" }), ["0", "1", "2", "3"]);
});

test("an import that someone cancels is an error", async (t) => {
  const { url } = await serve(t, async (request) => {
    if (!request.path.includes("/start")) return forward(request);
    const { id } = JSON.parse(request.body) as { id: string };
    return [200, await sojourn.request("imports/cancel", { id })];
  });

  const importing = connect(url).importFile(write("more.csv", "Email\ndi@import.example\n"), customers);
  assert.match((await rejection(importing, ImportStoppedError)).message, /cancelled/);
});
