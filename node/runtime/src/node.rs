//! A running node. `start` builds each component once, and [`Node::stop`] stops them in reverse
//! order.

mod history;
mod rise;
mod sole_owner;
mod start;

use crate::config::Config;
use crate::context::ApiContext;
use crate::folder::Folder;
use crate::jobs::Jobs;
use crate::listeners::AdminSocket;
use crate::membership::shards::Shards;
use crate::membership::{ClusterContext, handover, leader_balancer};
use crate::node_error::NodeError;
use crate::registry::{Registry, ShutdownFlush};
use futures::future::LocalBoxFuture;
use ractor::ActorCell;
use sojourn_cluster::{Env, Failure, Host, HostConfig, NodeId, OpenError, OpenReport};
use sojourn_engine::actions::gate::AuthoritativeState;
use sojourn_engine::history::Store;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

/// A running node.
pub struct Node {
    /// Where gRPC listens.
    pub grpc: SocketAddr,
    /// Where HTTP listens.
    pub http: SocketAddr,
    /// Where the public port listens, if there is one.
    pub public: Option<SocketAddr>,
    /// Where other nodes reach it.
    pub peer: SocketAddr,
    pub id: NodeId,
    /// The id of its cluster.
    pub cluster: String,
    /// The services that its features share.
    pub api: Arc<ApiContext>,
    host: Arc<Host>,
    membership: Arc<ClusterContext>,
    stop: CancellationToken,
    closing: CancellationToken,
    /// Closes the ports for clients; their tasks end when all calls are answered.
    stop_listening: CancellationToken,
    listeners: JoinSet<()>,
    jobs: Jobs,
    flushes: Vec<ShutdownFlush>,
    supervisor: ActorCell,
    failed: watch::Receiver<Option<Failure>>,
    /// Why the cluster has rejected this node, if it has.
    rejection: watch::Receiver<Option<String>>,
    history: Arc<Store>,
    /// How long the ports stay open after the node starts to fail its readiness check.
    linger: Duration,
    _admin_socket: Option<AdminSocket>,
    _folder: Folder,
}

/// The timeout for transferring this node's groups during shutdown.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the requests in flight have to finish.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);
/// The time allowed for flushing the last responses.
const FINAL_RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long clients have to learn that their connections take no more calls.
const GOAWAY_TIMEOUT: Duration = Duration::from_millis(250);
/// How long a node that stops tries to append the audit rows that it has collected.
const FINAL_AUDIT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long each feature's last write may take. It runs during the last checkpoints.
const FINAL_FLUSH_TIMEOUT: Duration = Duration::from_secs(10);
/// The total time allowed for the final checkpoints during shutdown.
const FINAL_CHECKPOINT_TIMEOUT: Duration = Duration::from_secs(60);

/// Creates a simulated environment, in which tests can inject faults.
pub type MakeEnv = Box<dyn FnOnce(&HostConfig) -> Result<Env, OpenError>>;

/// Fails if a node with this configuration must not create a cluster.
pub type CheckNewCluster = fn(&Config) -> LocalBoxFuture<'_, Result<(), NodeError>>;

/// What the features contribute to the start of a node.
pub struct Features {
    /// Runs the cluster-wide checks that precede sending, such as suppression lookups. Replicas
    /// need it when they open.
    pub authority: Arc<dyn AuthoritativeState>,
    /// Can stop a node with a new data directory from creating a cluster.
    pub check_new_cluster: CheckNewCluster,
    /// Adds the features, once the shared services exist.
    pub register: Box<dyn FnOnce(&mut Registry<'_>)>,
}

impl Node {
    /// Starts a node, and returns once its replicas are open and it owns the shards that no other
    /// node can.
    ///
    /// It fails if the data directory is in use, damaged, read-only, or new without `--bootstrap`
    /// or `--join`; if an address is taken; or if no node accepts this one.
    pub fn start(
        config: &Config,
        env: Option<MakeEnv>,
        features: Features,
    ) -> LocalBoxFuture<'_, Result<Node, NodeError>> {
        // Boxed, so that the server is compiled here and not again in each crate that starts one.
        Box::pin(start::start(config, env, features))
    }

    /// Waits until the node must stop by itself.
    pub async fn wait_for_failure(&self) -> NodeError {
        let mut log = self.failed.clone();
        let mut history = self.history.watch_failure();
        let mut unwanted = self.rejection.clone();
        let unwanted = async {
            match unwanted.wait_for(Option::is_some).await {
                Ok(why) => why.clone().unwrap_or_default(),
                Err(_) => std::future::pending().await,
            }
        };
        let failure = tokio::select! {
            failure = log.wait_for(Option::is_some) => failure.ok().and_then(|f| f.clone()),
            failure = history.wait_for(Option::is_some) => failure.ok().and_then(|f| f.clone()),
            why = unwanted => return NodeError::from_refusal(why, NodeError::Other),
            why = self.jobs.monitor().wait_for_fatal_panic() => return NodeError::Other(why),
            refusal = self.membership.search.introductions.wait_for_refusal() => return refusal,
        };
        failure.map_or_else(|| NodeError::Other("the log writer stopped".into()), NodeError::Failed)
    }

    /// The replicas that are open here.
    pub fn shards(&self) -> &Shards {
        &self.api.shards
    }

    /// Waits up to `within` for all clients to get their responses and disconnect.
    async fn wait_for_disconnects(&mut self, within: Duration) {
        let closed = async { while self.listeners.join_next().await.is_some() {} };
        let _ = tokio::time::timeout(within, closed).await;
    }

    /// The findings from opening the data folder.
    pub fn open_report(&self) -> &OpenReport {
        self.host.report()
    }

    /// Returns the longest that [`Node::stop`] waits with this `listen.linger_seconds`.
    pub fn max_stop_duration(linger: Duration) -> Duration {
        let leaving = handover::MAX_ATTEMPT_DRAIN_DURATION + HANDOVER_TIMEOUT;
        let serving = leaving.max(linger) + GOAWAY_TIMEOUT + DRAIN_TIMEOUT + FINAL_RESPONSE_TIMEOUT;
        serving
            + crate::workspaces::exchange::USAGE_EXCHANGE_INTERVAL
            + FINAL_AUDIT_TIMEOUT
            + FINAL_CHECKPOINT_TIMEOUT
    }

    /// Finishes running attempts, hands over, closes the listeners and streams, answers pending
    /// requests, checkpoints and stops.
    pub fn stop(self) -> futures::future::BoxFuture<'static, ()> {
        Box::pin(self.shut_down())
    }

    async fn shut_down(mut self) {
        self.membership.stopping.cancel();
        // Notify the peers, so that they take over before the listeners close.
        self.membership.topology.notify_own_change();

        let leaving = async {
            let holds = Box::pin(handover::drain_attempts_before_stop(&self.membership)).await;
            let kept = leader_balancer::hand_over_all(&self.membership, HANDOVER_TIMEOUT).await;
            (holds, kept)
        };
        let ((_holds, kept), ()) = tokio::join!(leaving, tokio::time::sleep(self.linger));
        if kept > 0 {
            tracing::warn!(
                kept,
                "some groups could not be handed over; the other nodes will elect new owners"
            );
        }

        // A client reopens an ended stream immediately, so it must first learn that this connection
        // is closing.
        self.stop_listening.cancel();
        self.wait_for_disconnects(GOAWAY_TIMEOUT).await;
        self.closing.cancel();

        self.drain_signals().await;
        self.wait_for_disconnects(FINAL_RESPONSE_TIMEOUT).await;
        crate::workspaces::exchange::flush(&self.membership).await;
        let flushed =
            tokio::time::timeout(FINAL_AUDIT_TIMEOUT, crate::audit::flush(&self.api)).await;
        if !matches!(flushed, Ok(Ok(()))) {
            tracing::warn!(
                "the refusals and reads of the last minute were not added to the audit trail"
            );
        }

        self.stop.cancel();
        self.supervisor.stop(None);
        self.write_final_checkpoints().await;
        if let Err(error) = self.api.shards.signal_types.save().await {
            tracing::warn!(%error, "the signal catalogue was not saved");
        }
        self.host.close().await;
        self.jobs.shutdown().await;
    }

    /// Waits, up to a limit, for the signals that this node is processing or has forwarded.
    async fn drain_signals(&self) {
        // Requests in flight end by their own deadlines.
        let deadline = tokio::time::Instant::now() + DRAIN_TIMEOUT;
        for shard in self.api.shards.all() {
            let in_flight = shard.customers.in_flight();
            while in_flight.count() > 0 {
                let freed = in_flight.wait_for_release();
                if in_flight.count() == 0 || tokio::time::timeout_at(deadline, freed).await.is_err()
                {
                    break;
                }
            }
        }

        // So do the signals that were forwarded to other nodes.
        while self.api.queue.count() > 0 {
            let freed = self.api.queue.wait_for_freed_capacity();
            if self.api.queue.count() == 0
                || tokio::time::timeout_at(deadline, freed).await.is_err()
            {
                break;
            }
        }
    }

    /// Checkpoints every shard and flushes the features, so that the next start has less to replay.
    async fn write_final_checkpoints(&self) {
        let checkpoints: Vec<_> =
            self.api.shards.all().iter().map(|s| s.group.checkpoint_now()).collect();
        // A group that is installing a snapshot on a full disk cannot checkpoint until it is
        // closed, so limit the wait.
        let deadline = tokio::time::Instant::now() + FINAL_CHECKPOINT_TIMEOUT;
        for (name, flush) in &self.flushes {
            if tokio::time::timeout(FINAL_FLUSH_TIMEOUT, flush()).await.is_err() {
                tracing::warn!("{name} was not written in time; the next start will catch up");
            }
        }

        for checkpoint in checkpoints {
            let Ok(made) = tokio::time::timeout_at(deadline, checkpoint).await else {
                tracing::warn!(
                    "the final checkpoint did not finish within {} s; the next start will replay the log",
                    FINAL_CHECKPOINT_TIMEOUT.as_secs()
                );
                continue;
            };
            match made {
                Ok(Ok(_)) => {}
                Ok(Err(error)) => {
                    tracing::warn!(%error, "the final checkpoint failed; the next start will replay the log");
                }
                Err(_) => {
                    tracing::warn!(
                        "a group closed before its final checkpoint; the next start will replay its log"
                    );
                }
            }
        }
    }
}
