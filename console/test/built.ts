// With BUILT=1, tests load the console from dist/ instead of the server's embedded copy, so a change needs only `npm
// run build`. API calls still go to the server.
import { existsSync, readFileSync } from "node:fs";
import { extname, join } from "node:path";
import type { BrowserContext } from "playwright-core";
import { policy } from "../policy";
import { home } from "./server";

const kinds: Record<string, string> = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
  ".woff2": "font/woff2",
};

/** The response for a path: the file in dist/, or else index.html. */
export function built(path: string) {
  const folder = join(home, "dist");
  if (!existsSync(folder)) throw new Error("BUILT is set, and there is no dist/: npm run build");
  const file = extname(path) in kinds && existsSync(join(folder, path)) ? path : "/index.html";
  return { body: readFileSync(join(folder, file)), contentType: kinds[extname(file)], headers: policy };
}

/** The paths that the server handles, and `/auth`, which belongs to the test login provider. */
const notOfTheConsole = /^\/(sojourn\.|v1\/|hooks\/|mail\/|auth\b)/;

/** Playwright cannot intercept the target of a redirect. The server then serves its own page, which needs its own assets. */
const isEmbeddedAsset = (path: string) => path.startsWith("/assets/") && !existsSync(join(home, "dist", path));

export const useBuilt = (context: BrowserContext) =>
  context.route(
    ({ pathname }) => !notOfTheConsole.test(pathname) && !isEmbeddedAsset(pathname),
    (route) => route.fulfill(built(new URL(route.request().url()).pathname)),
  );
