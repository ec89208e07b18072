//! Opens the replicas that the layout assigns to this node, and removes those that it no longer
//! assigns.
//!
//! It only makes sure that a replica exists. [`super::executor`] changes a group's voters.

use super::event_log::OwnershipChangeLogger;
use super::shards::Shards;
use super::topology::{Owner, Topology};
use crate::config::MemoryBudget;
use crate::node_error::NodeError;
use parking_lot::Mutex;
use sojourn_cluster::layout::Layout;
use sojourn_cluster::transport::peers::PeerTransport;
use sojourn_cluster::{Group, GroupId, Host, NodeId, Role, ShardId, Source};
use sojourn_engine::actions::attempt::ActionContext;
use sojourn_engine::actors::active_customers::ActiveCustomers;
use sojourn_engine::actors::node::Supervisor;
use sojourn_engine::catalog::{Catalog, ClusterState};
use sojourn_engine::history::{RetentionLimits, Store};
use sojourn_engine::owner::{Shard, ShardParts};
use sojourn_engine::request::InFlightCounter;
use sojourn_engine::shard::env::ShardEnv;
use sojourn_engine::shard::replica::machine::ShardMachine;
use sojourn_proto::cluster as wire;
use sojourn_proto::cluster::nodes_client::NodesClient;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The timeout for asking an owner for its group's members.
const MEMBERS_TIMEOUT: Duration = Duration::from_secs(2);
/// The retry delay for opening or removing a replica.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The minimum interval between reopenings of a replica that keeps closing itself. It may be
/// damaged, and each attempt reads its checkpoint.
const MIN_REOPEN_INTERVAL: Duration = Duration::from_secs(10);

// Only shard replicas are reopened. If the catalog's replica, which `bootstrap` opens, closes
// itself, the node must be restarted.

/// The latest error of each replica that cannot be opened, reopened or removed, by shard.
pub type ReplicaFailures = Arc<Mutex<BTreeMap<u16, String>>>;

/// Opens and removes this node's replicas.
pub struct ReplicaManager {
    pub me: NodeId,
    /// Runs this node's Raft groups.
    pub host: Arc<Host>,
    /// The node's history.
    pub history: Arc<Store>,
    /// How long receipts are kept.
    pub receipt_retention: RetentionLimits,
    pub catalog: Arc<Catalog>,
    pub actions: Arc<ActionContext>,
    /// Tracks the node's requests in flight.
    pub in_flight: Arc<InFlightCounter>,
    /// The root of the supervision tree.
    pub supervisor: Supervisor,
    pub shards: Arc<Shards>,
    /// Tracks each shard's owner.
    pub topology: Arc<Topology>,
    /// Whether this node may own anything now.
    pub may_own: watch::Receiver<bool>,
    /// Cancelled when the node stops.
    pub stop: CancellationToken,
    /// Cancels a replica's tasks when it is removed.
    pub running: Mutex<HashMap<u16, CancellationToken>>,
    /// The connections to the other nodes.
    pub transport: Arc<PeerTransport>,
    /// Replicas whose removal is in progress.
    pub leaving: Mutex<HashSet<u16>>,
    /// When each replica that closed itself was last reopened.
    pub reopened: Mutex<HashMap<u16, Instant>>,
    /// A replica has closed itself.
    pub closed: Arc<Notify>,
    /// The failures that the node's status reports.
    pub failures: ReplicaFailures,
}

/// Why a replica does not match the layout.
#[derive(Debug, thiserror::Error)]
enum LayoutMismatch {
    /// Its group has not confirmed that it may be removed, which is normal during a change.
    #[error("{0}")]
    StillNeeded(String),
    #[error(transparent)]
    Failed(#[from] NodeError),
}

/// Whether a replica belongs on a node: the layout names it, or it is being moved away and has not
/// been yet.
fn belongs_on_node(cluster: &ClusterState, layout: &Layout, shard: u16, me: NodeId) -> bool {
    layout.voters(ShardId(shard)).contains(&me)
        || cluster.change_in_progress().is_some_and(|change| {
            let number = u32::from(shard);
            // If the previous layout did not name this node either, the change does not involve it.
            let before = change.before.as_ref().and_then(|l| l.shards.get(usize::from(shard)));
            change.shards.contains(&number)
                && !change.moved.contains(&number)
                && before.is_none_or(|shard| shard.voters.contains(&me))
        })
}

impl ReplicaManager {
    /// Opens this node's replicas in parallel, so that a restart uses all cores for checkpoints and
    /// log replay.
    ///
    /// # Errors
    /// One cannot be opened.
    pub async fn open_all(self: &Arc<Self>) -> Result<(), NodeError> {
        let cluster = self.topology.cluster();
        let layout = cluster.layout().map_err(NodeError::Other)?;

        // First finish any removals that were interrupted, regardless of the current layout.
        for id in self.host.partly_deleted_groups() {
            let Some(ShardId(number)) = id.shard() else {
                continue;
            };
            if let Err(error) = self.delete_replica(id, number).await {
                tracing::warn!(shard = number, %error, "could not remove a replica; retrying");
                self.leaving.lock().insert(number);
            }
        }
        for shard in self.history.partly_deleted_shards()? {
            self.history.forget_shard(shard)?;
        }

        let stored = self.host.stored_groups();
        let mut opening = JoinSet::new();
        for number in 0..layout.shards() {
            let named = layout.voters(ShardId(number)).contains(&self.me);
            // A stored replica may still be a member despite the layout, so keep it until its group
            // confirms otherwise.
            let there = stored.contains(&GroupId::of_shard(ShardId(number)));
            if (named || there) && !self.leaving.lock().contains(&number) {
                let replicas = self.clone();
                let layout = layout.clone();
                opening.spawn(async move {
                    match replicas.open(number, &layout).await {
                        Err(error) if !named => {
                            tracing::warn!(shard = number, %error, "a replica that is not in the layout stays closed");
                            Ok(None)
                        }
                        opened => opened.map(Some),
                    }
                });
            }
        }

        let mut replicas = Vec::new();
        while let Some(opened) = opening.join_next().await {
            let opened = opened.map_err(|e| NodeError::other(&e))??;
            replicas.extend(opened);
        }
        replicas.sort_by_key(|shard| shard.number);
        for shard in replicas {
            self.run(shard);
        }
        Ok(())
    }

    /// Follows the layout until the node stops.
    pub async fn follow_layout(self: Arc<Self>) {
        let mut cluster = self.catalog.watch_cluster();
        let mut reported: HashMap<u16, String> = HashMap::new();
        loop {
            let now = cluster.borrow_and_update().clone();
            self.host.update_known_nodes(self.other_nodes(&now));

            match now.layout() {
                Ok(layout) => {
                    let named = |n: &u16| layout.voters(ShardId(*n)).contains(&self.me);
                    // Open replicas first, because other nodes are waiting for them. Removal needs
                    // their confirmation and can be slow.
                    let (first, then): (Vec<u16>, Vec<u16>) = (0..layout.shards()).partition(named);
                    for number in first.into_iter().chain(then) {
                        if !named(&number) && cluster.has_changed().unwrap_or(true) {
                            break;
                        }
                        let adjusted = self.reconcile(&now, &layout, number).await;
                        self.record_mismatch(number, adjusted.as_ref().err());
                        match adjusted {
                            Ok(()) => drop(reported.remove(&number)),
                            Err(mismatch) => {
                                let why = mismatch.to_string();
                                if reported.get(&number) != Some(&why) {
                                    tracing::warn!(
                                        shard = number,
                                        why,
                                        "a replica does not match the layout; retrying"
                                    );
                                }
                                reported.insert(number, why);
                            }
                        }
                    }
                }
                Err(why) => tracing::error!(why, "cannot apply the layout"),
            }

            let next = async {
                if reported.is_empty() {
                    cluster.changed().await.is_ok()
                } else {
                    // Retry on a timer too, since nothing announces that a file system has
                    // recovered, for example.
                    let _ = tokio::time::timeout(RETRY_DELAY, cluster.changed()).await;
                    true
                }
            };
            tokio::select! {
                more = next => if !more { return },
                () = self.closed.notified() => {}
                () = self.stop.cancelled() => return,
            }
        }
    }

    /// The catalog may be out of date, so this includes the nodes that have introduced themselves.
    fn other_nodes(&self, cluster: &ClusterState) -> BTreeSet<NodeId> {
        cluster
            .members()
            .map(|node| node.id)
            .chain(self.transport.addresses().into_keys())
            .filter(|node| *node != self.me)
            .collect()
    }

    /// Updates a replica's entry in the node's status.
    fn record_mismatch(&self, number: u16, mismatch: Option<&LayoutMismatch>) {
        let mut failures = self.failures.lock();
        match mismatch {
            Some(LayoutMismatch::Failed(error)) => failures.insert(number, error.to_string()),
            Some(LayoutMismatch::StillNeeded(_)) | None => failures.remove(&number),
        };
    }

    async fn reconcile(
        self: &Arc<Self>,
        cluster: &ClusterState,
        layout: &Layout,
        number: u16,
    ) -> Result<(), LayoutMismatch> {
        let is_in_layout = layout.voters(ShardId(number)).contains(&self.me);
        let wanted = belongs_on_node(cluster, layout, number, self.me);
        let id = GroupId::of_shard(ShardId(number));
        if self.leaving.lock().contains(&number) {
            self.finish_removal(id, number, wanted).await?;
        }

        let is_stored = match self.shards.local(number) {
            None if is_in_layout => {
                let shard = self.open(number, layout).await?;
                tracing::info!(shard = number, event = "replica_added", "opened a new replica");
                self.run(shard);
                self.topology.notify_own_change();
                return Ok(());
            }
            Some(shard) if wanted => return Ok(self.reopen_if_closed(shard, layout).await?),
            Some(_) => true,
            None => self.host.stored_groups().contains(&id),
        };
        if !is_stored || wanted {
            return Ok(());
        }

        self.confirm_left_group(number).await.map_err(LayoutMismatch::StillNeeded)?;
        tracing::info!(
            shard = number,
            event = "replica_removed",
            "this node is no longer a member; removing its replica"
        );
        self.leaving.lock().insert(number);

        // Hide the replica from the API, then stop it, then delete its data.
        let shard = self.shards.take(number);
        self.topology.notify_own_change();
        if let Some(running) = self.running.lock().remove(&number) {
            running.cancel();
        }
        drop(shard);
        Ok(self.finish_removal(id, number, false).await?)
    }

    /// Reopens a replica if it has closed itself. A race in openraft can end a group's task
    /// although its data is intact, and a state machine that failed to apply an entry may succeed
    /// after a restart.
    async fn reopen_if_closed(&self, shard: Arc<Shard>, layout: &Layout) -> Result<(), NodeError> {
        let number = shard.number;
        let role = shard.group.role().borrow().clone();
        let Role::Closed { reason } = role else {
            return Ok(());
        };
        if self.stop.is_cancelled() || self.host.failed().borrow().is_some() {
            return Ok(()); // the node ends, and says why
        }
        let last = self.reopened.lock().get(&number).copied();
        if last.is_some_and(|last| last.elapsed() < MIN_REOPEN_INTERVAL) {
            return Err(NodeError::Other(format!("it closed itself again: {reason}")));
        }
        tracing::warn!(shard = number, reason, "a replica closed itself; reopening it");
        self.reopened.lock().insert(number, Instant::now());
        if let Some(running) = self.running.lock().remove(&number) {
            running.cancel();
        }
        let closed = self.host.close_group(GroupId::of_shard(ShardId(number)));
        closed.await.map_err(|e| NodeError::other(&e))?;
        if !self.stop.is_cancelled() {
            // The closed replica stays registered until this succeeds, so a failure is retried.
            self.run(self.open(number, layout).await?);
            self.topology.notify_own_change();
        }
        Ok(())
    }

    /// Finishes a removal. A replica that is wanted again and still intact is only closed.
    async fn finish_removal(
        &self,
        id: GroupId,
        number: u16,
        wanted: bool,
    ) -> Result<(), NodeError> {
        if wanted && !self.host.partly_deleted_groups().contains(&id) {
            self.host.close_group(id).await.map_err(|e| NodeError::other(&e))?;
        } else {
            self.delete_replica(id, number).await?;
        }
        self.leaving.lock().remove(&number);
        Ok(())
    }

    /// Asks the shard's owner whether this node has left the group. The catalog records only the
    /// intent: a late step may still have made this node a voter, and a voter that deletes its log
    /// and vote can lose acknowledged data.
    async fn confirm_left_group(&self, number: u16) -> Result<(), String> {
        let owner = match self.topology.owner(number) {
            Owner::There(owner) => owner,
            Owner::Here(_) => {
                return Err("this node owns it, but is not in its layout".into());
            }
            Owner::Unknown => {
                return Err(
                    "it has no known owner to confirm that the replica is not needed".into()
                );
            }
        };

        let channel = self.transport.channel(owner).map_err(|e| e.to_string())?;
        let request = wire::MembersRequest { shard: number.into() };
        let mut client = NodesClient::new(channel);
        let members = tokio::time::timeout(MEMBERS_TIMEOUT, client.members(request))
            .await
            .map_err(|_| format!("node {owner} is not responding"))?
            .map_err(|e| format!("node {owner}: {}", e.message()))?
            .into_inner();

        if members.not_owner {
            return Err(format!("node {owner} no longer owns it"));
        }
        if members.changing {
            return Err("its members are being changed".into());
        }
        if members.voters.contains(&self.me) || members.learners.contains(&self.me) {
            return Err("this node is still a member of its group, but is not in its layout".into());
        }
        Ok(())
    }

    async fn delete_replica(&self, id: GroupId, number: u16) -> Result<(), NodeError> {
        let other = |e: &dyn std::error::Error| NodeError::other(e);
        // Write the marker first, so that after a crash the partial replica is not opened and its
        // removal resumes.
        self.host.mark_forgotten(id).await.map_err(|e| other(&e))?;
        let history = self.history.clone();
        tokio::task::spawn_blocking(move || history.forget_shard(number))
            .await
            .map_err(|e| other(&e))?
            .map_err(NodeError::History)?;
        self.host.forget_group(id).await.map_err(|e| other(&e))
    }

    /// Opens this node's replica of one shard: its checkpoint is read and its log replayed.
    async fn open(&self, number: u16, layout: &Layout) -> Result<Arc<Shard>, NodeError> {
        let machine = Arc::new(ShardMachine::new(
            number,
            self.history.clone(),
            self.receipt_retention,
            ShardEnv::real(),
        ));
        let id = GroupId::of_shard(ShardId(number));
        let voters = layout.voters(ShardId(number)).to_vec();

        // Only the first layout creates groups. Later, this node is added to existing ones.
        let group = if layout.version() == 1 {
            self.host.open_group(id, machine.clone(), voters).await
        } else {
            let rank = voters.iter().position(|voter| *voter == self.me).unwrap_or(voters.len());
            self.host.join_group(id, machine.clone(), rank).await
        };
        let group = group.map_err(NodeError::Open)?;

        report_rebuild(&group, self.history.history_mark(number)?.is_some());
        self.history.ensure_not_corrupt()?;
        Ok(Shard::new(ShardParts {
            machine,
            group,
            customers: Arc::new(ActiveCustomers::new(self.in_flight.clone())),
            catalog: self.catalog.watch(),
            runner: self.actions.clone(),
            supervisor: self.supervisor.clone(),
            awake: MemoryBudget::of_this_machine().awake_customers()
                / usize::from(layout.shards()).max(1),
            may_own: self.may_own.clone(),
            level: self.catalog.level().clone(),
            deadline: crate::limits::DEFAULT_REQUEST_DEADLINE,
        }))
    }

    fn run(&self, shard: Arc<Shard>) {
        let stop = self.stop.child_token();
        self.running.lock().insert(shard.number, stop.clone());
        self.shards.put(shard.clone());
        let mut role = shard.group.role();
        let topology = self.topology.clone();
        let ended = stop.clone();
        let closed = self.closed.clone();
        let mut ownership_log = OwnershipChangeLogger::new(shard.group.id());
        tokio::spawn(async move {
            loop {
                let current = role.borrow_and_update().clone();
                ownership_log.record_role(&current);
                // The replica may have closed before this task started watching.
                if matches!(current, Role::Closed { .. }) {
                    closed.notify_one();
                }
                tokio::select! {
                    changed = role.changed() => if changed.is_err() { return },
                    () = ended.cancelled() => return,
                }
                topology.notify_own_change();
            }
        });
        tokio::spawn(shard.run(stop));
    }
}

/// Logs that a replica was rebuilt. Nothing is lost, but the operator should investigate. `known`
/// means that history records a checkpoint.
pub fn report_rebuild(group: &Group, known: bool) {
    let opened = group.opened();
    let from = match &opened.source {
        Source::History { .. } => "history",
        Source::Log if known => "the log",
        Source::Log | Source::Checkpoint { .. } => return,
    };
    tracing::warn!(
        group = %group.id(),
        why = opened.damage.as_deref().unwrap_or("its checkpoint is missing"),
        event = "replica_rebuilt",
        "the state was rebuilt from {from}; nothing is lost, but check the disk"
    );
}
