//! Times writes, and detects those that do not return.

use super::PROBE_INTERVAL;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// A disk has stalled once a single write has lasted this long.
const STALL_THRESHOLD: Duration = Duration::from_secs(3);

#[derive(Debug, Default)]
struct TrackedWrites {
    next: u64,
    /// The age of each write in progress, counted in probe rounds and keyed by write ID.
    running: BTreeMap<u64, u32>,
    /// The total time and the number of the writes that finished in this round.
    finished: (Duration, u32),
}

/// Tracks the running writes to one disk.
#[derive(Debug, Default, Clone)]
pub struct DiskWatch(Arc<Mutex<TrackedWrites>>);

/// A write that counts as running until this is dropped.
#[derive(Debug)]
pub struct RunningWrite<'a> {
    watch: &'a DiskWatch,
    id: u64,
    started: Instant,
}

impl Drop for RunningWrite<'_> {
    fn drop(&mut self) {
        let mut writes = self.watch.0.lock();
        writes.running.remove(&self.id);
        writes.finished.0 += self.started.elapsed();
        writes.finished.1 += 1;
    }
}

impl DiskWatch {
    /// Starts tracking a write.
    pub fn begin(&self) -> RunningWrite<'_> {
        let mut writes = self.0.lock();
        let id = writes.next;
        writes.next += 1;
        writes.running.insert(id, 0);
        RunningWrite { watch: self, id, started: Instant::now() }
    }

    /// How long the oldest write has been running, if the disk has stalled. Time during which the
    /// whole process was paused does not count.
    pub fn stalled_for(&self) -> Option<Duration> {
        let rounds = *self.0.lock().running.values().next()?;
        Some(PROBE_INTERVAL * rounds.saturating_sub(1)).filter(|lasted| *lasted >= STALL_THRESHOLD)
    }

    /// Identifies the oldest running write. Unlike [`DiskWatch::stalled_for`], this works while the
    /// runtime is blocked.
    pub fn oldest_write(&self) -> Option<u64> {
        self.0.lock().running.keys().next().copied()
    }

    /// The mean time of the writes that have finished since the last call.
    pub(crate) fn take_mean(&self) -> Option<Duration> {
        let (total, count) = std::mem::take(&mut self.0.lock().finished);
        total.checked_div(count)
    }

    pub(crate) fn start_round(&self) {
        for rounds in self.0.lock().running.values_mut() {
            *rounds = rounds.saturating_add(1);
        }
    }
}
