// Opens a page of the console, and waits until it has everything that it asks for.
import { setTimeout as sleep } from "node:timers/promises";
import type { Page, Request } from "playwright-core";

/** A page has loaded once it has been quiet for this long. Editors wait some hundred milliseconds before they validate. */
const QUIET_MS = 800;
const TIMEOUT_MS = 600_000;
const STREAM_PATTERN = /\/Watch\w*$/;

/** Runs before the console's scripts. A hidden page does not refresh, so it makes each call once. */
export function stopRefreshing() {
  Object.defineProperty(document, "visibilityState", { value: "hidden" });
}

export interface PageLoad {
  /** Milliseconds until the last call to the server had ended. */
  duration: number;
  /** The methods that were called, such as `Journeys/List`, each with its longest time in milliseconds. */
  calls: Map<string, number>;
}

const isLoading = (page: Page) =>
  page.evaluate(
    () => !document.querySelector("h1") || !!document.querySelector('[role="status"][aria-label="Loading"]'),
  );

/** The page must have `stopRefreshing` as an init script. */
export async function loadPage(page: Page, url: string): Promise<PageLoad> {
  const pending = new Map<Request, number>();
  const calls = new Map<string, number>();
  const start = Date.now();
  let lastActivity = start;
  let lastCall = start;

  const onStart = (request: Request) => {
    if (!STREAM_PATTERN.test(request.url())) pending.set(request, Date.now());
  };
  const onEnd = (request: Request) => {
    const sent = pending.get(request);
    if (sent === undefined) return;
    pending.delete(request);
    lastActivity = Date.now();

    const method = request.url().split("/sojourn.v1.")[1];
    if (method === undefined) return;
    lastCall = lastActivity;
    calls.set(method, Math.max(calls.get(method) ?? 0, lastCall - sent));
  };
  page.on("request", onStart).on("requestfinished", onEnd).on("requestfailed", onEnd);

  await page.goto(url, { timeout: TIMEOUT_MS });
  while ((await isLoading(page)) || pending.size > 0 || Date.now() - lastActivity < QUIET_MS) {
    if (Date.now() - start > TIMEOUT_MS) throw new Error(`${url} did not finish loading`);
    await sleep(200);
  }
  page.off("request", onStart).off("requestfinished", onEnd).off("requestfailed", onEnd);
  return { duration: lastCall - start, calls };
}
