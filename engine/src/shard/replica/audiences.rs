//! A shard's replicated state for audiences: the member counts, and the progress of the *sweep*,
//! which re-evaluates every record after the definitions change. Also holds the owner's queue of
//! records whose memberships are due to change with time.

use crate::hashing::HashMap;
use prost::Message;
use sojourn_journey::customers::audience::Memberships;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{AudienceSweep, ShardAudiences};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::Notify;

/// Counts and sweeps by workspace.
#[derive(Clone, Debug, Default)]
pub struct AudienceState(pub BTreeMap<String, ShardAudiences>);

impl AudienceState {
    /// Counts a change of a record's memberships.
    pub(crate) fn count_membership_change(
        &mut self,
        workspace: &str,
        before: &Memberships,
        after: &Memberships,
        at: Time,
    ) {
        let dropped = after.record().dropped.saturating_sub(before.record().dropped);
        if dropped == 0 && before.recorded_audiences().eq(after.recorded_audiences()) {
            return;
        }
        let counts = self.0.entry(workspace.to_owned()).or_default();
        for key in after.recorded_audiences() {
            *counts.members.entry(key.0).or_default() += 1;
        }
        if dropped > 0 {
            counts.dropped += u64::from(dropped);
            counts.dropped_at = at.0;
        }
        self.remove(workspace, before.recorded_audiences().map(|key| key.0));
    }

    /// Takes one member out of each of these audiences.
    pub(crate) fn remove(&mut self, workspace: &str, keys: impl Iterator<Item = u32>) {
        let Some(counts) = self.0.get_mut(workspace) else {
            return;
        };
        for key in keys {
            match counts.members.get_mut(&key) {
                Some(count) if *count > 1 => *count -= 1,
                _ => {
                    counts.members.remove(&key);
                }
            }
        }
    }

    /// Records the progress of sweeps.
    pub(crate) fn record_sweeps(&mut self, sweeps: BTreeMap<String, AudienceSweep>) {
        for (workspace, sweep) in sweeps {
            let state = self.0.entry(workspace).or_default();
            if sweep.next.is_none() {
                state.computed = state.computed.max(sweep.position);
            }
            state.sweep = Some(sweep);
        }
    }

    /// The latest sweep of a workspace. A workspace that never had audiences counts as swept.
    pub fn latest_sweep(&self, workspace: &str) -> AudienceSweep {
        let state = self.0.get(workspace);
        state.and_then(|state| state.sweep).unwrap_or_default()
    }

    /// Whether the sweep for these audience definitions has finished. Every record is then up to
    /// date, even if it does not store their fingerprint.
    pub fn is_swept(&self, workspace: &str, definitions: u64) -> bool {
        let sweep = self.latest_sweep(workspace);
        sweep.definitions == definitions && sweep.next.is_none()
    }

    /// Feeds the state to the shard's state hash. A shard without audiences contributes no bytes.
    pub(crate) fn hash_into(&self, mut update: impl FnMut(&[u8])) {
        for (workspace, state) in &self.0 {
            update(workspace.as_bytes());
            update(&state.encode_to_vec());
        }
    }
}

/// A queue of the buckets whose audience memberships must be re-evaluated soon. To save memory it
/// holds only times up to `horizon`; the owner scans the shard for more whenever it advances the
/// horizon.
#[derive(Default)]
pub struct DueRecords {
    /// Times after this are ignored; `None` unless this node owns the shard.
    horizon: Option<Time>,
    queue: BTreeSet<(Time, u64)>,
    times: HashMap<u64, Time>,
    /// Notified when a bucket becomes due before every other queued bucket.
    pub earlier: Arc<Notify>,
}

impl DueRecords {
    /// Queues times up to `horizon` from now on. `None` empties the queue.
    pub fn set_horizon(&mut self, horizon: Option<Time>) {
        self.horizon = horizon;
        if horizon.is_none() {
            (self.queue, self.times) = Default::default();
        }
    }

    /// Whether the queue is in use, which it is only on the owner.
    pub fn is_open(&self) -> bool {
        self.horizon.is_some()
    }

    /// Replaces a bucket's due time.
    pub fn set_due(&mut self, hash: u64, due: Option<Time>) {
        if let Some(old) = self.times.remove(&hash) {
            self.queue.remove(&(old, hash));
        }
        if let Some(due) = due.filter(|due| Some(*due) <= self.horizon) {
            if self.first().is_none_or(|first| due < first) {
                self.earlier.notify_one();
            }
            self.times.insert(hash, due);
            self.queue.insert((due, hash));
        }
    }

    /// The earliest queued time.
    pub fn first(&self) -> Option<Time> {
        self.queue.first().map(|(due, _)| *due)
    }

    /// Takes up to `limit` buckets that are due by `now`. Each is requeued at `retry`, in case no
    /// decision gives it a new due time.
    pub fn take(&mut self, now: Time, limit: usize, retry: Time) -> Vec<u64> {
        let due = self.queue.iter().take_while(|(due, _)| *due <= now);
        let hashes: Vec<u64> = due.take(limit).map(|(_, hash)| *hash).collect();
        for hash in &hashes {
            self.set_due(*hash, Some(retry));
        }
        hashes
    }
}
