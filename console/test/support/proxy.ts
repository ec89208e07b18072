// nginx and Caddy on loopback, with the configurations in the manual.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { vi } from "vitest";
import { consoleDirectory } from "./server";

export type ProxyKind = "nginx" | "caddy";

/** Writes a self-signed cert.pem and key.pem for 127.0.0.1 and `name` into a folder, and returns their contents. */
export function createSelfSignedCertificate(folder: string, name = "localhost") {
  const request =
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -keyout key.pem -out cert.pem " +
    `-subj /CN=${name} -addext subjectAltName=IP:127.0.0.1,DNS:${name} -addext basicConstraints=critical,CA:false`;
  execFileSync("openssl", request.split(" "), { cwd: folder, stdio: "pipe" });
  return { cert: readFileSync(join(folder, "cert.pem")), key: readFileSync(join(folder, "key.pem")) };
}

/** A code block of docs/production/proxy.md, with its examples replaced. */
function readConfigFromManual(language: string, replacements: Record<string, string>): string {
  const page = readFileSync(join(consoleDirectory, "../docs/production/proxy.md"), "utf8");
  let text = page.split(`\`\`\`${language}\n`)[1]?.split("```")[0] ?? "";
  for (const [example, value] of Object.entries(replacements)) {
    if (!text.includes(example)) throw new Error(`the manual's ${language} block no longer has "${example}"`);
    text = text.replaceAll(example, value);
  }
  return text;
}

/** Writes a proxy's configuration into a folder, and returns its arguments. */
function configure(kind: ProxyKind, folder: string, port: number, replacements: Record<string, string>): string[] {
  const file = join(folder, "configuration");
  if (kind === "caddy") {
    const site = readConfigFromManual("caddyfile", {
      ...replacements,
      "sojourn.example.org {": `https://127.0.0.1:${port} {\nbind 127.0.0.1`,
    });
    // With these options, Caddy opens no other port and contacts nothing.
    writeFileSync(file, `{\nadmin off\nauto_https off\nocsp_stapling off\nservers {\nprotocols h1 h2\n}\n}\n${site}`);
    return ["run", "--adapter", "caddyfile", "--config", file];
  }
  const server = readConfigFromManual("nginx", { ...replacements, "listen 443": `listen 127.0.0.1:${port}` });
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((use) => `${use}_temp_path ${folder}/${use};`);
  const main = `daemon off; master_process off; pid ${folder}/pid; error_log stderr; events {}`;
  writeFileSync(file, `${main}\nhttp { access_log off; ${paths.join(" ")}\n${server}}`);
  return ["-p", folder, "-c", file];
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}

const isListening = (port: number) =>
  new Promise<boolean>((done) => {
    const socket = connect(port, "127.0.0.1", () => done(Boolean(socket.destroy())));
    socket.on("error", () => done(false));
  });

export interface ReverseProxy {
  /** Where browsers open the console. */
  url: string;
  /** The manual's settings for the server behind this proxy. */
  env: Record<string, string>;
  /** The proxy's certificate, for clients other than the browser. */
  ca: Buffer;
  /** Starts or restarts the proxy in front of a server's HTTP port. `edits` replace text in the manual's configuration. */
  start: (upstream: string, kind?: ProxyKind, edits?: Record<string, string>) => Promise<void>;
  stop: () => Promise<void>;
}

/** Chooses the proxy's URL, which the server needs before the proxy can be pointed at it. */
export async function prepareProxy(): Promise<ReverseProxy> {
  const folder = mkdtempSync(join(tmpdir(), "sojourn-proxy-"));
  // When nginx runs as root, it gives its temporary directories to another user.
  chmodSync(folder, 0o755);
  const port = await freePort();
  const url = `https://127.0.0.1:${port}`;
  let end: (() => Promise<unknown>) | undefined;
  return {
    url,
    env: { SOJOURN_LISTEN__CONSOLE_URL: url, SOJOURN_LISTEN__TRUSTED_PROXIES: '["127.0.0.1"]' },
    ca: createSelfSignedCertificate(folder).cert,
    async start(upstream, kind = "nginx", edits = {}) {
      await end?.();
      const replacements = { ...edits, "/etc/ssl/sojourn": folder, "127.0.0.1:7411": new URL(upstream).host };
      const child = spawn(kind, configure(kind, folder, port, replacements), {
        env: { PATH: `${process.env.PATH}:/usr/sbin`, HOME: folder },
        stdio: ["ignore", "ignore", "pipe"],
      });
      let printed = "";
      child.stderr.on("data", (bytes) => (printed += String(bytes)));
      const closed = once(child, "close");
      end = () => (child.kill("SIGKILL") ? closed : Promise.resolve());
      const failed = closed.then(() => Promise.reject(new Error(`${kind} exited: ${printed}`)));
      await Promise.race([vi.waitUntil(() => isListening(port), 30_000), failed]);
    },
    async stop() {
      await end?.();
      rmSync(folder, { recursive: true });
    },
  };
}
