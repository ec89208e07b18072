//! One group's log, as openraft requires it: entries are readable immediately and become durable
//! later. Truncating or purging records the log's new bounds as metadata, and stored entries
//! outside those bounds are ignored.
//!
//! A size-limited cache holds recent entries, and older ones are read from the store.

mod replay;
mod storage;

use super::writer::{LogWriter, OnDurable};
use super::{MetaKey, Op};
use crate::error::{OpenError, damage_advice};
use crate::format::{self, Tombstone};
use crate::group::ShippedMark;
use crate::id::{GroupId, NodeId, Position};
use crate::types::{Entry, LogId, StorageError, StorageIoError, Vote};
use openraft::AnyError;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use tokio::sync::watch;

/// The approximate number of bytes that `limited_get_log_entries` returns, which is enough for one
/// message to a follower.
const LIMITED_READ_BYTES: usize = 1 << 20;
/// The log records an entry's index and byte offset about once per this many bytes. Purging uses
/// these samples to convert the number of bytes to keep into an index.
const SIZE_SAMPLE_INTERVAL_BYTES: u64 = 64 << 10;

struct CachedEntry {
    entry: Entry,
    bytes: usize,
}

struct GroupLogState {
    /// The last vote and log position from before this node left the group, or lost entries.
    tombstone: Tombstone,
    vote: Option<Vote>,
    /// A newer vote that is not on disk yet.
    saving_vote: Option<Vote>,
    committed: Option<LogId>,
    purged: Option<LogId>,
    last: Option<LogId>,
    /// The first index ever appended. It is nonzero only in openraft's test suite.
    start: u64,
    /// A contiguous run of the newest entries, ending at `last`.
    recent: VecDeque<CachedEntry>,
    recent_bytes: usize,
    /// Whether [`MetaKey::End`] is set, because the store still holds truncated entries.
    end_mark: bool,
    /// Samples of `(index, written_bytes)`, taken about every [`SIZE_SAMPLE_INTERVAL_BYTES`], for
    /// converting a size into an index.
    size_samples: VecDeque<(u64, u64)>,
    written_bytes: u64,
    shipped: Option<ShippedMark>,
}

impl GroupLogState {
    fn next_index(&self) -> u64 {
        self.last.map_or(0, |id| id.index + 1)
    }

    fn first_index(&self) -> u64 {
        self.purged.map_or(0, |id| id.index + 1).max(self.start)
    }

    /// Evicts the oldest entries down to `keep_bytes`. Entries from `keep_from` on stay, as they
    /// may not be stored yet.
    fn trim_cache(&mut self, keep_bytes: usize, keep_from: u64) {
        while self.recent_bytes > keep_bytes
            && let Some(old) = self.recent.pop_front_if(|c| c.entry.log_id.index < keep_from)
        {
            self.recent_bytes -= old.bytes;
        }
    }

    fn first_cached_index(&self) -> u64 {
        self.recent.front().map_or(self.next_index(), |c| c.entry.log_id.index)
    }
}

/// A shared handle to a group's log.
#[derive(Clone)]
pub struct GroupLog {
    inner: Arc<GroupLogInner>,
}

struct GroupLogInner {
    group: GroupId,
    writer: LogWriter,
    cache_bytes: usize,
    state: Mutex<GroupLogState>,
    /// Entries before this index are in the store.
    durable: Arc<AtomicU64>,
    replica: OnceLock<ReplicaWatch>,
    /// Whether a purge is waiting for a snapshot to be installed.
    waits: AtomicBool,
}

/// Watches the replica's applied position and whether it is closing.
type ReplicaWatch = (watch::Receiver<Option<Position>>, watch::Receiver<bool>);

impl GroupLog {
    /// The bytes appended since the group was opened.
    pub(crate) fn written_bytes(&self) -> u64 {
        self.inner.state.lock().written_bytes
    }

    /// Evicts all cached entries that are durable.
    pub(crate) fn empty_cache(&self) {
        let mut state = self.inner.state.lock();
        let durable = self.inner.durable.load(Ordering::Acquire);
        state.trim_cache(0, durable);
        state.recent.shrink_to_fit();
    }

    pub(crate) fn open(
        group: GroupId,
        writer: LogWriter,
        cache_bytes: usize,
    ) -> Result<Self, OpenError> {
        let store = writer.store().clone();
        let damaged = |what: String| OpenError::Damaged {
            what,
            where_: format!("{} ({group})", store.place()),
            consequence: format!("the log of {group} cannot be continued"),
            todo: damage_advice("`sojourn repair` shows what would be lost"),
        };
        let mark = |key: MetaKey| store.meta(group, key);
        let log_id = |key: MetaKey| -> Result<Option<LogId>, OpenError> {
            mark(key)
                .map(|bytes| format::decode_log_id(&bytes))
                .transpose()
                .map_err(|e| damaged(e.to_string()))
        };

        let vote = mark(MetaKey::Vote)
            .map(|bytes| format::decode_vote(&bytes))
            .transpose()
            .map_err(|e| damaged(e.to_string()))?;
        let left = mark(MetaKey::Left)
            .map(|bytes| format::decode_tombstone(&bytes))
            .transpose()
            .map_err(|e| damaged(e.to_string()))?
            .unwrap_or_default();
        // Votes only increase, so this replica's own vote supersedes the tombstone's.
        let vote = vote.or(left.vote);
        let purged = log_id(MetaKey::Purged)?;
        let end = log_id(MetaKey::End)?;
        let mut committed = log_id(MetaKey::Committed)?;

        let first = purged.map_or(0, |id| id.index + 1);
        // The store may still hold entries that were purged or truncated, so ignore those.
        let next = store.bounds(group).map_or(first, |(_, last)| last + 1);
        let next = end.map_or(next, |id| next.min(id.index)).max(first);
        let last = if next > first {
            match store.bounds(group) {
                Some((stored, _)) if stored > first => {
                    return Err(damaged(format!(
                        "entries {first} to {} are missing from the log",
                        stored - 1
                    )));
                }
                _ => {}
            }

            let bytes =
                store.read(group, next - 1, next, usize::MAX).map_err(|e| damaged(e.what))?;
            let bytes = bytes
                .first()
                .ok_or_else(|| damaged(format!("entry {} cannot be read", next - 1)))?;
            Some(format::decode_entry(bytes).map_err(|e| damaged(e.to_string()))?.log_id)
        } else {
            purged
        };

        // The commit position is never saved before its entries, so it can be past the end of the
        // log only after a repair has truncated the log.
        if committed > last {
            committed = last;
        }

        let state = GroupLogState {
            tombstone: left,
            vote,
            saving_vote: None,
            committed,
            purged,
            last,
            start: 0,
            recent: VecDeque::new(),
            recent_bytes: 0,
            end_mark: end.is_some(),
            size_samples: VecDeque::new(),
            written_bytes: 0,
            shipped: mark(MetaKey::Shipped).and_then(|bytes| ShippedMark::decode(&bytes)),
        };
        let durable = Arc::new(AtomicU64::new(next));
        Ok(GroupLog {
            inner: Arc::new(GroupLogInner {
                group,
                writer,
                cache_bytes,
                state: Mutex::new(state),
                durable,
                replica: OnceLock::new(),
                waits: AtomicBool::new(false),
            }),
        })
    }

    /// Makes purges wait until the replica has applied the entries. openraft purges the entries
    /// that a snapshot covers while it is still being installed, so a crash could otherwise lose
    /// both.
    pub(crate) fn watch_replica(
        &self,
        applied: watch::Receiver<Option<Position>>,
        ending: watch::Receiver<bool>,
    ) {
        // Cannot fail, because this is called only once per log.
        drop(self.inner.replica.set((applied, ending)));
    }

    /// Whether openraft is blocked on installing a snapshot, and so cannot respond to requests.
    pub(crate) fn is_waiting_for_snapshot(&self) -> bool {
        self.inner.waits.load(Ordering::Acquire)
    }

    /// Waits until the replica has applied `upto`.
    async fn wait_for_replica(&self, upto: LogId) -> Result<(), StorageError> {
        let Some((mut applied, mut ending)) = self.inner.replica.get().cloned() else {
            return Ok(());
        };
        let has = |at: &Option<Position>| at.is_some_and(|at| at.index >= upto.index);
        if has(&applied.borrow()) {
            return Ok(());
        }
        self.inner.waits.store(true, Ordering::Release);
        let taken = tokio::select! {
            biased;
            taken = applied.wait_for(has) => taken.is_ok(),
            _ = ending.wait_for(|ending| *ending) => false,
        };
        self.inner.waits.store(false, Ordering::Release);
        if taken {
            return Ok(());
        }
        let why = AnyError::error("the snapshot was not installed");
        Err(StorageIoError::write_snapshot(None, why).into())
    }

    /// Whether only the caller still holds this log.
    pub(crate) fn is_released(&self) -> bool {
        Arc::strong_count(&self.inner) == 1
    }

    /// Whether the log still begins with the group's very first entry.
    pub(crate) fn starts_at_first_entry(&self) -> bool {
        self.inner.state.lock().purged.is_none()
    }

    /// Whether nothing was ever written for this group.
    pub(crate) fn is_new(&self) -> bool {
        let state = self.inner.state.lock();
        state.vote.is_none() && state.last.is_none()
    }

    /// If this node has rejoined the group or lost entries, returns the last entry that it had
    /// before, until the log catches up with it. That entry counted towards majorities, so this
    /// replica must not help elect a candidate whose log ends before it.
    pub(crate) fn catch_up_target(&self) -> Option<LogId> {
        let state = self.inner.state.lock();
        state.tombstone.last.filter(|left| state.last < Some(*left))
    }

    /// Makes [`GroupLog::catch_up_target`] cover `entry`, which this replica once had on its disk.
    /// Returns whether that was necessary.
    pub(crate) fn record_lost_entry(&self, entry: LogId) -> bool {
        let mut state = self.inner.state.lock();
        if Some(entry) <= state.last.max(state.tombstone.last) {
            return false;
        }
        state.tombstone.last = Some(entry);
        let put = Op::Put {
            group: self.inner.group,
            key: MetaKey::Left,
            value: format::encode_tombstone(&state.tombstone),
        };
        self.inner.writer.write([put], OnDurable::Nobody);
        true
    }

    /// Stops the node, because this log contradicts the rest of its group.
    pub(crate) fn fail_as_damaged(&self, what: &str) {
        self.inner.writer.fail_as_damaged(what);
    }

    /// Makes openraft start as a follower if this node led the group when it stopped. A leader that
    /// resumed its term after losing entries would write others under the same IDs.
    pub(crate) fn end_leadership_of(&self, node: NodeId) {
        if let Some(vote) = &mut self.inner.state.lock().vote
            && vote.leader_id.node_id == node
        {
            vote.committed = false;
        }
    }

    /// Builds this replica's tombstone, merged with any earlier one. The vote is saved as
    /// uncommitted, so that a replica that rejoins neither leads nor assumes a leader.
    pub(crate) fn to_tombstone(&self) -> Tombstone {
        let state = self.inner.state.lock();
        let given = |vote: Vote| Vote::new(vote.leader_id.term, vote.leader_id.node_id);
        Tombstone { vote: state.vote.map(given), last: state.last.max(state.tombstone.last) }
    }

    /// The latest vote, even if it is not on disk yet.
    pub(crate) fn latest_vote(&self) -> Vote {
        let state = self.inner.state.lock();
        state.saving_vote.or(state.vote).unwrap_or_default()
    }

    pub(crate) fn is_saving_vote(&self) -> bool {
        self.inner.state.lock().saving_vote.is_some()
    }

    pub(crate) fn purged(&self) -> Option<LogId> {
        self.inner.state.lock().purged
    }

    pub(crate) fn last(&self) -> Option<LogId> {
        self.inner.state.lock().last
    }

    pub(crate) fn shipped(&self) -> Option<ShippedMark> {
        self.inner.state.lock().shipped.clone()
    }

    /// Roughly how many bytes of the entries written since the group was opened are in the log, and
    /// have not been shipped.
    pub(crate) fn unshipped_bytes(&self) -> u64 {
        let state = self.inner.state.lock();
        let shipped = state.shipped.as_ref().map_or(0, |mark| mark.through);
        let samples = &state.size_samples;
        let next = samples.partition_point(|(index, _)| *index <= shipped);
        samples.get(next).map_or(0, |(_, written)| state.written_bytes - written)
    }

    pub(crate) fn set_shipped(&self, mark: ShippedMark) {
        let mut state = self.inner.state.lock();
        if state.shipped.as_ref() != Some(&mark) {
            let put =
                Op::Put { group: self.inner.group, key: MetaKey::Shipped, value: mark.encode() };
            self.inner.writer.write([put], OnDurable::Nobody);
            state.shipped = Some(mark);
        }
    }

    /// The last index to purge in order to keep about `keep_bytes` of log before `covered`.
    pub(crate) fn last_index_to_purge(&self, covered: u64, keep_bytes: u64) -> u64 {
        if keep_bytes == 0 {
            return covered;
        }
        let state = self.inner.state.lock();
        let before = state.size_samples.iter().rev().find(|(index, _)| *index <= covered);
        let upto_covered = before.map_or(state.written_bytes, |(_, bytes)| *bytes);
        let limit = upto_covered.saturating_sub(keep_bytes);
        // Entries written before the group was opened have no samples in `size_samples`, so their
        // size is unknown. They are purged only once newer entries fill `keep_bytes`.
        state
            .size_samples
            .iter()
            .rev()
            .find(|(_, bytes)| *bytes <= limit)
            .map(|(index, _)| *index)
            .unwrap_or(0)
            .min(covered)
    }

    /// Reads entries `from..to` from the store and the cache. Stops at about `max_bytes`, but never
    /// before the first entry.
    fn read(&self, from: u64, to: u64, max_bytes: usize) -> Result<Vec<Entry>, StorageError> {
        // Hold the lock while reading the store, or a concurrent truncation could mix old and new
        // entries.
        let state = self.inner.state.lock();
        let from = from.max(state.first_index());
        let to = to.min(state.next_index());
        if from >= to {
            return Ok(Vec::new());
        }

        let first_recent = state.first_cached_index();
        let mut entries = Vec::with_capacity(usize::try_from(to - from).unwrap_or(0).min(1024));
        let mut left = max_bytes;
        if from < first_recent {
            let upto = to.min(first_recent);
            let stored = self
                .inner
                .writer
                .store()
                .read(self.inner.group, from, upto, max_bytes)
                .map_err(|e| read_error(from, &e))?;
            let complete = stored.len() as u64 == upto - from;
            for bytes in &stored {
                left = left.saturating_sub(bytes.len());
                entries.push(format::decode_entry(bytes).map_err(|e| read_error(from, &e))?);
            }
            if !complete {
                return Ok(entries);
            }
        }

        let skip = usize::try_from(from.max(first_recent) - first_recent).unwrap_or(usize::MAX);
        for cached in state.recent.iter().skip(skip) {
            if cached.entry.log_id.index >= to || (left < cached.bytes && !entries.is_empty()) {
                break;
            }
            left = left.saturating_sub(cached.bytes);
            entries.push(cached.entry.clone());
        }
        Ok(entries)
    }
}

fn read_error(index: u64, error: &(impl std::error::Error + 'static)) -> StorageError {
    StorageIoError::read_log_at_index(index, AnyError::new(error)).into()
}
