// Starts the seeded server that the end-to-end tests share. It also serves the console.
import type { TestProject } from "vitest/node";
import { startReceiver, startSojourn } from "./server";
import { seed } from "./world";

declare module "vitest" {
  export interface ProvidedContext {
    console: string;
    server: string;
  }
}

/** Starts the shared servers, and returns their addresses and a function that stops them. */
export async function startSharedServers() {
  const sojourn = await startSojourn("--shards", "4");
  // Fail early if the server has no console, or every test would time out.
  const page = await fetch(sojourn.page);
  const text = await page.text();
  if (!page.ok && !process.env.BUILT) {
    await sojourn.stop();
    throw new Error(text);
  }
  const receiver = await startReceiver();
  await seed(sojourn.api, receiver, { crowd: 120, applications: 40 });
  return {
    console: sojourn.page,
    server: sojourn.url,
    stop: async () => {
      await sojourn.stop();
      await receiver.stop();
    },
  };
}

export default async function setup(project: TestProject) {
  // Reuse the server from `npm run world` if WORLD names it, which saves time while writing tests.
  const [shown, server] = (process.env.WORLD ?? "").split(",");
  const world = shown && server ? { console: shown, server, stop: async () => undefined } : await startSharedServers();
  project.provide("console", world.console);
  project.provide("server", world.server);
  return world.stop;
}
