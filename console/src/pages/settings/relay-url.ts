// A relay's URL as the host, port and encryption that providers list.

export const ENCRYPTIONS = {
  required: { label: "STARTTLS", port: "587" },
  implicit: { label: "TLS", port: "465" },
  automatic: { label: "Automatic", port: "" },
  none: { label: "None", port: "25" },
};

export interface RelayAddress {
  host: string;
  /** Empty for the default. */
  port: string;
  encryption: keyof typeof ENCRYPTIONS;
}

export function parseRelayUrl(url: string): RelayAddress {
  const [, secure, host, port = ""] = /^smtp(s?):\/\/(\[.*\]|[^:/?]+)(?::(\d+))?/i.exec(url) ?? [];
  if (host === undefined) return { host: "", port: "", encryption: "required" };
  const option = (["required", "none"] as const).find((value) => url.includes(`?tls=${value}`));
  return { host, port, encryption: secure ? "implicit" : (option ?? "automatic") };
}

export function formatRelayUrl({ host, port, encryption }: RelayAddress): string {
  const address = [host.trim(), port.trim()].filter(Boolean).join(":");
  if (encryption === "implicit") return `smtps://${address}`;
  return `smtp://${address}${encryption === "automatic" ? "" : `?tls=${encryption}`}`;
}
