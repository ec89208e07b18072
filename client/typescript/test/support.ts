// The cluster that .ci/sdk starts, and a scripted server for the failures that a cluster does not produce on demand.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Sojourn } from "sojourn-client";
import type { ClientOptions, Customer } from "sojourn-client";

export const env = (name: string) => process.env[name] ?? assert.fail(`${name} is not set; run .ci/sdk typescript`);
export const URLS = env("SOJOURN_URL").split(",");
const PATIENCE_MS = 60_000;

export const connect = (urls: string | string[], options: ClientOptions = {}) =>
  new Sojourn({ urls, source: "tests", ...options });
export const sojourn = connect(URLS);

export async function until(condition: () => unknown): Promise<void> {
  const deadline = performance.now() + PATIENCE_MS;
  while (!(await condition())) {
    assert(performance.now() < deadline, "the condition never became true");
    await sleep(50);
  }
}

export const range = (length: number) => Array.from({ length }, (_, n) => n);

/** Returns the error with which a promise rejects, which must have exactly this class. */
export async function rejection<E>(promise: Promise<unknown>, kind: new (...args: never[]) => E): Promise<E> {
  const error: unknown = await promise.then(
    () => assert.fail("it succeeded"),
    (thrown: unknown) => thrown,
  );
  assert.equal((error as object).constructor, kind, String(error));
  return error as E;
}

export interface Received {
  path: string;
  headers: http.IncomingHttpHeaders;
  body: string;
  at: number;
}

/** A script returns undefined instead to close the connection. */
export type Reply = [status: number, body: unknown, headers?: Record<string, string>];

export const signalsOf = (request: Received) => (JSON.parse(request.body) as { signals: { id: string }[] }).signals;
export const idsOf = (request: Received) => signalsOf(request).map((signal) => signal.id);

/** Passes a request on to the cluster. */
export async function forward({ path, headers, body }: Received): Promise<Reply> {
  const authorization = headers.authorization ?? "";
  const response = await fetch(URLS.at(-1) + path, { method: "POST", headers: { authorization }, body });
  return [response.status, await response.json()];
}

export function apiError(status: number, code: string, headers?: Record<string, string>): Reply {
  return [status, { error: "scripted", code, reason: "scripted", fields: [] }, headers];
}

type Script = (request: Received, number: number) => Reply | undefined | Promise<Reply | undefined>;

/** Starts a server, and returns its URL and the list of its requests. */
export async function serve(t: TestContext, script: Script, tls?: https.ServerOptions) {
  const received: Received[] = [];
  const server = (tls ? https.createServer(tls) : http.createServer()).listen(0, "127.0.0.1");
  server.on("request", async (incoming: http.IncomingMessage, response: http.ServerResponse) => {
    const request = {
      path: incoming.url!,
      headers: incoming.headers,
      body: await text(incoming),
      at: performance.now(),
    };
    const reply = await script(request, received.push(request) - 1);
    if (reply) response.writeHead(reply[0], reply[2]).end(JSON.stringify(reply[1]));
    else response.destroy();
  });
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  return { url: `${tls ? "https" : "http"}://127.0.0.1:${(server.address() as AddressInfo).port}`, received };
}

export async function closedPort(): Promise<string> {
  const server = http.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return `http://127.0.0.1:${port}`;
}

/** Returns `data.n` of each signal in a customer's timeline. */
export async function recorded(customer: Customer, client = sojourn): Promise<unknown[]> {
  type Page = { entries: { cause: { signal: { data: { n: unknown } } } }[]; next_page_token: string };
  const [name, value] = Object.entries(customer)[0]!;
  const page = await client.request<Page>("executions/timeline", {
    execution: { customer: { name, value } },
    page_size: 1000,
  });
  assert.equal(page.next_page_token, "");
  return page.entries.map((entry) => entry.cause.signal.data.n);
}

export const stage = async (journey: string, customer: Customer) =>
  (await sojourn.execution(journey, { customer }))?.stage;
