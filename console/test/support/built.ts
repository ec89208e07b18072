// With BUILT=1, tests load the console from dist/ instead of the server's embedded copy, so a change needs only `npm
// run build`. API calls still go to the server.
import { existsSync, readFileSync } from "node:fs";
import { extname, join } from "node:path";
import type { BrowserContext } from "playwright-core";
import { securityHeaders } from "../../policy";
import { consoleDirectory } from "./server";

const contentTypes: Record<string, string> = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
  ".woff2": "font/woff2",
};

/** The response for a path: the file in dist/, or else index.html. */
export function builtResponse(path: string) {
  const folder = join(consoleDirectory, "dist");
  if (!existsSync(folder)) throw new Error("BUILT is set, and there is no dist/: npm run build");
  const file = extname(path) in contentTypes && existsSync(join(folder, path)) ? path : "/index.html";
  return { body: readFileSync(join(folder, file)), contentType: contentTypes[extname(file)], headers: securityHeaders };
}

/** The paths that the server handles, and `/auth`, which belongs to the test login provider. */
const SERVER_PATH_PATTERN = /^\/(sojourn\.|v1\/|hooks\/|forms\/|mail\/|auth\b)/;

/** Playwright cannot intercept the target of a redirect. The server then serves its own page, which needs its own assets. */
const isEmbeddedAsset = (path: string) =>
  path.startsWith("/assets/") && !existsSync(join(consoleDirectory, "dist", path));

export const serveBuiltConsole = (context: BrowserContext) =>
  context.route(
    ({ pathname }) => !SERVER_PATH_PATTERN.test(pathname) && !isEmbeddedAsset(pathname),
    (route) => route.fulfill(builtResponse(new URL(route.request().url()).pathname)),
  );
