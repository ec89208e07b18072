// The default Trusted Types policy. It admits the console's own workers and the email that is being parsed for preview, and nothing
// else, so that a programming error cannot turn text into markup or script.
import { trustEmailHtml } from "./components/email/inert";

interface PolicyFactory {
  createPolicy(
    name: string,
    rules: { createScriptURL: (url: string) => string; createHTML: (html: string) => string },
  ): unknown;
}

export function requireOwnScriptUrl(url: string, origin: string): string {
  const target = new URL(url, origin);
  if (target.origin === origin && /^\/(assets|src|node_modules)\//.test(target.pathname)) return target.href;
  throw new TypeError(`not a script of the console: ${url}`);
}

export function installTrustedTypes() {
  const factory = (globalThis as { trustedTypes?: PolicyFactory }).trustedTypes;
  factory?.createPolicy("default", {
    createScriptURL: (url) => requireOwnScriptUrl(url, location.origin),
    createHTML: trustEmailHtml,
  });
}
