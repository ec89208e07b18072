// A server with a clock that tests can move, and a relay that keeps its emails.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { createClock } from "./clock";
import { type Mail, startRelay } from "./relay";
import { startProductionServer } from "./server";

export const header = ({ text }: Mail, name: string) => new RegExp(`^${name}: (.*)`, "m").exec(text)?.[1] ?? "";

export async function startSendingServer() {
  const folder = mkdtempSync(join(tmpdir(), "sojourn-steps-"));
  const relay = await startRelay("acme", "violet kettle");
  const clock = createClock(folder);
  const env = {
    ...clock.env,
    SOJOURN_LISTEN__PUBLIC_URL: "http://127.0.0.1",
    SOJOURN_EMAIL__RELAY: `smtp://127.0.0.1:${relay.port}?tls=none`,
    SOJOURN_EMAIL__FROM: "hello@example.com",
    SOJOURN_EMAIL__USER: "acme",
    SOJOURN_EMAIL__PASSWORD_ENV: "RELAY_PASSWORD",
    RELAY_PASSWORD: "violet kettle",
  };
  const server = await startProductionServer(join(folder, "data"), env, "--bootstrap", "--shards", "2");
  onTestFinished(async () => {
    await server.stop();
    relay.stop();
    rmSync(folder, { recursive: true });
  });
  return { server, clock, received: relay.received };
}
