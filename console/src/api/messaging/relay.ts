// The email providers (SMTP relays), summed over the nodes that report them.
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

const relayStates = ({ nodes }: ClusterStatus) =>
  nodes.flatMap(({ relay, namedRelays }) => (relay ? [relay, ...namedRelays] : []));

/** The names of the relays in use. The default relay's is empty. */
export const relayNames = (status: ClusterStatus) => [...new Set(relayStates(status).map(({ name }) => name))];

/** Sums up the relay with this name, or all relays. */
export function summariseRelay(status: ClusterStatus, name?: string): RelaySummary | undefined {
  const relays = relayStates(status).filter((relay) => name === undefined || relay.name === name);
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
