//! How far a shard's owner is behind with timers and actions. The scheduler publishes points in
//! time rather than ages, so the ages keep growing if the scheduler is stuck.

use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::language::action_kind::ActionKind;

/// The upper bounds of the buckets of [`Lateness`], in seconds.
pub const LATENESS_BUCKETS: [f64; 12] =
    [0.01, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0, 30.0, 60.0, 300.0, 3_600.0];

/// A histogram of the time from when a timer was due until its result was committed.
#[derive(Clone, Debug, Default)]
pub struct Lateness {
    /// A count for each bucket, and a last one for anything later.
    pub counts: [u64; LATENESS_BUCKETS.len() + 1],
    /// The sum of all observations.
    pub seconds: f64,
}

impl Lateness {
    pub fn observe(&mut self, late: Span) {
        let seconds = late.0.max(0) as f64 / 1e6;
        self.counts[LATENESS_BUCKETS.partition_point(|bound| *bound < seconds)] += 1;
        self.seconds += seconds;
    }

    /// Adds another histogram to this one.
    pub fn add(&mut self, other: &Lateness) {
        for (count, more) in self.counts.iter_mut().zip(other.counts) {
            *count += more;
        }
        self.seconds += other.seconds;
    }
}

/// The scheduler's latest report. Its times are valid only while this node owns the shard.
#[derive(Debug, Default)]
pub struct Lag {
    /// When the earliest timer or retry that has not fired is due. This may be in the future.
    pub first_due: Option<Time>,
    /// For each kind of action, the time at which the oldest unfinished one became ready to run.
    pub queued_since: Vec<(ActionKind, Time)>,
    /// The lateness of the timers that have fired since the metrics last collected it.
    pub fired: Lateness,
}
