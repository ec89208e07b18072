// Finds the client's token and TLS files, and follows changes to them.

import { readFileSync, statSync } from "node:fs";

export interface CredentialOptions {
  /** The default is `SOJOURN_TOKEN`. */
  token?: string | undefined;
  /** A file with the token, which can be rotated while the client runs. The default is `SOJOURN_TOKEN_FILE`. */
  tokenFile?: string | undefined;
  /** A PEM file with the authorities to trust instead of Node's. The default is `SOJOURN_CA`. */
  caFile?: string | undefined;
  /** A PEM file with a client certificate. The default is `SOJOURN_CERT`. */
  certFile?: string | undefined;
  /** A PEM file with the certificate's private key. The default is `SOJOURN_KEY`. */
  keyFile?: string | undefined;
}

const READ_EVERY_MS = 1000;
/** How long a token file's rejected token is retried. It may be revoked just before the file is rewritten. */
const GRACE_MS = 2000;
/** Rejections this far apart are unrelated, so each gets its own grace period. */
const UNRELATED_MS = 10_000;

export const variable = (name: string) => process.env[name] || undefined;

/** Returns a function that gives the parsed contents of a file, which can be replaced while the client runs. */
function follow(path: string, parse = (text: string) => text): () => string {
  let value = parse(readFileSync(path, "utf8"));
  // A pipe can be read only once.
  let readAt = statSync(path).isFile() ? performance.now() : Infinity;
  return () => {
    if (performance.now() - readAt >= READ_EVERY_MS) {
      readAt = performance.now();
      try {
        value = parse(readFileSync(path, "utf8")) || value;
      } catch {
        // The file is missing or empty for a moment while it is being replaced.
      }
    }
    return value;
  };
}

function validToken(text: string): string {
  if (/^[!-~]{1,4096}$/.test(text.trim())) return text.trim();
  throw new TypeError("cannot use the token: expected only the token, on one line and without spaces");
}

export class Token {
  readonly current: () => string | undefined;
  readonly #isFile: boolean;
  #firstRejected = -Infinity;
  #lastRejected = -Infinity;

  constructor({ token, tokenFile }: CredentialOptions) {
    if (token === undefined && tokenFile === undefined) {
      [token, tokenFile] = [variable("SOJOURN_TOKEN"), variable("SOJOURN_TOKEN_FILE")];
    }
    const value = token === undefined ? undefined : validToken(token);
    this.#isFile = !value && tokenFile !== undefined;
    this.current = !value && tokenFile !== undefined ? follow(tokenFile, validToken) : () => value;
  }

  /** Records a rejection, and returns whether the request is worth retrying. */
  mayChange(): boolean {
    const now = performance.now();
    if (now - this.#lastRejected > UNRELATED_MS) this.#firstRejected = now;
    this.#lastRejected = now;
    return this.#isFile && now - this.#firstRejected < GRACE_MS;
  }
}

function privateKeyFile(): string | undefined {
  // For the program that it runs, `sojourn worker` sets SOJOURN_KEY to the call's idempotency key, which is not a file.
  const key = variable("SOJOURN_KEY");
  return key && key !== variable("SOJOURN_IDEMPOTENCY_KEY") ? key : variable("SOJOURN_KEY_FILE");
}

export type TlsFiles = () => Record<"ca" | "cert" | "key", string | undefined>;

export function tlsFiles(options: CredentialOptions): TlsFiles {
  const certFile = options.certFile ?? variable("SOJOURN_CERT");
  const keyFile = options.keyFile ?? privateKeyFile();
  if (!certFile !== !keyFile) {
    throw new TypeError("a client certificate needs both certFile (SOJOURN_CERT) and keyFile (SOJOURN_KEY)");
  }
  const paths = [options.caFile ?? variable("SOJOURN_CA"), certFile, keyFile];
  const [ca, cert, key] = paths.map((path) => (path ? follow(path) : undefined));
  return () => ({ ca: ca?.(), cert: cert?.(), key: key?.() });
}
