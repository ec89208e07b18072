//! Implements openraft's log storage traits for [`GroupLog`].

use super::{CachedEntry, GroupLog, LIMITED_READ_BYTES, SIZE_SAMPLE_INTERVAL_BYTES};
use crate::error::Failure;
use crate::format;
use crate::log::writer::OnDurable;
use crate::log::{MetaKey, Op};
use crate::types::{Entry, LogId, StorageError, StorageIoError, TypeConfig, Vote};
use bytes::Bytes;
use openraft::storage::{LogFlushed, RaftLogStorage};
use openraft::{AnyError, LogState, OptionalSend, RaftLogReader};
use std::fmt::Debug;
use std::ops::{Bound, RangeBounds};
use std::sync::atomic::Ordering;

fn write_error(failure: &Failure) -> StorageError {
    StorageIoError::write_logs(AnyError::error(failure)).into()
}

impl RaftLogReader<TypeConfig> for GroupLog {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, StorageError> {
        let from = match range.start_bound() {
            Bound::Included(index) => *index,
            Bound::Excluded(index) => index.saturating_add(1),
            Bound::Unbounded => 0,
        };
        let to = match range.end_bound() {
            Bound::Included(index) => index.saturating_add(1),
            Bound::Excluded(index) => *index,
            Bound::Unbounded => u64::MAX,
        };
        self.read(from, to, usize::MAX)
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, StorageError> {
        self.read(start, end, LIMITED_READ_BYTES)
    }
}

impl RaftLogStorage<TypeConfig> for GroupLog {
    type LogReader = GroupLog;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, StorageError> {
        let state = self.inner.state.lock();
        Ok(LogState { last_purged_log_id: state.purged, last_log_id: state.last })
    }

    async fn get_log_reader(&mut self) -> GroupLog {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), StorageError> {
        self.inner.state.lock().saving_vote = Some(*vote);
        let op = Op::Put {
            group: self.inner.group,
            key: MetaKey::Vote,
            value: format::encode_vote(vote),
        };
        self.inner
            .writer
            .write_and_wait([op])
            .await
            .map_err(|failure| StorageIoError::write_vote(AnyError::error(failure)))?;
        let mut state = self.inner.state.lock();
        state.vote = Some(*vote);
        state.saving_vote = None;
        Ok(())
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, StorageError> {
        Ok(self.inner.state.lock().vote)
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), StorageError> {
        self.inner.state.lock().committed = committed;
        if let Some(id) = committed {
            // The commit position is only buffered here. If a crash loses it, the entries remain in
            // the log and are applied once a leader reports them as committed.
            self.inner.writer.note_committed(self.inner.group, format::encode_log_id(&id));
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, StorageError> {
        Ok(self.inner.state.lock().committed)
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: LogFlushed<TypeConfig>,
    ) -> Result<(), StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let inner = &*self.inner;
        let mut encoded: Vec<Bytes> = Vec::new();
        let mut ops = Vec::new();
        let (first, next) = {
            let mut state = inner.state.lock();
            let mut first = None;
            for entry in entries {
                first.get_or_insert(entry.log_id.index);
                if state.last.is_none() {
                    state.start = entry.log_id.index;
                }

                let bytes = format::encode_entry(&entry);
                state.last = Some(entry.log_id);
                state.recent_bytes += bytes.len();
                state.written_bytes += bytes.len() as u64;
                let written = state.written_bytes;
                if state
                    .size_samples
                    .back()
                    .is_none_or(|(_, at)| written - at >= SIZE_SAMPLE_INTERVAL_BYTES)
                {
                    state.size_samples.push_back((entry.log_id.index, written));
                }
                state.recent.push_back(CachedEntry { entry, bytes: bytes.len() });
                encoded.push(bytes);
            }

            let durable = inner.durable.load(Ordering::Acquire);
            state.trim_cache(inner.cache_bytes, durable);
            if first.is_some() && std::mem::take(&mut state.end_mark) {
                ops.push(Op::Delete { group: inner.group, key: MetaKey::End });
            }
            (first, state.next_index())
        };

        if let Some(first) = first {
            ops.push(Op::Append { group: inner.group, first, entries: encoded });
        }
        let done = OnDurable::Flushed { callback, durable: inner.durable.clone(), next };
        inner.writer.write(ops, done);
        Ok(())
    }

    async fn truncate(&mut self, since: LogId) -> Result<(), StorageError> {
        let inner = &*self.inner;
        let previous = match since.index.checked_sub(1) {
            None => None,
            Some(index) => self.read(index, index + 1, usize::MAX)?.first().map(|e| e.log_id),
        };
        {
            let mut state = inner.state.lock();
            while state.recent.back().is_some_and(|c| c.entry.log_id.index >= since.index) {
                if let Some(cut) = state.recent.pop_back() {
                    state.recent_bytes -= cut.bytes;
                }
            }
            while state.size_samples.back().is_some_and(|(index, _)| *index >= since.index) {
                state.size_samples.pop_back();
            }
            state.last = previous.or(state.purged);
            state.end_mark = true;
        }
        let value = format::encode_log_id(&since);
        let op = Op::Put { group: inner.group, key: MetaKey::End, value };
        let written = inner.writer.write_and_wait([op]).await;
        // Lower this only after the write. An append that was in flight could otherwise raise it
        // again, although the replacement entries are not stored yet.
        inner.durable.fetch_min(since.index, Ordering::AcqRel);
        written.map_err(|failure| write_error(&failure))
    }

    async fn purge(&mut self, upto: LogId) -> Result<(), StorageError> {
        self.wait_for_replica(upto).await?;

        let inner = &*self.inner;
        {
            let mut state = inner.state.lock();
            if state.purged >= Some(upto) && state.last >= Some(upto) {
                return Ok(());
            }

            state.purged = state.purged.max(Some(upto));
            state.trim_cache(0, upto.index + 1);
            // Keep one size sample at or before the purge point, as the baseline for byte counts.
            while state.size_samples.get(1).is_some_and(|(index, _)| *index <= upto.index) {
                state.size_samples.pop_front();
            }
            if state.last < Some(upto) {
                state.last = Some(upto);
                state.recent.clear();
                state.recent_bytes = 0;
            }
        }

        let ops = [
            Op::Put {
                group: inner.group,
                key: MetaKey::Purged,
                value: format::encode_log_id(&upto),
            },
            Op::Compact { group: inner.group, before: upto.index + 1 },
        ];
        // No need to wait: entries that reappear after a crash precede the checkpoint and are
        // ignored.
        inner.writer.write(ops, OnDurable::Nobody);
        Ok(())
    }
}
