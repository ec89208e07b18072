//! Selects the newest replica of each group, and moves its history into the new cluster's store.
//!
//! "Newest" follows Raft's rule for elections: the last entry's term counts first, then its index.
//! A longer log from an earlier term may end in entries that were never committed.

use super::gaps::ReplicaHolder;
use super::survivor::{ReplayedState, SurvivingNodeData};
use crate::backups::BackupError::{self, Damaged};
use sojourn_cluster::{Machine, NodeId, Position};
use sojourn_engine::backup::import::empty_shard;
use sojourn_engine::catalog::CatalogMachine;
use sojourn_engine::history::Store;
use sojourn_engine::shard::replica::machine::ShardMachine;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The replica from which a group is restored.
pub(super) struct ChosenReplica<M> {
    pub machine: Arc<M>,
    pub position: Position,
    /// The node that had it.
    pub node: NodeId,
    /// The survivors that have a replica which is no newer than this one.
    pub holders: Vec<ReplicaHolder>,
}

/// A replica that could be replayed.
struct ReplayedReplica<M> {
    /// The number of its survivor.
    survivor: usize,
    machine: Arc<M>,
    position: Position,
}

/// Chooses replicas one group at a time, and remembers what it had to skip.
pub(super) struct ReplicaSelector<'a> {
    survivors: &'a [SurvivingNodeData],
    /// The new cluster's history.
    history: Arc<Store>,
    /// For each survivor, the latest time in any of its shards; `None` if it has none.
    heard_at: Vec<Option<i64>>,
    /// Why each directory that is not among the survivors could not be opened.
    unreadable: Vec<String>,
    /// Why each skipped replica could not be used.
    skipped: Vec<String>,
}

impl<'a> ReplicaSelector<'a> {
    pub(super) fn new(
        survivors: &'a [SurvivingNodeData],
        history: Arc<Store>,
        unreadable: Vec<String>,
    ) -> ReplicaSelector<'a> {
        ReplicaSelector {
            survivors,
            history,
            heard_at: vec![None; survivors.len()],
            unreadable,
            skipped: Vec::new(),
        }
    }

    /// The newest catalog, whose audit trail is then in the new cluster's history.
    pub(super) fn select_catalog(&mut self) -> Result<ChosenReplica<CatalogMachine>, BackupError> {
        const GROUP: &str = "the catalog";
        let history = self.history.clone();
        let copy_audit_trail =
            |_: &SurvivingNodeData, candidate: &ReplayedReplica<CatalogMachine>| {
                let target = CatalogMachine::new(history.clone());
                if let Some(mut rows) = candidate.machine.history_after(None, candidate.position)? {
                    while let Some(piece) = rows.next_piece()? {
                        target.take_history(&piece)?;
                    }
                }
                Ok(candidate.machine.clone())
            };

        let mut damage = Vec::new();
        let candidates =
            self.replay_candidates(GROUP, SurvivingNodeData::replay_catalog, &mut damage);
        let chosen =
            self.transfer_newest_usable_replica(GROUP, &candidates, copy_audit_trail, &mut damage)?;
        self.fail_if_only_damaged_replicas(GROUP, chosen, damage)?.ok_or_else(|| {
            let nodes = sojourn_node_runtime::health::format_numbered_list(
                "node",
                &Vec::from_iter(self.nodes()),
            );
            Damaged(format!("{nodes} never received the cluster's catalog"))
        })
    }

    /// The newest replica of a shard, running on the new cluster's history; `None` if no survivor
    /// has one.
    pub(super) fn select_shard(
        &mut self,
        shard: u16,
    ) -> Result<Option<ChosenReplica<ShardMachine>>, BackupError> {
        let group = format!("shard {shard}");
        let history = self.history.clone();
        let transfer = |survivor: &SurvivingNodeData, candidate: &ReplayedReplica<ShardMachine>| {
            // An attempt with another replica may have left part of its history.
            if history.highest_possible_index(shard).map_err(|e| e.to_string())? > 0 {
                history.forget_shard(shard).map_err(|e| e.to_string())?;
            }
            copy_history(&candidate.machine, &history)?;
            match survivor.replay_shard(shard, &history)? {
                Some((machine, _)) if machine.hash() == candidate.machine.hash() => Ok(machine),
                _ => Err("its state differs once its history has been copied".to_owned()),
            }
        };

        let mut damage = Vec::new();
        let replay_shard =
            |survivor: &SurvivingNodeData| survivor.replay_shard(shard, &survivor.history);
        let candidates = self.replay_candidates(&group, replay_shard, &mut damage);
        for candidate in &candidates {
            let last_at = candidate.machine.state.lock().last_at.0;
            let heard_at = &mut self.heard_at[candidate.survivor];
            *heard_at = Some(last_at).max(*heard_at);
        }

        let chosen =
            self.transfer_newest_usable_replica(&group, &candidates, transfer, &mut damage)?;
        let chosen = self.fail_if_only_damaged_replicas(&group, chosen, damage)?;
        if chosen.is_none() {
            history.forget_shard(shard).map_err(BackupError::store)?;
        }
        Ok(chosen)
    }

    /// Replays every survivor's replica of a group, and returns the usable ones, newest first.
    fn replay_candidates<M>(
        &self,
        group: &str,
        replay: impl Fn(&SurvivingNodeData) -> Result<Option<ReplayedState<M>>, String>,
        damage: &mut Vec<String>,
    ) -> Vec<ReplayedReplica<M>> {
        let mut candidates = Vec::new();
        for (number, survivor) in self.survivors.iter().enumerate() {
            match replay(survivor) {
                Ok(Some((machine, position))) => {
                    candidates.push(ReplayedReplica { survivor: number, machine, position })
                }
                Ok(None) => {}
                Err(why) => damage.push(unusable_replica_message(group, survivor, &why)),
            }
        }
        candidates.sort_by_key(|candidate| std::cmp::Reverse(candidate.position));
        candidates
    }

    /// Returns the first candidate whose history `transfer` can move to the new cluster.
    fn transfer_newest_usable_replica<M>(
        &self,
        group: &str,
        candidates: &[ReplayedReplica<M>],
        transfer: impl Fn(&SurvivingNodeData, &ReplayedReplica<M>) -> Result<Arc<M>, String>,
        damage: &mut Vec<String>,
    ) -> Result<Option<ChosenReplica<M>>, BackupError> {
        for candidate in candidates {
            let survivor = &self.survivors[candidate.survivor];
            let transferred = if Arc::ptr_eq(&survivor.history, &self.history) {
                Ok(candidate.machine.clone())
            } else {
                transfer(survivor, candidate)
            };

            match transferred {
                Ok(machine) => {
                    let position = candidate.position;
                    let covered = candidates.iter().filter(|other| other.position <= position);
                    return Ok(Some(ChosenReplica {
                        machine,
                        position,
                        node: survivor.node,
                        holders: covered.map(|other| self.replica_holder(other)).collect(),
                    }));
                }
                Err(why) => {
                    // A failure of the new store says nothing about the replica.
                    self.history.ensure_not_corrupt().map_err(BackupError::store)?;
                    damage.push(unusable_replica_message(group, survivor, &why));
                }
            }
        }
        Ok(None)
    }

    /// Accepts damage if the group has a usable replica anyway. Otherwise the damaged data may be
    /// its only copy, and only the operator may decide to do without it.
    fn fail_if_only_damaged_replicas<M>(
        &mut self,
        group: &str,
        chosen: Option<ChosenReplica<M>>,
        mut damage: Vec<String>,
    ) -> Result<Option<ChosenReplica<M>>, BackupError> {
        if chosen.is_some() {
            self.skipped.append(&mut damage);
            return Ok(chosen);
        }

        damage.extend_from_slice(&self.unreadable);
        if damage.is_empty() {
            return Ok(None);
        }
        Err(Damaged(format!(
            "nothing was restored, because {group} has no usable replica:\n  {}\nadd another \
             node's data directory, use a backup, or leave out the damaged directory to restore \
             without its data",
            damage.join("\n  ")
        )))
    }

    fn replica_holder<M>(&self, candidate: &ReplayedReplica<M>) -> ReplicaHolder {
        let survivor = &self.survivors[candidate.survivor];
        ReplicaHolder { node: survivor.node, was_truncated: survivor.was_truncated }
    }

    /// The time of the survivor that is furthest behind, once all shards have been selected.
    pub(super) fn last_change_time_of_stalest_survivor(&self) -> Option<i64> {
        self.heard_at.iter().flatten().copied().min()
    }

    pub(super) fn nodes(&self) -> BTreeSet<NodeId> {
        BTreeSet::from_iter(self.survivors.iter().map(|survivor| survivor.node))
    }

    /// One line for each directory or replica that was skipped, and for each truncated log.
    pub(super) fn into_warnings(self) -> Vec<String> {
        let skipped = self
            .unreadable
            .into_iter()
            .chain(self.skipped)
            .map(|why| format!("skipped damaged data: {why}"));

        let truncated = self.survivors.iter().filter(|one| one.was_truncated).map(|one| {
            format!(
                "the log in {} has lost its end, so it may lack \
                 entries that node {} acknowledged",
                one.dir.display(),
                one.node
            )
        });
        skipped.chain(truncated).collect()
    }
}

fn unusable_replica_message(group: &str, survivor: &SurvivingNodeData, why: &str) -> String {
    let dir = survivor.dir.display();
    format!("{group} in {dir} cannot be used: {why}")
}

/// Copies the history that a replica has stored, as a snapshot would. The rest is in its log.
fn copy_history(replica: &ShardMachine, to: &Arc<Store>) -> Result<(), String> {
    let Some(stored_up_to) = replica.history_upto() else {
        return Ok(());
    };

    let target = empty_shard(replica.shard, to.clone());
    if let Some(mut pieces) = replica.history_after(None, stored_up_to)? {
        while let Some(piece) = pieces.next_piece()? {
            target.take_history(&piece)?;
        }
    }
    target.history_taken(stored_up_to)
}
