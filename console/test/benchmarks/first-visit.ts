// Times a first visit to some pages over a distant connection, with an empty cache: `npm run first-visit`.
import { once } from "node:events";
import { createServer, request as forward } from "node:http";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";
import type { Browser } from "playwright-core";
import { onTestFinished, test } from "vitest";
import { launch } from "../support/browser";
import { builtResponse } from "../support/built";
import { startSharedServers } from "../support/setup";
import { workspace } from "../support/world";
import { loadPage, stopRefreshing } from "./page-load";

const ROUND_TRIP_MS = Number(process.env.ROUND_TRIP ?? 100);
const BYTES_PER_SECOND = 20_000_000 / 8;
const ROUNDS = 3;

/** Each page's path, and an element that shows that it is ready for use. */
const pages = {
  Home: ["/", "main table"],
  Customers: ["/customers", "main tbody tr"],
  "A journey": ["/journeys/loan", "[data-stage], [data-step]"],
  "The builder": ["/journeys/welcome/edit", "[data-stage], [data-step]"],
} as const;

/** Serves dist/ as the server would. Playwright's routes would bypass the browser's limit of six connections. */
async function serveBuilt(server: string): Promise<string> {
  const compressed = new Map<string, Buffer>();
  const front = createServer((request, response) => {
    const { url = "/", method, headers } = request;
    if (method !== "GET") {
      const call = forward(`${server}${url}`, { method, headers }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
      );
      request.pipe(call.on("error", () => response.destroy()));
      return;
    }
    const file = builtResponse(url);
    if (!compressed.has(url)) compressed.set(url, gzipSync(file.body));
    response.writeHead(200, { ...file.headers, "content-type": file.contentType, "content-encoding": "gzip" });
    response.end(compressed.get(url));
  });
  await once(front.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => front.close().closeAllConnections());
  return `http://127.0.0.1:${(front.address() as AddressInfo).port}`;
}

/** Runs in the page, and notes when `selector` first matches. */
function markWhenReady(selector: string) {
  const observer = new MutationObserver(() => {
    if (!document.querySelector(selector)) return;
    performance.mark("ready");
    observer.disconnect();
  });
  observer.observe(document, { childList: true, subtree: true });
}

function readTimings() {
  const resources = performance.getEntriesByType("resource") as PerformanceResourceTiming[];
  const files = resources.filter(({ initiatorType }) => initiatorType !== "fetch");
  return {
    ready: performance.getEntriesByName("ready")[0]?.startTime ?? NaN,
    files: files.length,
    bytes: files.reduce((sum, { encodedBodySize }) => sum + encodedBodySize, 0),
  };
}

async function visit(browser: Browser, url: string, selector: string) {
  const page = await browser.newPage();
  await page.addInitScript(() => performance.setResourceTimingBufferSize(1_000));
  await page.addInitScript(stopRefreshing);
  await page.addInitScript(markWhenReady, selector);
  const session = await page.context().newCDPSession(page);
  await session.send("Network.enable");
  await session.send("Network.emulateNetworkConditions", {
    offline: false,
    latency: ROUND_TRIP_MS,
    downloadThroughput: BYTES_PER_SECOND,
    uploadThroughput: BYTES_PER_SECOND,
  });

  const { duration } = await loadPage(page, url);
  await page.locator(selector).first().waitFor();
  const timings = await page.evaluate(readTimings);
  await page.close();
  return { ...timings, duration };
}

test("a first visit from far away", async () => {
  const world = await startSharedServers();
  onTestFinished(world.stop);
  const origin = process.env.BUILT ? await serveBuilt(world.console) : world.console;
  const browser = await launch(["--disable-gpu"]);
  onTestFinished(() => browser.close());

  const lines = ["| Page | Ready: ms | Last call ended: ms | Files | kB |", "| --- | --- | --- | --- | --- |"];
  for (const [title, [path, selector]] of Object.entries(pages)) {
    const visits: Awaited<ReturnType<typeof visit>>[] = [];
    while (visits.length < ROUNDS) visits.push(await visit(browser, `${origin}/w/${workspace}${path}`, selector));

    // Other work on the machine can only add time.
    const lowest = (figure: keyof (typeof visits)[number]) => Math.min(...visits.map((one) => one[figure]));
    const figures = [lowest("ready"), lowest("duration"), lowest("files"), lowest("bytes") / 1_000];
    lines.push(`| ${title} | ${figures.map(Math.round).join(" | ")} |`);
  }
  process.stdout.write(`${lines.join("\n")}\n`);
});
