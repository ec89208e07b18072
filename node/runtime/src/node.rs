//! A running node. `start` builds each component once, and [`Node::stop`] stops them in reverse
//! order.

mod history;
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
use crate::registry::{Flush, Registry};
use ractor::ActorCell;
use sojourn_cluster::{Env, Failure, Host, HostConfig, NodeId, OpenError, OpenReport};
use sojourn_engine::actions::gate::Authority;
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
    unlisten: CancellationToken,
    listeners: JoinSet<()>,
    jobs: Jobs,
    flushes: Vec<Flush>,
    supervisor: ActorCell,
    failed: watch::Receiver<Option<Failure>>,
    /// Why the cluster has rejected this node, if it has.
    unwanted: watch::Receiver<Option<String>>,
    history: Arc<Store>,
    /// How long the ports stay open after the node starts to fail its readiness check.
    linger: Duration,
    _admin_socket: Option<AdminSocket>,
    _folder: Folder,
}

/// The timeout for transferring this node's groups during shutdown.
const LEAVE_WITHIN: Duration = Duration::from_secs(10);
/// How long the requests in flight have to finish.
const DRAIN_WITHIN: Duration = Duration::from_secs(5);
/// The time allowed for flushing the last responses.
const LAST_ANSWERS: Duration = Duration::from_secs(1);
/// How long clients have to learn that their connections take no more calls.
const GO_AWAY_WITHIN: Duration = Duration::from_millis(250);
/// How long a node that stops tries to append the audit rows that it has collected.
const LAST_AUDIT_ROWS: Duration = Duration::from_secs(2);
/// How long each feature's last write may take. It runs during the last checkpoints.
const LAST_FLUSH: Duration = Duration::from_secs(10);
/// The total time allowed for the final checkpoints during shutdown.
const LAST_CHECKPOINTS: Duration = Duration::from_secs(60);

/// Creates a simulated environment, in which tests can inject faults.
pub type MakeEnv = Box<dyn FnOnce(&HostConfig) -> Result<Env, OpenError>>;

/// What the features contribute to the start of a node.
pub struct Features {
    /// Runs the cluster-wide checks that precede sending, such as suppression lookups. Replicas
    /// need it when they open.
    pub authority: Arc<dyn Authority>,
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
    ) -> futures::future::LocalBoxFuture<'_, Result<Node, NodeError>> {
        // Boxed, so that the server is compiled here and not again in each crate that starts one.
        Box::pin(start::start(config, env, features))
    }

    /// Waits until the node must stop by itself.
    pub async fn failed(&self) -> NodeError {
        let mut log = self.failed.clone();
        let mut history = self.history.failed();
        let mut unwanted = self.unwanted.clone();
        let unwanted = async {
            match unwanted.wait_for(Option::is_some).await {
                Ok(why) => why.clone().unwrap_or_default(),
                Err(_) => std::future::pending().await,
            }
        };
        let failure = tokio::select! {
            failure = log.wait_for(Option::is_some) => failure.ok().and_then(|f| f.clone()),
            failure = history.wait_for(Option::is_some) => failure.ok().and_then(|f| f.clone()),
            why = unwanted => return NodeError::of_refusal(why, NodeError::Other),
            why = self.jobs.monitor().fatal() => return NodeError::Other(why),
            refusal = self.membership.search.introductions.refused() => return refusal,
        };
        failure.map_or_else(|| NodeError::Other("the log writer stopped".into()), NodeError::Failed)
    }

    /// The replicas that are open here.
    pub fn shards(&self) -> &Shards {
        &self.api.shards
    }

    /// Waits up to `within` for all clients to get their responses and disconnect.
    async fn connections_closed(&mut self, within: Duration) {
        let closed = async { while self.listeners.join_next().await.is_some() {} };
        let _ = tokio::time::timeout(within, closed).await;
    }

    /// The findings from opening the data folder.
    pub fn opened(&self) -> &OpenReport {
        self.host.report()
    }

    /// Returns the longest that [`Node::stop`] waits with this `listen.linger_seconds`.
    pub fn longest_stop(linger: Duration) -> Duration {
        let leaving = handover::LONGEST_SETTLE + LEAVE_WITHIN;
        let serving = leaving.max(linger) + GO_AWAY_WITHIN + DRAIN_WITHIN + LAST_ANSWERS;
        serving + crate::workspaces::exchange::INTERVAL + LAST_AUDIT_ROWS + LAST_CHECKPOINTS
    }

    /// Finishes running attempts, hands over, closes the listeners and streams, answers pending
    /// requests, checkpoints and stops.
    pub fn stop(self) -> futures::future::BoxFuture<'static, ()> {
        Box::pin(self.shut_down())
    }

    async fn shut_down(mut self) {
        self.membership.stopping.cancel();
        // Notify the peers, so that they take over before the listeners close.
        self.membership.topology.own_changed();

        let leaving = async {
            let holds = Box::pin(handover::settle_for_stop(&self.membership)).await;
            let kept = leader_balancer::leave(&self.membership, LEAVE_WITHIN).await;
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
        self.unlisten.cancel();
        self.connections_closed(GO_AWAY_WITHIN).await;
        self.closing.cancel();

        self.drain_signals().await;
        self.connections_closed(LAST_ANSWERS).await;
        crate::workspaces::exchange::flush(&self.membership).await;
        let flushed = tokio::time::timeout(LAST_AUDIT_ROWS, crate::audit::flush(&self.api)).await;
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
        let deadline = tokio::time::Instant::now() + DRAIN_WITHIN;
        for shard in self.api.shards.all() {
            let in_flight = shard.customers.in_flight();
            while in_flight.count() > 0 {
                let freed = in_flight.freed();
                if in_flight.count() == 0 || tokio::time::timeout_at(deadline, freed).await.is_err()
                {
                    break;
                }
            }
        }

        // So do the signals that were forwarded to other nodes.
        while self.api.queue.count() > 0 {
            let freed = self.api.queue.freed();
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
        let deadline = tokio::time::Instant::now() + LAST_CHECKPOINTS;
        for (name, flush) in &self.flushes {
            if tokio::time::timeout(LAST_FLUSH, flush()).await.is_err() {
                tracing::warn!("{name} was not written in time; the next start will catch up");
            }
        }

        for checkpoint in checkpoints {
            let Ok(made) = tokio::time::timeout_at(deadline, checkpoint).await else {
                tracing::warn!(
                    "the final checkpoint did not finish within {} s; the next start will replay the log",
                    LAST_CHECKPOINTS.as_secs()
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
