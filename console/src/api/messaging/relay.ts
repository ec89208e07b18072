// The email provider (SMTP relay), summed over the nodes that report one.
import type { ClusterStatus } from "../generated/sojourn/v1/cluster_pb";

export interface RelaySummary {
  urls: string[];
  /** Since each node started. */
  sent: bigint;
  bounced: bigint;
  waiting: bigint;
  /** The longest-running failure of any node. */
  failure?: { since: bigint; error: string };
}

export function summariseRelay({ nodes }: ClusterStatus): RelaySummary | undefined {
  const relays = nodes.flatMap(({ relay }) => relay ?? []);
  if (relays.length === 0) return undefined;
  const sum = (key: "sent" | "bounced" | "waiting") => relays.reduce((total, relay) => total + relay[key], 0n);
  const [failure] = relays
    .flatMap(({ failingSince: since, error }) => (since === undefined ? [] : [{ since, error }]))
    .toSorted((a, b) => Number(a.since - b.since));
  return {
    urls: [...new Set(relays.map(({ url }) => url))],
    sent: sum("sent"),
    bounced: sum("bounced"),
    waiting: sum("waiting"),
    failure,
  };
}
