//! Applies erasures to shards that are being restored, before they are stored. All functions here
//! block.

use crate::decision_id::DecisionId;
use crate::record_id::RecordId;
use crate::shard::queries::read;
use crate::shard::replica::customer::CustomerState;
use crate::shard::replica::machine::ShardMachine;
use crate::shard::replica::mentions::ErasedRecords;
use crate::shard::replica::restoring::Restore;
use crate::shard::replica::state::Verdict;
use crate::shard::replica::tombstone;
use bytes::Bytes;
use sojourn_cluster::Position;
use sojourn_journey::data::signal::Identifier;
use sojourn_proto::stored::{self, link_step::Step};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

/// The time up to which an erasure applies. Later link conflicts are kept, as are later customers
/// of an erased workspace.
pub fn erased_until(erasure: &stored::Erasure) -> i64 {
    match erasure.erased_at {
        0 => i64::MAX,
        at => at,
    }
}

/// The records that history must not mention.
pub fn collect_erased_records<'a>(
    erasures: impl IntoIterator<Item = &'a stored::Erasure>,
) -> ErasedRecords {
    let mut mentions = ErasedRecords::default();
    for erasure in erasures {
        mentions.add(&erasure.records, erased_until(erasure));
    }
    mentions
}

/// Repeats `erasures` on the restored shards, which must be in shard order. Returns the IDs of the
/// records that it erased.
///
/// The decisions get the index after each shard's position, where the restored shard's first
/// checkpoint is written.
///
/// # Errors
/// A record cannot be read.
pub fn reapply_erasures(
    shards: &[(Arc<ShardMachine>, Position)],
    erasures: &[stored::Erasure],
) -> Result<BTreeSet<RecordId>, String> {
    if erasures.is_empty() {
        return Ok(BTreeSet::new());
    }

    let mut restore = Restore { shards, steps: 0 };
    let mut workspaces = HashMap::new();
    // The records that still need erasing, each with its latest erasure.
    let mut due: BTreeMap<RecordId, &stored::Erasure> = BTreeMap::new();
    let mut by_record: HashMap<RecordId, Vec<&stored::Erasure>> = HashMap::new();
    for erasure in erasures {
        if erasure.pseudonym.is_empty() {
            workspaces.insert(erasure.workspace.as_str(), erasure);
        }
        for id in erasure.records.iter().filter_map(|id| RecordId::parse(id)) {
            by_record.entry(id).or_default().push(erasure);
            let erased_at = restore.read_record(id)?.0.and_then(|record| record.erased_at);
            if erased_at.is_none_or(|at| at.0 < erasure.at) {
                let known = due.entry(id).or_insert(erasure);
                if known.at < erasure.at {
                    *known = erasure;
                }
            }
        }
    }

    let mentions = collect_erased_records(erasures);
    let mut pointers: HashMap<RecordId, Vec<RecordId>> = HashMap::new();
    let mut conflicting = Vec::new();
    for (machine, _) in shards {
        let hashes = machine.state.lock().buckets.hashes();
        for hash in hashes {
            let (bucket, _) = read::bucket(&**machine, hash).map_err(|e| e.to_string())?;
            for record in bucket.iter() {
                let workspace = record.workspace.as_str();
                // An earlier restore may have reopened an erased workspace. Keep the customers who
                // have been active since the erasure.
                let whole = workspaces.get(workspace);
                if let Some(whole) = whole.filter(|e| record.last_at.0 <= erased_until(e)) {
                    due.insert(record.id(), *whole);
                } else if let Some(to) = record.pointer() {
                    let to = RecordId::from_key(workspace, to);
                    pointers.entry(to).or_default().push(record.id());
                }

                let conflicts = record.customer.links.conflicts.iter();
                for conflict in
                    conflicts.filter(|conflict| mentions.is_party_to_conflict(workspace, conflict))
                {
                    for other in [&conflict.owner, &conflict.identifier] {
                        conflicting.push((record.id(), RecordId::from_key(workspace, other)));
                    }
                }
            }
        }
    }

    // Also erase the records that point to an erased one. Even if they were unlinked before the
    // erasure, they are still part of that customer in this backup.
    let mut erased = BTreeSet::new();
    while let Some((id, erasure)) = due.pop_first() {
        restore.erase(id, erasure)?;
        erased.insert(id);
        for pointer in pointers.remove(&id).unwrap_or_default() {
            if !erased.contains(&pointer) {
                due.entry(pointer).or_insert(erasure);
            }
        }
    }

    conflicting.retain(|(id, _)| !erased.contains(id));
    for (id, other) in conflicting {
        for erasure in by_record.get(&other).into_iter().flatten() {
            restore.forget_conflicts(id, erasure)?;
        }
    }
    Ok(erased)
}

impl Restore<'_> {
    fn erase(&mut self, id: RecordId, erasure: &stored::Erasure) -> Result<(), String> {
        let workspace = erasure.workspace.as_str();
        let (record, packed) = self.read_record(id)?;
        if let Some(evicted) = record.as_ref().filter(|_| packed.is_some()) {
            // Applying the erasure does this only for a record in memory.
            let mut state = self.shard(id).0.state.lock();
            let now = state.last_at;
            state.results.remove_record(evicted, now);
        }

        let request = stored::EraseRecord {
            record: id.to_string(),
            at: erasure.at,
            late_before: erasure.inactive_before(),
            ..Default::default()
        };
        let is_vacant = record.as_ref().is_some_and(CustomerState::is_tombstone);
        let step = tombstone::erase_step_for(record.as_ref(), is_vacant, &request);
        let previous = record.and_then(|record| record.last);
        self.apply_link_step((workspace, id.anonymous_key()), previous, Step::Erase(step), None)
    }

    fn forget_conflicts(&mut self, id: RecordId, erasure: &stored::Erasure) -> Result<(), String> {
        let step = stored::ForgetConflicts {
            records: erasure.records.clone(),
            until: erased_until(erasure),
            memberships_until: 0,
        };
        let (Some(record), packed) = self.read_record(id)? else {
            return Ok(());
        };
        let mentions = ErasedRecords::from(&step);
        let mut conflicts = record.customer.links.conflicts.iter();
        if !conflicts.any(|conflict| mentions.is_party_to_conflict(&record.workspace, conflict)) {
            return Ok(());
        }
        let who = (record.workspace.as_str(), record.customer.key.clone());
        self.apply_link_step(who, record.last, Step::ForgetConflicts(step), packed)
    }

    fn apply_link_step(
        &mut self,
        (workspace, key): (&str, Identifier),
        previous: Option<DecisionId>,
        step: Step,
        returned: Option<Bytes>,
    ) -> Result<(), String> {
        let id = RecordId::from_key(workspace, &key);
        let cause = stored::cause::Cause::Link(stored::LinkStep {
            command_id: String::new(),
            step: Some(step),
        });
        let who = (workspace, key);
        match self.apply_as_decision(who, previous, cause, Default::default(), returned)? {
            Verdict::Applied { .. } => Ok(()),
            Verdict::Ignored => Err(format!("record {id} could not be erased")),
        }
    }
}
