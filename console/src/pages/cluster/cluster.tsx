// The cluster page: problems with advice first, then nodes, shards and layout changes.
import { useState } from "react";
import { navigate, type WorkspaceRoute } from "../../routing";
import {
  CliEquivalent,
  Button,
  type Column,
  ConfirmDialog,
  Dialog,
  Icon,
  Page,
  Panel,
  MutedText,
  ReadResult,
  Table,
  Tag,
  ErrorBox,
  useActorFields,
  LoadingSkeleton,
} from "../../components";
import { formatList, pluralise, formatNumber } from "../../format/numbers";
import { formatTimeWithSeconds, formatElapsed, formatDuration } from "../../format/times";
import {
  type Change,
  callWrite,
  ChangeState,
  Cluster,
  type ClusterStatus,
  ControlKind,
  isClusterMember,
  nodeName,
  NodeState,
  type NodeStatus,
  clusterProblems,
  refreshAll,
  useRead,
  describeHealthyCluster,
} from "../../api";
import { BackupsPanel } from "./backups";
import style from "./cluster.module.css";
import { type NodeOperation, availableOperations, operationLabel, PlanChangeDialog } from "./plan";
import { ShardDetails, ShardsPanel } from "./shards";
import { RepairTime } from "./repair-time";
import { UpgradePanel } from "./upgrade";

function ClusterProblems({ status }: { status: ClusterStatus }) {
  const problems = clusterProblems(status);
  if (problems.length === 0) {
    return (
      <p className={style.well}>
        <Icon name="check" /> {describeHealthyCluster(status)}.
      </p>
    );
  }
  return (
    <ul className={style.problems} aria-label="Problems">
      {problems.map(({ text, advice, grave }) => (
        <li key={text} className={style.problem} data-grave={grave}>
          <Icon name="warning" />
          <div>
            <b>{text}</b>
            <p>{advice}</p>
          </div>
        </li>
      ))}
    </ul>
  );
}

const changeControls = {
  pause: {
    kind: ControlKind.PAUSE,
    verb: "Pause",
    done: "paused",
    does: "The current move finishes. No others start until you resume the change.",
  },
  resume: {
    kind: ControlKind.RESUME,
    verb: "Resume",
    done: "resumed",
    does: "The change continues where it left off.",
  },
  cancel: {
    kind: ControlKind.CANCEL,
    verb: "Cancel",
    done: "cancelled",
    does: "Completed moves are kept; the remaining ones are cancelled.",
  },
} as const;

function ControlDialog({ id, deed, close }: { id: string; deed: keyof typeof changeControls; close: () => void }) {
  const who = useActorFields({ optional: true });
  const { kind, verb, done, does } = changeControls[deed];
  const submit = () =>
    callWrite(Cluster.method.control, { id, kind, actor: who.actor(), reason: who.reason }).finally(refreshAll);
  return (
    <ConfirmDialog
      title={`${verb} the change`}
      verb={`${verb} change`}
      danger={deed === "cancel"}
      needs={who.needs}
      close={close}
      act={submit}
      done={`Change ${done}`}
    >
      <p>{does}</p>
      {who.fields}
    </ConfirmDialog>
  );
}

function describeRequestedChange(status: ClusterStatus, { wishes }: Change): string {
  const words = wishes.map(({ wish }) =>
    wish.case === undefined
      ? ""
      : `${operationLabel(wish.case === "removeUnused" ? "remove" : wish.case)} ${nodeName(status, wish.value)}`,
  );
  return words.length === 0 ? "Balance the cluster" : words.join(", ");
}

function ChangeInProgress({ status, now }: { status: ClusterStatus; now: Change }) {
  const [deed, setDeed] = useState<keyof typeof changeControls>();
  const paused = now.state === ChangeState.PAUSED;
  const what = describeRequestedChange(status, now);
  const by = [now.actor, now.reason].filter((text) => text !== "").join(": ");
  if (now.state !== ChangeState.RUNNING && !paused) {
    return (
      <MutedText>
        Last change: {what}, {now.state === ChangeState.DONE ? "done" : "cancelled"} {formatElapsed(now.endedAt)} ago
        {by !== "" && ` (${by})`}
      </MutedText>
    );
  }
  return (
    <Panel title={`${what}${paused ? ", paused" : ""}`} beside={<MutedText>{by}</MutedText>}>
      <div className={style.change}>
        <div>
          {formatNumber(now.moved)} of {pluralise(now.moves, "move")}
          <progress max={Math.max(1, now.moves)} value={now.moved} aria-label="Completed moves" />
        </div>
        {now.note && <p>{now.note}</p>}
        <ul className={style.steps}>
          {now.steps.map((step) => (
            <li key={step.shard}>
              Shard {step.shard}: {step.step}, for {formatElapsed(step.since)}
              {step.why && `. ${step.why}`}
            </li>
          ))}
        </ul>
        <div className={style.buttons}>
          <Button needs="cluster.change" small onClick={() => setDeed(paused ? "resume" : "pause")}>
            {paused ? "Resume…" : "Pause…"}
          </Button>
          <Button needs="cluster.change" small onClick={() => setDeed("cancel")}>
            Cancel…
          </Button>
        </div>
      </div>
      {deed && <ControlDialog id={now.id} deed={deed} close={() => setDeed(undefined)} />}
    </Panel>
  );
}

const nodeStateLabels: Partial<Record<NodeState, string>> = {
  [NodeState.JOINING]: "joining",
  [NodeState.ACTIVE]: "active",
  [NodeState.DRAINING]: "draining",
};

function NodeTag({ node: { info, reachable, unreachableSince, cutOff, diskStalled } }: { node: NodeStatus }) {
  if (diskStalled || cutOff) {
    return (
      <Tag tone="bad" icon="warning">
        {diskStalled ? "disk stalled" : "cut off"}
      </Tag>
    );
  }
  if (!reachable) {
    return (
      <Tag tone="bad" icon="warning">
        not responding{unreachableSince > 0n && ` for ${formatElapsed(unreachableSince)}`}
      </Tag>
    );
  }
  const active = info?.state === NodeState.ACTIVE;
  return (
    <Tag tone={active ? "good" : "warn"} icon={active ? "check" : "action"}>
      {nodeStateLabels[info?.state ?? NodeState.UNSPECIFIED] ?? "unknown"}
    </Tag>
  );
}

function clockOffset(status: ClusterStatus, { info, clockOffsetUs, reachable }: NodeStatus) {
  if (!reachable) return null;
  if (info?.id === status.node) return <MutedText>this node</MutedText>;
  return `${clockOffsetUs < 0n ? "−" : "+"}${formatDuration(Math.abs(Number(clockOffsetUs)) / 1e6, 1)}`;
}

function NodesPanel({ status, plan }: { status: ClusterStatus; plan: (deed: NodeOperation, node: bigint) => void }) {
  const nodes = status.nodes.filter(isClusterMember);
  const zone: Column<NodeStatus> = { key: "zone", title: "Zone", render: ({ info }) => info?.zone };
  const columns: Column<NodeStatus>[] = [
    {
      key: "name",
      title: "Node",
      main: true,
      render: ({ info }) => (
        <span>
          {info?.name} <MutedText>{String(info?.id)}</MutedText>
        </span>
      ),
    },
    ...(nodes.some(({ info }) => info?.zone) ? [zone] : []),
    { key: "state", title: "Status", render: (node) => <NodeTag node={node} /> },
    { key: "owns", title: "Shards owned", number: true, render: ({ owns }) => formatNumber(owns) },
    { key: "replicas", title: "Replicas", number: true, render: ({ replicas }) => formatNumber(replicas) },
    { key: "clock", title: "Clock offset", number: true, render: (node) => clockOffset(status, node) },
    { key: "level", title: "Supports level", number: true, render: ({ maxFeatureLevel }) => maxFeatureLevel || "–" },
    { key: "address", title: "gRPC", render: ({ info }) => <code>{info?.grpc}</code> },
    {
      key: "deeds",
      title: "Actions",
      silent: true,
      render: (node) =>
        nodes.length > 1 && (
          <span className={style.buttons}>
            {availableOperations(node).map((deed) => (
              <Button needs="cluster.change" key={deed} small onClick={() => plan(deed, node.info?.id ?? 0n)}>
                {operationLabel(deed)}…
              </Button>
            ))}
          </span>
        ),
    },
  ];
  return (
    <Panel title="Nodes" flush>
      <Table caption="Nodes" columns={columns} rows={nodes} keyOf={({ info }) => String(info?.id)} />
    </Panel>
  );
}

function CompareReplicasDialog({ status, close }: { status: ClusterStatus; close: () => void }) {
  const read = useRead(Cluster.method.verify, {}, { every: false });
  const verdict = read.data;
  const differ = verdict?.shards.filter((shard) => !shard.equal) ?? [];
  return (
    <Dialog title="Compare replicas" close={close}>
      <div className={style.compare}>
        {!verdict && !read.error && (
          <>
            <p>Hashing the state of each replica…</p>
            <LoadingSkeleton lines={2} />
          </>
        )}
        {!verdict && read.error && <ErrorBox error={read.error} again={read.again} />}
        {verdict && (
          <>
            <p className={style.well} role="status">
              <Icon name={verdict.equal ? "check" : "warning"} />
              {verdict.equal
                ? `All replicas of ${pluralise(verdict.shards.length, "shard")} are equal.`
                : `${pluralise(differ.length, "shard")} could not be verified.`}
            </p>
            <ul className={style.verdicts}>
              {differ.map((shard) => (
                <li key={shard.shard}>
                  <b>Shard {shard.shard}</b>:{" "}
                  {formatList(
                    shard.replicas.map(
                      ({ node, hash, why }) => `${nodeName(status, node)} ${hash === "" ? why : hash.slice(0, 8)}`,
                    ),
                  )}
                </li>
              ))}
            </ul>
            <MutedText>Each replica computed a hash of its state at the same position.</MutedText>
          </>
        )}
      </div>
    </Dialog>
  );
}

export default function ClusterPage({ place }: { place: Extract<WorkspaceRoute, { page: "cluster" }> }) {
  const read = useRead(Cluster.method.getStatus, {});
  const [plan, setPlan] = useState<{ deed: NodeOperation; node?: bigint }>();
  const [comparing, setComparing] = useState(false);
  const status = read.data;
  const shard = status?.shards.find((one) => one.shard === place.shard);
  const choose = (next: number | undefined) => navigate({ ...place, shard: next }, true);
  return (
    <Page
      title="Cluster"
      named="Cluster"
      beside={
        status &&
        `feature level ${status.featureLevel} · as seen by ${nodeName(status, status.node)} at ${formatTimeWithSeconds(status.at)}`
      }
      actions={
        status && (
          <>
            <RepairTime status={status} />
            {status.nodes.filter(isClusterMember).length > 1 && (
              <Button needs="cluster.change" onClick={() => setPlan({ deed: "balance" })}>
                Plan a change…
              </Button>
            )}
            <Button needs="cluster.change" onClick={() => setComparing(true)}>
              Compare replicas
            </Button>
          </>
        )
      }
    >
      <ReadResult read={read} lines={8}>
        {(seen) => (
          <>
            <ClusterProblems status={seen} />
            <UpgradePanel status={seen} />
            {seen.change && seen.change.id !== "" && <ChangeInProgress status={seen} now={seen.change} />}
            <NodesPanel status={seen} plan={(deed, node) => setPlan({ deed, node })} />
            <BackupsPanel status={seen} />
            <ShardsPanel status={seen} chosen={place.shard} choose={choose} />
            {shard && <ShardDetails status={seen} shard={shard} close={() => choose(undefined)} />}
            <CliEquivalent>sojourn cluster status</CliEquivalent>
            {plan && <PlanChangeDialog {...plan} status={seen} close={() => setPlan(undefined)} />}
            {comparing && <CompareReplicasDialog status={seen} close={() => setComparing(false)} />}
          </>
        )}
      </ReadResult>
    </Page>
  );
}
