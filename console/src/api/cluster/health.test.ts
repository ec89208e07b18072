import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { ClusterStatusSchema, HealthLevel, NodeState } from "../generated/sojourn/v1/cluster_pb";
import { clusterProblems, pendingUpgrade, describeHealthyCluster } from "./health";

const node = (id: bigint, more: object = {}) => ({
  info: { id, name: `node-${id}`, state: NodeState.ACTIVE },
  reachable: true,
  ...more,
});
const shard = (number: number, more: object = {}) => ({
  shard: number,
  owner: 1n,
  layout: [1n, 2n, 3n],
  voters: [1n, 2n, 3n],
  ...more,
});
const status = (more: MessageInitShape<typeof ClusterStatusSchema>) =>
  create(ClusterStatusSchema, {
    catalogOwner: 1n,
    nodes: [node(1n), node(2n), node(3n)],
    shards: [shard(0), shard(1)],
    ...more,
  });

test("a healthy cluster has no problems and reports how many nodes respond", () => {
  expect(clusterProblems(status({}))).toEqual([]);
  expect(describeHealthyCluster(status({}))).toBe("All 3 nodes are responding");
  expect(describeHealthyCluster(status({ nodes: [node(1n)] }))).toContain("without redundancy");
});

test("severe problems are listed first, each with advice", () => {
  const removed = { info: { id: 4n, name: "node-4", state: NodeState.REMOVED }, reachable: false };
  const problems = clusterProblems(
    status({
      nodes: [
        node(1n),
        node(2n, { clockOffsetUs: 3_000_000n }),
        node(3n, { reachable: false, why: "connection refused" }),
        removed,
      ],
      shards: [shard(0, { owner: 0n }), shard(1, { voters: [1n, 2n] })],
    }),
  );
  expect(problems.map(({ text, grave }) => [text, grave])).toEqual([
    ["1 shard has no owner: 0", true],
    ["node-3 is not responding", true],
    ["The clock of node-2 is 3 s off", false],
    ["1 shard has fewer replicas than planned: 1", false],
  ]);
  expect(problems.every(({ advice }) => advice.length > 20)).toBe(true);
});

test("problems reported by the server are included without duplicates", () => {
  const problems = [
    { kind: "suspended", level: HealthLevel.UNAVAILABLE, text: "it is suspended", advice: "run `begin`" },
    { kind: "no_owner", level: HealthLevel.UNAVAILABLE, text: "shards without an owner" },
    { kind: "under_replicated", level: HealthLevel.DEGRADED, text: "1 of 3 replicas", advice: "apply" },
  ];
  expect(clusterProblems(status({ problems, shards: [shard(0, { owner: 0n })] }))).toMatchObject([
    { text: "1 shard has no owner: 0" },
    { grave: true, text: "It is suspended", advice: "Run “begin”." },
    { grave: false, text: "1 of 3 replicas" },
  ]);
});

test("an upgrade is unfinished while a node supports a higher feature level than the cluster uses", () => {
  const nodes = [node(1n, { maxFeatureLevel: 13 }), node(2n, { maxFeatureLevel: 12 }), node(3n, { reachable: false })];
  expect(pendingUpgrade(status({ featureLevel: 12, nodes }))).toEqual({ level: 13, behind: ["node-2"] });
  expect(pendingUpgrade(status({ featureLevel: 13, nodes: nodes.slice(0, 1) }))).toBeUndefined();
});
