//! A simulated log. A write that is in progress during a crash is randomly lost or kept.
//!
//! A torn record is lost entirely, as the real log's checksum ensures.

use super::Dice;
use crate::id::GroupId;
use crate::log::{LogStore, MetaKey, Op, StoreError};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;

#[derive(Debug, Clone, Default)]
struct GroupData {
    entries: BTreeMap<u64, Bytes>,
    meta: BTreeMap<MetaKey, Vec<u8>>,
}

#[derive(Debug, Clone, Default)]
struct Disk {
    groups: BTreeMap<GroupId, GroupData>,
}

impl Disk {
    fn apply(&mut self, op: &Op) -> Result<(), StoreError> {
        match op {
            Op::Append { group, first, entries } => {
                let data = self.groups.entry(*group).or_default();
                let gap = data.entries.last_key_value().is_some_and(|(last, _)| last + 1 < *first);
                let compacted =
                    data.entries.first_key_value().is_some_and(|(start, _)| first < start);
                if entries.is_empty() || gap || compacted {
                    let what = format!(
                        "an append of {} entries at {first} of {group} does not fit",
                        entries.len()
                    );
                    return Err(StoreError { what, damaged: true });
                }

                data.entries.split_off(first);
                data.entries.extend((*first..).zip(entries.iter().cloned()));
            }
            Op::Put { group, key, value } => {
                self.groups.entry(*group).or_default().meta.insert(*key, value.clone());
            }
            Op::Delete { group, key } => {
                self.groups.entry(*group).or_default().meta.remove(key);
            }
            Op::Compact { group, before } => {
                let data = self.groups.entry(*group).or_default();
                data.entries = data.entries.split_off(before);
            }
            Op::Clean { group } => {
                let data = self.groups.remove(group).unwrap_or_default();
                let left = data.meta.into_iter().find(|(key, _)| *key == MetaKey::Left);
                if let Some((key, value)) = left {
                    let data = self.groups.entry(*group).or_default();
                    data.meta.insert(key, value);
                }
            }
        }
        Ok(())
    }
}

#[derive(Debug, Default)]
struct SimLogState {
    /// The state visible to readers.
    now: Disk,
    /// The state that survives a crash.
    durable: Disk,
    /// The write in progress, which is in `now` but not yet in `durable`.
    in_progress: Vec<Op>,
    writes: u64,
    fail_after: Option<u64>,
    /// Every durable write, oldest first. Kept only by [`SimLog::damageable`].
    journal: Option<Vec<Vec<Op>>>,
}

impl SimLogState {
    fn make_durable(&mut self, write: Vec<Op>) {
        for op in &write {
            // Cannot fail: it was applied to `now` in the same state.
            drop(self.durable.apply(op));
        }
        if let Some(journal) = &mut self.journal
            && !write.is_empty()
        {
            journal.push(write);
        }
    }
}

/// Whether `op` is a step in deleting a replica.
fn deletes_replica(op: &Op) -> bool {
    matches!(op, Op::Clean { .. } | Op::Put { key: MetaKey::Forgetting, .. })
}

/// A log on a simulated disk. To simulate a restart, drop its host, call [`SimLog::crash`] and open
/// a new host on it.
#[derive(Debug, Default)]
pub struct SimLog {
    state: Mutex<SimLogState>,
}

impl SimLog {
    pub fn new() -> Self {
        SimLog::default()
    }

    /// A log that remembers its writes, so that [`SimLog::lose_writes`] can undo them.
    pub fn damageable() -> Self {
        let state = SimLogState { journal: Some(Vec::new()), ..SimLogState::default() };
        SimLog { state: Mutex::new(state) }
    }

    /// Undoes the latest `count` durable writes of a [damageable](SimLog::damageable) log that is
    /// not in use. It stops at the deletion of a replica, whose checkpoints and history could not
    /// come back.
    pub fn lose_writes(&self, count: u64) {
        let mut state = self.state.lock();
        let Some(mut journal) = state.journal.replace(Vec::new()) else {
            panic!("this log is not damageable");
        };
        for _ in 0..count {
            journal.pop_if(|write| !write.iter().any(deletes_replica));
        }

        state.durable = Disk::default();
        for write in journal {
            state.make_durable(write);
        }
        state.now = state.durable.clone();
    }

    /// Simulates a power failure, which randomly keeps or loses the write in progress.
    pub fn crash(&self, dice: &mut Dice) {
        let mut state = self.state.lock();
        let under_way = std::mem::take(&mut state.in_progress);
        if dice.once_in(2) {
            state.make_durable(under_way);
        }
        state.now = state.durable.clone();
        state.fail_after = None;
    }

    /// Makes a write fail, after `writes` more have succeeded.
    pub fn fail_after(&self, writes: u64) {
        self.state.lock().fail_after = Some(writes);
    }

    /// How many writes succeeded.
    pub fn writes(&self) -> u64 {
        self.state.lock().writes
    }
}

impl LogStore for SimLog {
    fn write(&self, ops: &[Op]) -> Result<(), StoreError> {
        let mut state = self.state.lock();
        match &mut state.fail_after {
            Some(0) => {
                return Err(StoreError {
                    what: "a simulated fsync failed".to_owned(),
                    damaged: false,
                });
            }
            Some(left) => *left -= 1,
            None => {}
        }
        for op in ops {
            state.now.apply(op)?;
        }
        state.in_progress.extend_from_slice(ops);
        state.writes += 1;
        Ok(())
    }

    fn settle(&self) {
        let mut state = self.state.lock();
        let write = std::mem::take(&mut state.in_progress);
        state.make_durable(write);
    }

    fn read(
        &self,
        group: GroupId,
        from: u64,
        to: u64,
        max_bytes: usize,
    ) -> Result<Vec<Bytes>, StoreError> {
        let state = self.state.lock();
        let missing = |index: u64| StoreError {
            what: format!("entry {index} of {group} is not there"),
            damaged: true,
        };
        let data = state.now.groups.get(&group).ok_or_else(|| missing(from))?;
        let mut found = Vec::new();
        let mut bytes = 0;
        for index in from..to {
            let entry = data.entries.get(&index).ok_or_else(|| missing(index))?;
            bytes += entry.len();
            if bytes > max_bytes && !found.is_empty() {
                break;
            }
            found.push(entry.clone());
        }
        Ok(found)
    }

    fn bounds(&self, group: GroupId) -> Option<(u64, u64)> {
        let state = self.state.lock();
        let entries = &state.now.groups.get(&group)?.entries;
        Some((*entries.first_key_value()?.0, *entries.last_key_value()?.0))
    }

    fn meta(&self, group: GroupId, key: MetaKey) -> Option<Vec<u8>> {
        self.state.lock().now.groups.get(&group)?.meta.get(&key).cloned()
    }

    fn groups(&self) -> Vec<GroupId> {
        let state = self.state.lock();
        let stored = state.now.groups.iter().filter(|(_, data)| {
            !data.entries.is_empty() || data.meta.keys().any(|key| *key != MetaKey::Left)
        });
        stored.map(|(group, _)| *group).collect()
    }

    fn purge_expired(&self) -> Result<Vec<GroupId>, StoreError> {
        Ok(Vec::new())
    }

    fn used_bytes(&self) -> u64 {
        let state = self.state.lock();
        state.now.groups.values().flat_map(|g| g.entries.values()).map(|e| e.len() as u64).sum()
    }

    fn place(&self) -> String {
        "a simulated log".to_owned()
    }
}
