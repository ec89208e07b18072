// A node that runs on a copy of the shop's data, with a relay and a clock that the benchmark moves.
import { execFile, execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { createClock } from "../support/clock";
import { startRelay } from "../support/relay";
import { binary, type Sojourn, startPublicProductionServer } from "../support/server";

const SHARDS = 2;
const TIMEOUT_MS = 3_600_000;
/** The server's time when a copy of the data was saved. */
const TIME_FILE = "time";

export async function waitUntil(what: string, condition: () => Promise<boolean>) {
  const deadline = Date.now() + TIMEOUT_MS;
  while (!(await condition())) {
    if (Date.now() > deadline) throw new Error(`gave up waiting for ${what}`);
    await sleep(250);
  }
}

export class ShopNode {
  /** For temporary files. */
  readonly scratch = mkdtempSync(join(tmpdir(), "sojourn-shop-"));
  private readonly folder = join(this.scratch, "shop");
  private readonly cpuProgram = join(this.scratch, "cpu-time");
  private readonly clock = createClock(this.scratch);
  private ahead = 0;
  private running?: Sojourn;

  private constructor(readonly relay: Awaited<ReturnType<typeof startRelay>>) {
    execFileSync("cc", ["-o", this.cpuProgram, join(import.meta.dirname, "cpu-time.c")]);
  }

  static create = async () => new ShopNode(await startRelay("fern", "violet kettle"));

  get server(): Sojourn {
    if (!this.running) throw new Error("the node is not running");
    return this.running;
  }

  /** The server's time, in milliseconds since 1970. */
  now = () => Date.now() + this.ahead;

  advanceBy(duration: number) {
    this.ahead += duration;
    this.clock.skipTo(this.now());
  }

  /** Starts on a copy of `saved`, a second after it was saved, or else without data. Waits for the indexes. */
  async start(saved?: string, settings: Record<string, string> = {}) {
    await this.stop();
    rmSync(this.folder, { recursive: true, force: true });
    if (saved) {
      cpSync(saved, this.folder, { recursive: true });
      this.advanceBy(Number(readFileSync(join(saved, TIME_FILE), "utf8")) + 1_000 - this.now());
    }

    const env = {
      ...this.clock.env,
      ...settings,
      SOJOURN_EMAIL__RELAY: `smtp://127.0.0.1:${this.relay.port}?tls=none`,
      SOJOURN_EMAIL__FROM: "hello@fern.test",
      SOJOURN_EMAIL__USER: "fern",
      SOJOURN_EMAIL__PASSWORD_ENV: "RELAY_PASSWORD",
      SOJOURN_EMAIL__TRACKING: "true",
      RELAY_PASSWORD: "violet kettle",
    };
    this.running = await startPublicProductionServer(this.folder, env, "--bootstrap", "--shards", String(SHARDS));
    await waitUntil("the indexes", async () => (await this.metric("sojourn_shards_indexed")) === SHARDS);
  }

  /** Stops the node, and keeps its data in `saved`. An interrupted copy is never mistaken for a whole one. */
  async saveAs(saved: string) {
    await this.stop();
    writeFileSync(join(this.folder, TIME_FILE), String(this.now()));
    const partial = `${saved}.partial`;
    if (existsSync(partial)) rmSync(partial, { recursive: true });
    cpSync(this.folder, partial, { recursive: true });
    renameSync(partial, saved);
  }

  async close() {
    await this.stop();
    this.relay.stop();
    rmSync(this.scratch, { recursive: true });
  }

  private async stop() {
    await this.running?.stop();
    this.running = undefined;
  }

  /** Runs a command against the node, and returns its output. */
  async run(...words: string[]): Promise<string> {
    const flags = ["--server", this.server.url, "--deadline", "60s"];
    return (await promisify(execFile)(binary(), [...flags, ...words], { cwd: this.scratch })).stdout;
  }

  /** Writes a file for a command, and returns its path. */
  write(name: string, content: string | Buffer): string {
    const path = join(this.scratch, name);
    writeFileSync(path, content);
    return path;
  }

  /** The sum of a metric's series. */
  async metric(name: string): Promise<number> {
    const text = await (await fetch(`${this.server.page}/metrics`)).text();
    const values = text.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)`, "gm"));
    return [...values].reduce((sum, [, value]) => sum + Number(value), 0);
  }

  /** The node's CPU time since it started, in milliseconds. */
  cpu = () => Number(execFileSync(this.cpuProgram, [String(this.server.pid)])) / 1_000;
}
