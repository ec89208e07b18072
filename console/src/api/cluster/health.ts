// Derives the cluster's problems from its status, worst first, each with advice.
import {
  ChangeState,
  type ClusterStatus,
  HealthLevel,
  NodeState,
  type NodeStatus,
  type ShardStatus,
} from "../generated/sojourn/v1/cluster_pb";

import { relayNames, summariseRelay } from "../messaging/relay";

export interface ClusterProblem {
  grave: boolean;
  /** What is wrong. */
  text: string;
  /** The consequences of the problem, and how to fix it. */
  advice: string;
  node?: bigint;
  shard?: number;
}

export const nodeName = (status: ClusterStatus, id: bigint) =>
  status.nodes.find((node) => node.info?.id === id)?.info?.name || `node ${id}`;

const formatCount = (count: number, one: string, more = `${one}s`) => `${count} ${count === 1 ? one : more}`;

const listFirstShards = (shards: ShardStatus[]) => {
  const numbers = shards.slice(0, 5).map((shard) => shard.shard);
  return `${numbers.join(", ")}${shards.length > 5 ? ` and ${shards.length - 5} more` : ""}`;
};

/** Clocks that differ by more than this are not being synchronised. */
const MAX_CLOCK_SKEW_MICROS = 500_000n;

/** Problem codes from the server that are skipped, because the console describes these problems itself. */
const locallyReportedCodes = new Set(["no_owner", "no_catalog_owner", "node_away", "change_paused", "relay_failing"]);

const toSentence = (text: string) => (text.charAt(0).toUpperCase() + text.slice(1)).replaceAll(/`([^`]*)`/g, "“$1”");

export const isClusterMember = (node: NodeStatus) => node.info?.state !== NodeState.REMOVED;

export function clusterProblems(status: ClusterStatus): ClusterProblem[] {
  const problems: ClusterProblem[] = [];
  const nodes = status.nodes.filter(isClusterMember);
  if (status.catalogOwner === 0n) {
    const down = nodes.filter((node) => !node.reachable).map((node) => node.info?.name);
    problems.push({
      grave: true,
      text: "The catalog has no majority",
      advice: `Journeys keep running, but their messages wait and you can't publish or add nodes until ${down.length > 0 ? down.join(", ") : "more nodes"} can be reached again.`,
    });
  }
  const ownerless = status.shards.filter((shard) => shard.owner === 0n);
  if (ownerless.length > 0) {
    problems.push({
      grave: true,
      text: `${formatCount(ownerless.length, "shard has", "shards have")} no owner: ${listFirstShards(ownerless)}`,
      advice:
        "Signals for these shards are delayed. They recover within seconds if a majority of replicas is running; otherwise start the missing nodes.",
      shard: ownerless[0]?.shard,
    });
  }
  for (const node of nodes) {
    const name = node.info?.name ?? "";
    const id = node.info?.id;
    if (!node.reachable) {
      problems.push({
        grave: true,
        text: `${name} is not responding`,
        advice: `${node.why ? `${node.why}. ` : ""}Restart it. If it is gone for good, remove it so that its replicas are rebuilt on other nodes.`,
        node: id,
      });
    } else if (node.clockOffsetUs > MAX_CLOCK_SKEW_MICROS || node.clockOffsetUs < -MAX_CLOCK_SKEW_MICROS) {
      problems.push({
        grave: false,
        text: `The clock of ${name} is ${Math.round(Number(node.clockOffsetUs) / 1e6)} s off`,
        advice: "Timers follow the time that most nodes agree on. Synchronise the clocks.",
        node: id,
      });
    }
  }
  const closed = status.shards.filter((shard) => shard.replicas.some((replica) => replica.role === "closed"));
  if (closed.length > 0) {
    const why = closed.flatMap((shard) => shard.replicas).find((replica) => replica.why)?.why;
    problems.push({
      grave: true,
      text: `${formatCount(closed.length, "shard has", "shards have")} a closed replica: ${listFirstShards(closed)}`,
      advice: `${why ? `${why}. ` : ""}The other replicas keep running. See the repair guide in the documentation.`,
      shard: closed[0]?.shard,
    });
  }
  const wanting = status.shards.filter((shard) => shard.voters.length > 0 && shard.voters.length < shard.layout.length);
  if (wanting.length > 0) {
    problems.push({
      grave: false,
      text: `${formatCount(wanting.length, "shard has", "shards have")} fewer replicas than planned: ${listFirstShards(wanting)}`,
      advice: "The missing replicas are being created. If this persists, check the change in progress.",
      shard: wanting[0]?.shard,
    });
  }
  if (status.change?.state === ChangeState.PAUSED) {
    problems.push({
      grave: false,
      text: "A cluster change is paused",
      advice: status.change.note || "Resume or cancel it.",
    });
  }
  for (const name of relayNames(status)) {
    const { failure, waiting = 0n } = summariseRelay(status, name) ?? {};
    if (!failure) continue;
    problems.push({
      grave: true,
      text: name ? `The email relay “${name}” is failing` : "The email provider (SMTP) is failing",
      advice: `${toSentence(failure.error).replace(/\.$/, "")}. Emails are retried automatically${waiting > 0n ? `; ${waiting} due to be sent` : ""}.`,
    });
  }
  const explained = closed.length > 0 || wanting.length > 0 || nodes.some((node) => !node.reachable);
  for (const { kind, level, text, advice } of status.problems) {
    if (locallyReportedCodes.has(kind) || (explained && kind === "under_replicated")) continue;
    problems.push({
      // A cluster that has replaced a lost one works, but has none of its customers.
      grave: level === HealthLevel.UNAVAILABLE || kind === "earlier_backups",
      text: toSentence(text),
      advice: `${toSentence(advice)}.`,
    });
  }
  return problems.toSorted((a, b) => Number(b.grave) - Number(a.grave));
}

/** Describes a healthy cluster. */
export function describeHealthyCluster(status: ClusterStatus): string {
  const nodes = status.nodes.filter(isClusterMember).length;
  return nodes === 1 ? "Running on a single node, without redundancy" : `All ${nodes} nodes are responding`;
}

/** Set while some node supports a higher feature level than the cluster uses. `behind`: the nodes that don't support it yet. */
export function pendingUpgrade(status: ClusterStatus): { level: number; behind: string[] } | undefined {
  const known = status.nodes.filter((node) => isClusterMember(node) && node.maxFeatureLevel > 0);
  const level = Math.max(0, ...known.map((node) => node.maxFeatureLevel));
  if (level <= status.featureLevel) return undefined;
  return { level, behind: known.filter((node) => node.maxFeatureLevel < level).map((node) => node.info?.name ?? "") };
}
