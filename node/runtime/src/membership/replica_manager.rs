//! Opens the replicas that the layout assigns to this node, and removes those that it no longer assigns.
//!
//! It only makes sure that a replica exists. [`super::executor`] changes a group's voters.

use super::shards::Shards;
use super::topology::{Owner, Topology};
use crate::node_error::NodeError;
use parking_lot::Mutex;
use sojourn_cluster::layout::Layout;
use sojourn_cluster::transport::peers::PeerTransport;
use sojourn_cluster::{Group, GroupId, Host, NodeId, Role, ShardId, Source};
use sojourn_engine::actions::attempt::ActionContext;
use sojourn_engine::actors::active_customers::ActiveCustomers;
use sojourn_engine::actors::node::Supervisor;
use sojourn_engine::catalog::{Catalog, ClusterState};
use sojourn_engine::history::{Keep, Store};
use sojourn_engine::owner::{Shard, ShardParts};
use sojourn_engine::request::InFlight;
use sojourn_engine::shard::env::ShardEnv;
use sojourn_engine::shard::machine::ShardMachine;
use sojourn_proto::cluster as wire;
use sojourn_proto::cluster::nodes_client::NodesClient;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// How long the owner of a shard may take to say who belongs to it.
const ASK_WITHIN: Duration = Duration::from_secs(2);
/// What could not be opened or let go is tried again after this long.
const AGAIN: Duration = Duration::from_secs(1);
/// A replica that closes itself again and again is opened again no sooner than this after the last time: it may be damaged,
/// and its checkpoint is read each time.
const REOPEN_AFTER: Duration = Duration::from_secs(10);

// Only replicas of shards are opened again. The catalog's own, which `bootstrap` opens, is not: when it closes itself, the node has
// to be started again.

/// The latest error of each replica that cannot be opened, reopened or removed, by shard.
pub type ReplicaFailures = Arc<Mutex<BTreeMap<u16, String>>>;

/// Opens and removes this node's replicas.
pub struct ReplicaManager {
    /// This node.
    pub me: NodeId,
    /// Where groups are opened.
    pub host: Arc<Host>,
    /// The node's history.
    pub history: Arc<Store>,
    /// How long receipts are kept.
    pub keep: Keep,
    /// The catalog.
    pub catalog: Arc<Catalog>,
    /// Where actions go.
    pub actions: Arc<ActionContext>,
    /// What is under way on the node.
    pub in_flight: Arc<InFlight>,
    /// The root of the supervision tree.
    pub supervisor: Supervisor,
    /// The replicas.
    pub shards: Arc<Shards>,
    /// Who owns what.
    pub topology: Arc<Topology>,
    /// Whether this node may own anything now.
    pub may_own: watch::Receiver<bool>,
    /// The node stops.
    pub stop: CancellationToken,
    /// What runs a replica, until it is let go.
    pub running: Mutex<HashMap<u16, CancellationToken>>,
    /// The connections to the other nodes.
    pub transport: Arc<PeerTransport>,
    /// Replicas whose letting go has begun and not ended.
    pub leaving: Mutex<HashSet<u16>>,
    /// Replicas that closed themselves, and when they were opened again last.
    pub reopened: Mutex<HashMap<u16, Instant>>,
    /// A replica has closed itself.
    pub closed: Arc<Notify>,
    /// The failures that the node's status reports.
    pub failures: ReplicaFailures,
}

/// Why a replica does not match the layout.
#[derive(Debug, thiserror::Error)]
enum Mismatch {
    /// Its group has not confirmed that it may be removed, which is normal during a change.
    #[error("{0}")]
    StillNeeded(String),
    #[error(transparent)]
    Failed(#[from] NodeError),
}

/// Whether a replica belongs on a node: the layout names it, or it is being moved away and has not been yet.
fn is_wanted(cluster: &ClusterState, layout: &Layout, shard: u16, me: NodeId) -> bool {
    layout.voters(ShardId(shard)).contains(&me)
        || cluster.changing().is_some_and(|change| {
            let number = u32::from(shard);
            // one that the layout before did not name either is a stranger to this change
            let before = change.before.as_ref();
            let before = before.and_then(|l| l.shards.get(usize::from(shard)));
            change.shards.contains(&number)
                && !change.moved.contains(&number)
                && before.is_none_or(|shard| shard.voters.contains(&me))
        })
}

impl ReplicaManager {
    /// Opens every replica that the layout names for this node, side by side: a restart reads checkpoints and replays
    /// the log on all cores.
    ///
    /// # Errors
    /// One cannot be opened.
    pub async fn open_all(self: &Arc<Self>) -> Result<(), NodeError> {
        let cluster = self.topology.cluster();
        let layout = cluster.layout().map_err(NodeError::Other)?;
        // what was being let go of when the process ended is ended first, whatever the layout says now
        for id in self.host.half_forgotten() {
            let Some(ShardId(number)) = id.shard() else {
                continue;
            };
            if let Err(error) = self.forget(id, number).await {
                tracing::warn!(shard = number, %error, "could not remove a replica; retrying");
                self.leaving.lock().insert(number);
            }
        }
        for shard in self.history.half_forgotten()? {
            self.history.forget_shard(shard)?;
        }
        let stored = self.host.stored_groups();
        let mut opening = JoinSet::new();
        for number in 0..layout.shards() {
            let named = layout.voters(ShardId(number)).contains(&self.me);
            // what is there may count in its group, whatever the layout says: it is let go when the group says so
            let there = stored.contains(&GroupId::of_shard(ShardId(number)));
            if (named || there) && !self.leaving.lock().contains(&number) {
                let (replicas, layout) = (self.clone(), layout.clone());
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
    pub async fn follow(self: Arc<Self>) {
        let mut cluster = self.catalog.cluster();
        let mut reported: HashMap<u16, String> = HashMap::new();
        loop {
            let now = cluster.borrow_and_update().clone();
            match now.layout() {
                Ok(layout) => {
                    let named = |n: &u16| layout.voters(ShardId(*n)).contains(&self.me);
                    // what is to be opened is waited for by others; letting go asks them, and may take long
                    let (first, then): (Vec<u16>, Vec<u16>) = (0..layout.shards()).partition(named);
                    for number in first.into_iter().chain(then) {
                        if !named(&number) && cluster.has_changed().unwrap_or(true) {
                            break;
                        }
                        let adjusted = self.adjust(&now, &layout, number).await;
                        self.record(number, adjusted.as_ref().err());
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
                    // a file system that refuses, say, does not report when it works again
                    let _ = tokio::time::timeout(AGAIN, cluster.changed()).await;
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

    /// Updates a replica's entry in the node's status.
    fn record(&self, number: u16, mismatch: Option<&Mismatch>) {
        let mut failures = self.failures.lock();
        match mismatch {
            Some(Mismatch::Failed(error)) => failures.insert(number, error.to_string()),
            Some(Mismatch::StillNeeded(_)) | None => failures.remove(&number),
        };
    }

    async fn adjust(
        self: &Arc<Self>,
        cluster: &ClusterState,
        layout: &Layout,
        number: u16,
    ) -> Result<(), Mismatch> {
        let named = layout.voters(ShardId(number)).contains(&self.me);
        let wanted = is_wanted(cluster, layout, number, self.me);
        let id = GroupId::of_shard(ShardId(number));
        if self.leaving.lock().contains(&number) {
            self.end_leaving(id, number, wanted).await?;
        }
        let there = match self.shards.local(number) {
            None if named => {
                let shard = self.open(number, layout).await?;
                self.run(shard);
                self.topology.own_changed();
                return Ok(());
            }
            Some(shard) if wanted => return Ok(self.open_again(shard, layout).await?),
            Some(_) => true,
            None => self.host.stored_groups().contains(&id),
        };
        if !there || wanted {
            return Ok(());
        }
        self.belongs_no_more(number)
            .await
            .map_err(Mismatch::StillNeeded)?;
        tracing::info!(
            shard = number,
            "this node is no longer a member; removing its replica"
        );
        self.leaving.lock().insert(number);
        // the API does not find it any more, then it ends, then what it kept goes
        let shard = self.shards.take(number);
        self.topology.own_changed();
        if let Some(running) = self.running.lock().remove(&number) {
            running.cancel();
        }
        drop(shard);
        Ok(self.end_leaving(id, number, false).await?)
    }

    /// Opens a replica again that has closed itself; any other is left alone. A race in openraft can end a group's task while
    /// nothing is wrong with what it keeps, and a machine that could not apply may be able to after a new start.
    async fn open_again(&self, shard: Arc<Shard>, layout: &Layout) -> Result<(), NodeError> {
        let number = shard.number;
        let role = shard.group.role().borrow().clone();
        let Role::Closed { reason } = role else {
            return Ok(());
        };
        if self.stop.is_cancelled() || self.host.failed().borrow().is_some() {
            return Ok(()); // the node ends, and says why
        }
        let last = self.reopened.lock().get(&number).copied();
        if last.is_some_and(|last| last.elapsed() < REOPEN_AFTER) {
            return Err(NodeError::Other(format!(
                "it closed itself again: {reason}"
            )));
        }
        tracing::warn!(
            shard = number,
            reason,
            "a replica closed itself; reopening it"
        );
        self.reopened.lock().insert(number, Instant::now());
        if let Some(running) = self.running.lock().remove(&number) {
            running.cancel();
        }
        let closed = self.host.close_group(GroupId::of_shard(ShardId(number)));
        closed.await.map_err(|e| NodeError::other(&e))?;
        if !self.stop.is_cancelled() {
            // it takes the place of the closed one, which stays there until then: what fails comes here again
            self.run(self.open(number, layout).await?);
            self.topology.own_changed();
        }
        Ok(())
    }

    /// Ends what letting go has begun; of a replica that is wanted again and still whole, only its closing.
    async fn end_leaving(&self, id: GroupId, number: u16, wanted: bool) -> Result<(), NodeError> {
        if wanted && !self.host.half_forgotten().contains(&id) {
            let closed = self.host.close_group(id).await;
            closed.map_err(|e| NodeError::other(&e))?;
        } else {
            self.forget(id, number).await?;
        }
        self.leaving.lock().remove(&number);
        Ok(())
    }

    /// Asks the shard's owner whether this node has left the group. The catalog records only the intent: a late step may
    /// still have made this node a voter, and a voter that deletes its log and vote can lose acknowledged data.
    async fn belongs_no_more(&self, number: u16) -> Result<(), String> {
        let owner = match self.topology.owner(number) {
            Owner::There(owner) => owner,
            Owner::Here(_) => {
                return Err("this node owns it, but is not in its layout".into());
            }
            Owner::Unknown => {
                return Err(
                    "it has no known owner to confirm that the replica is not needed".into(),
                );
            }
        };
        let channel = self.transport.channel(owner).map_err(|e| e.to_string())?;
        let request = wire::MembersRequest {
            shard: number.into(),
        };
        let mut client = NodesClient::new(channel);
        let asked = tokio::time::timeout(ASK_WITHIN, client.members(request)).await;
        let members = asked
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
            return Err(
                "this node is still a member of its group, but is not in its layout".into(),
            );
        }
        Ok(())
    }

    async fn forget(&self, id: GroupId, number: u16) -> Result<(), NodeError> {
        let other = |e: &dyn std::error::Error| NodeError::other(e);
        // the mark first: should the node end in between, what is half there is not opened, and the next start goes on
        self.host.mark_forgotten(id).await.map_err(|e| other(&e))?;
        let history = self.history.clone();
        let forgotten = tokio::task::spawn_blocking(move || history.forget_shard(number));
        let forgotten = forgotten.await.map_err(|e| other(&e))?;
        forgotten.map_err(NodeError::History)?;
        let forgotten = self.host.forget_group(id).await;
        forgotten.map_err(|e| other(&e))
    }

    /// Opens this node's replica of one shard: its checkpoint is read and its log replayed.
    async fn open(&self, number: u16, layout: &Layout) -> Result<Arc<Shard>, NodeError> {
        let machine = Arc::new(ShardMachine::new(
            number,
            self.history.clone(),
            self.keep,
            ShardEnv::real(),
        ));
        let id = GroupId::of_shard(ShardId(number));
        let voters = layout.voters(ShardId(number)).to_vec();
        // only the first layout begins groups: in every later one they exist, and this node is added to them
        let group = if layout.version() == 1 {
            self.host.open_group(id, machine.clone(), voters).await
        } else {
            let rank = voters.iter().position(|voter| *voter == self.me);
            let rank = rank.unwrap_or(voters.len());
            self.host.join_group(id, machine.clone(), rank).await
        };
        let group = group.map_err(NodeError::Open)?;
        report_rebuild(&group, self.history.mark(number)?.is_some());
        self.history.sound()?;
        Ok(Shard::new(ShardParts {
            machine,
            group,
            customers: Arc::new(ActiveCustomers::new(self.in_flight.clone())),
            catalog: self.catalog.watch(),
            runner: self.actions.clone(),
            supervisor: self.supervisor.clone(),
            awake: sojourn_engine::limits::AWAKE_CUSTOMERS / usize::from(layout.shards()).max(1),
            may_own: self.may_own.clone(),
            level: self.catalog.level().clone(),
            deadline: crate::limits::DEADLINE,
        }))
    }

    fn run(&self, shard: Arc<Shard>) {
        let stop = self.stop.child_token();
        self.running.lock().insert(shard.number, stop.clone());
        self.shards.put(shard.clone());
        let (mut role, topology) = (shard.group.role(), self.topology.clone());
        let (ended, closed) = (stop.clone(), self.closed.clone());
        let number = shard.number;
        tokio::spawn(async move {
            loop {
                if let Role::Owner { term, .. } = &*role.borrow() {
                    tracing::info!(shard = number, term, "this node now owns the shard");
                }
                // it may have closed before this looked
                if matches!(&*role.borrow_and_update(), Role::Closed { .. }) {
                    closed.notify_one();
                }
                tokio::select! {
                    changed = role.changed() => if changed.is_err() { return },
                    () = ended.cancelled() => return,
                }
                topology.own_changed();
            }
        });
        tokio::spawn(shard.run(stop));
    }
}

/// Reports a replica that had to be rebuilt: nothing is lost, but the operator should ask why. `known`: history
/// knows of a checkpoint.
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
        "the state was rebuilt from {from}; nothing is lost, but check the disk"
    );
}
