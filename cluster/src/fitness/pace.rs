//! Detects a node that is persistently slow, and whether its peers are much faster.

use super::is_majority;
use std::time::Duration;

/// A probe round counts as slow if its mean write time or its scheduling delay reaches this
/// threshold.
const SLOW_THRESHOLD: Duration = Duration::from_millis(200);
/// A slow node counts as lagging if its delay is at least this many times that of most of its
/// peers.
const LAG_FACTOR: u32 = 5;
/// Hysteresis: a node's `slow` or `lagging` flag flips only once the rounds that contradict it
/// outnumber those that confirm it by this many.
const HYSTERESIS_ROUNDS: u32 = 8;

/// Filters out misleading disk timings. A probe round in which the log was not written times only
/// the fsync of an unchanged file, which can be instant even on a throttled volume.
#[derive(Default)]
pub(crate) struct WriteTimeSampler {
    log_syncs: u64,
    idle_rounds: u32,
}

impl WriteTimeSampler {
    /// After this many rounds without a log write, all timings are accepted, because no better ones
    /// are available.
    const ROUNDS_UNTIL_IDLE: u32 = 10;

    /// Returns `mean`, a round's mean write time, unless it should be ignored. `log_syncs` is the
    /// log's total number of fsyncs.
    pub fn sample(&mut self, mean: Option<Duration>, log_syncs: u64) -> Option<Duration> {
        let has_written = std::mem::replace(&mut self.log_syncs, log_syncs) != log_syncs;
        self.idle_rounds = if has_written { 0 } else { self.idle_rounds.saturating_add(1) };
        mean.filter(|mean| {
            has_written || *mean >= SLOW_THRESHOLD || self.idle_rounds >= Self::ROUNDS_UNTIL_IDLE
        })
    }
}

#[derive(Default)]
pub(super) struct DebouncedFlag {
    pub holds: bool,
    against: u32,
}

impl DebouncedFlag {
    fn observe(&mut self, holds: bool) {
        self.against =
            if holds == self.holds { self.against.saturating_sub(1) } else { self.against + 1 };
        if self.against == HYSTERESIS_ROUNDS {
            *self = DebouncedFlag { holds, against: 0 };
        }
    }
}

#[derive(Default)]
pub(super) struct SlownessTracker {
    /// The last measured round's mean write time or scheduling delay, whichever was longer.
    pub delay: Duration,
    pub slow: DebouncedFlag,
    pub lagging: DebouncedFlag,
}

impl SlownessTracker {
    /// Records a round's mean write time, how late the round started, and each peer's delay if it
    /// is known.
    pub fn observe(&mut self, write: Option<Duration>, late: Duration, peers: &[Option<Duration>]) {
        if write.is_none() && late < SLOW_THRESHOLD {
            return;
        }
        self.delay = write.unwrap_or_default().max(late);
        let is_slow = self.delay >= SLOW_THRESHOLD;
        let faster = peers.iter().flatten().filter(|peer| **peer <= self.delay / LAG_FACTOR);
        self.slow.observe(is_slow);
        self.lagging.observe(is_slow && is_majority(faster.count(), peers.len()));
    }
}
