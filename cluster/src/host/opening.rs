//! Opens a group: restores its state, replays its log and starts openraft.

use super::{GroupLock, Host};
use crate::bugs::{self, Bug};
use crate::error::OpenError;
use crate::group::{CheckpointRequest, Group, GroupSettings, SharedContact, election};
use crate::id::{GroupId, NodeId};
use crate::log::MetaKey;
use crate::log::group::GroupLog;
use crate::machine::Machine;
use crate::network::Network;
use crate::replica::{CheckpointLimits, Replica, StateMachine};
use crate::snapshot::SendOptions;
use crate::types::{Raft, StorageError};
use openraft::error::{InitializeError, RaftError};
use openraft::{SnapshotPolicy, StorageHelper};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Before a voter initialises a new group itself, it waits this long for each voter ahead of it in
/// the order of preference.
const INITIALISE_DELAY_PER_RANK: Duration = Duration::from_secs(1);

impl Host {
    /// Opens a group, and returns once all entries known to be committed are applied. A new group
    /// is created with `voters`, the preferred owner first.
    ///
    /// The voters may open a new group concurrently or in any order, provided that they all pass
    /// the same list. A group that this node has deleted is not created again: it waits to be
    /// added, as with [`Host::join_group`].
    ///
    /// # Errors
    /// The data is corrupt, the state machine cannot recover, the host has stopped, or the group is
    /// already open, closing or partly deleted.
    pub async fn open_group(
        &self,
        id: GroupId,
        machine: Arc<dyn Machine>,
        voters: Vec<NodeId>,
    ) -> Result<Group, OpenError> {
        let Some(rank) = voters.iter().position(|voter| *voter == self.shared.cfg.node) else {
            return Err(OpenError::Config {
                name: "voters".to_owned(),
                why: format!(
                    "the voters {voters:?} do not include this node, {}",
                    self.shared.cfg.node
                ),
            });
        };
        self.open_replica(id, machine, rank, voters).await
    }

    /// Opens a replica without creating the group. A new replica waits for the owner to call
    /// [`Group::add_learner`]. `rank` is its position among the voters, where 0 is the preferred
    /// owner.
    pub async fn join_group(
        &self,
        id: GroupId,
        machine: Arc<dyn Machine>,
        rank: usize,
    ) -> Result<Group, OpenError> {
        self.open_replica(id, machine, rank, Vec::new()).await
    }

    /// `voters` is a new group's initial membership, or empty when joining. The future is boxed so
    /// that openraft is compiled here, and not again in each calling crate.
    fn open_replica(
        &self,
        id: GroupId,
        machine: Arc<dyn Machine>,
        rank: usize,
        voters: Vec<NodeId>,
    ) -> futures::future::BoxFuture<'_, Result<Group, OpenError>> {
        Box::pin(async move {
            if let Some(failure) = self.shared.failed.borrow().clone() {
                return Err(OpenError::Failed(failure));
            }
            // The guard is released even if this future is cancelled.
            let Some(_opening) = GroupLock::try_acquire(&self.shared, id) else {
                return Err(OpenError::AlreadyOpen { group: id });
            };
            if self.shared.groups.lock().contains_key(&id) {
                return Err(OpenError::AlreadyOpen { group: id });
            }
            let opened = self.try_open_group(id, machine, rank, voters).await;
            self.shared.ever_opened.lock().insert(id);
            let group = opened?;
            self.shared.groups.lock().insert(id, group.clone());
            group.replica().finish_replay();
            Ok(group)
        })
    }

    async fn try_open_group(
        &self,
        id: GroupId,
        machine: Arc<dyn Machine>,
        rank: usize,
        voters: Vec<NodeId>,
    ) -> Result<Group, OpenError> {
        let shared = &self.shared;
        let cfg = &shared.cfg;
        if shared.env.log.meta(id, MetaKey::Forgetting).is_some() {
            return Err(OpenError::HalfForgotten { group: id });
        }

        let machine_error = |why: String| OpenError::Machine { group: id, why };
        let asked = Arc::new(AtomicBool::new(false));
        let executor = shared.env.executor.clone();
        let replica = Arc::new(self.new_replica(id, machine, asked.clone()));

        let writer = shared.writer.clone();
        let cache_bytes = cfg.log_cache_bytes;
        let loaded = {
            let replica = replica.clone();
            executor.blocking(move || {
                let log = GroupLog::open(id, writer, cache_bytes)?;
                let opened = replica.load(&log)?;
                Ok::<_, OpenError>((log, opened))
            })
        };
        let (log, opened) = loaded.await.map_err(machine_error)??;
        log.watch_replica(replica.applied().subscribe(), replica.watch_closing());

        let new = log.is_new();
        let sm = StateMachine { replica: replica.clone() };
        let replay_error = |why: String| match replica.broken_reason() {
            Some(why) => machine_error(why),
            None => shared.damage_error(id, &why),
        };

        let mut peers = replay(log.clone(), sm.clone())
            .await
            .map_err(|error| replay_error(error.to_string()))?;
        peers.extend(shared.known_nodes.lock().iter());
        peers.remove(&cfg.node);
        if bugs::has(Bug::TrustedLog) {
            peers.clear();
        }
        if !peers.is_empty() {
            log.end_leadership_of(cfg.node);
        }

        let config = raft_config(id).map_err(machine_error)?;
        let contact = SharedContact::default();
        let network = Network {
            contact: contact.clone(),
            group: id,
            transport: shared.transport.clone(),
            pace: SendOptions {
                bytes_per_second: cfg.snapshot_bytes_per_second,
                executor: executor.clone(),
            },
        };
        let raft = Raft::new(cfg.node, Arc::new(config), network, log.clone(), sm)
            .await
            .map_err(|error| replay_error(error.to_string()))?;

        let mut founders = (new && !voters.is_empty()).then(|| BTreeSet::from_iter(voters));
        if let Some(founders) = founders.take_if(|_| rank == 0 && peers.is_empty()) {
            initialise_group(&raft, founders).await.map_err(machine_error)?;
        }

        let settings = GroupSettings {
            assessment: shared.assessment.clone(),
            node: cfg.node,
            max_entry_bytes: cfg.max_entry_bytes,
            keep_log_bytes_alone: cfg.keep_log_bytes_alone,
            rank,
            is_new: new,
            is_log_truncated: cfg.is_log_truncated,
            peers,
        };
        let group = Group::start(
            id,
            raft.clone(),
            replica,
            log,
            shared.requests.clone(),
            asked,
            shared.failed.subscribe(),
            settings,
            opened,
            shared.transport.clone(),
            contact,
        );

        if let Some(founders) = founders {
            // An empty log may be a damaged one, so the peers must first confirm that the group is
            // new.
            let confirmed = group.wait_until_log_confirmed();
            tokio::spawn(async move {
                confirmed.await;
                initialise_group_after_delay(id, raft, founders, rank).await;
            });
        }
        Ok(group)
    }

    /// Creates an empty replica, which sets `asked` when it requests a checkpoint from the host.
    fn new_replica(
        &self,
        id: GroupId,
        machine: Arc<dyn Machine>,
        asked: Arc<AtomicBool>,
    ) -> Replica {
        let shared = &self.shared;
        let requests = shared.requests.clone();
        let ask = Box::new(move || {
            if !asked.swap(true, Ordering::AcqRel) {
                // Sending fails only if the host has been dropped, in which case no checkpoint
                // is needed.
                drop(requests.send(CheckpointRequest::Due(id)));
            }
        });

        let writer = shared.writer.clone();
        let give_up = Box::new(move |what: &str| writer.fail(what));

        let bounds = CheckpointLimits {
            log_bytes: shared.cfg.checkpoint_log_bytes,
            waiting_bytes: shared.cfg.checkpoint_waiting_bytes,
        };
        let store = shared.env.checkpoints.clone();
        Replica::new(id, machine, store, shared.env.executor.clone(), bounds, ask, give_up)
    }
}

/// Applies the entries that are known to be committed, and returns the group's members. openraft
/// would do the same when it starts, but by then a former leader would already be leading again.
async fn replay(
    mut log: GroupLog,
    mut machine: StateMachine,
) -> Result<BTreeSet<NodeId>, StorageError> {
    let state = StorageHelper::new(&mut log, &mut machine).get_initial_state().await?;
    let members = state.membership_state.effective().membership();
    Ok(members.nodes().map(|(node, _)| *node).collect())
}

/// Initialises a new group, unless another voter already has.
async fn initialise_group(raft: &Raft, members: BTreeSet<NodeId>) -> Result<(), String> {
    match raft.initialize(members).await {
        Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
        Err(e) => Err(e.to_string()),
    }
}

/// Initialises the group only if no preferred voter does so in time. Initialising starts an
/// election, so if all voters did it at once, they would unseat each other.
async fn initialise_group_after_delay(
    group: GroupId,
    raft: Raft,
    members: BTreeSet<NodeId>,
    rank: usize,
) {
    let mut metrics = raft.metrics();
    let begun = metrics.wait_for(|now| now.last_log_index.is_some());
    if tokio::time::timeout(INITIALISE_DELAY_PER_RANK * rank as u32, begun).await.is_ok() {
        // Another voter initialised the group, or it has closed.
        return;
    }
    if let Err(why) = initialise_group(&raft, members).await {
        tracing::warn!(%group, %why, "did not create a new group on this node");
    }
}

fn raft_config(group: GroupId) -> Result<openraft::Config, String> {
    let config = openraft::Config {
        cluster_name: group.to_string(),
        heartbeat_interval: election::HEARTBEAT_MS,
        // With its election timer off, openraft uses `election_timeout_max` only as the length of
        // the leader's lease.
        election_timeout_min: election::LEASE_MS - 1,
        election_timeout_max: election::LEASE_MS,
        install_snapshot_timeout: 60_000,
        snapshot_policy: SnapshotPolicy::Never,
        // The host triggers purges by size, so disable purging by entry count.
        max_in_snapshot_log_to_keep: u64::MAX,
        replication_lag_threshold: 1_000_000,
        enable_elect: false,
        ..openraft::Config::default()
    };
    config.validate().map_err(|e| e.to_string())
}
