//! The signal types and filters that a workspace's journeys watch with `happened` and `idle`.
//!
//! Filters are indexed by signal type, so a signal evaluates only those for its own type, and each
//! only once.

use super::filter::IdleFilter;
use super::recent::{previous_signal_key, tracked_email_key};
use super::{Activity, HistoryCollector, NO_SIGNAL_DATA_NEEDED, OccurrenceRange};
use crate::customers::contact::reaction::{Reaction, SENT_SIGNAL};
use crate::customers::customer::Customer;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::language::compiled::CompiledJourney;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Where a filter is defined: the journey version, stage index and transition index.
type FilterSource = (Arc<CompiledJourney>, usize, usize);

/// The signal types and `idle` filters that every customer's [`Activity`] must track.
#[derive(Clone, Debug, Default)]
pub struct ActivityWatchers {
    /// The `idle` filters for each watched signal type, keyed by [`IdleFilter::key`].
    by_type: BTreeMap<String, BTreeMap<u64, FilterSource>>,
    /// The types whose last but one signal is needed, for `earlier`.
    with_previous: BTreeSet<String>,
    /// Whether the last tracked email is needed, for `ignored`.
    watches_tracked_emails: bool,
    /// The upper 32 bits are a hash of the filters, and the lower 32 bits a hash of the signal
    /// types.
    hash: u64,
}

impl ActivityWatchers {
    pub fn none() -> &'static ActivityWatchers {
        static NONE: ActivityWatchers = ActivityWatchers {
            by_type: BTreeMap::new(),
            with_previous: BTreeSet::new(),
            watches_tracked_emails: false,
            hash: 0,
        };
        &NONE
    }

    /// Adds the signal types and filters that a journey version watches.
    pub fn add(&mut self, compiled: &Arc<CompiledJourney>) {
        for kind in &compiled.happened {
            if !self.watches(kind) {
                self.by_type.insert(kind.clone(), BTreeMap::new());
                self.hash ^= xxh3_64(kind.as_bytes()) >> 32;
            }
        }
        for kind in &compiled.earlier {
            if self.with_previous.insert(kind.clone()) {
                self.hash ^= previous_signal_key(kind) << 32;
            }
        }
        if compiled.uses.ignored_emails && !self.watches_tracked_emails {
            self.watches_tracked_emails = true;
            self.hash ^= tracked_email_key(Reaction::Open) << 32;
        }

        for (number, stage) in compiled.stages.iter().enumerate() {
            let ways = stage.transitions.iter().enumerate();
            for (way, filter) in
                ways.filter_map(|(n, way)| Some((n, IdleFilter::for_transition(compiled, way)?)))
            {
                let key = filter.key();
                for kind in filter.kinds {
                    let filters = self.by_type.entry(kind.clone()).or_default();
                    if filters.insert(key, (compiled.clone(), number, way)).is_none() {
                        self.hash ^= xxh3_64_with_seed(kind.as_bytes(), key) << 32;
                    }
                }
            }
        }
    }

    /// Whether a journey watches this type.
    pub fn watches(&self, kind: &str) -> bool {
        self.by_type.contains_key(kind)
    }

    /// A number that changes with the types and filters. It is never 0, which marks the records
    /// that have not been filled, such as those written before level 10.
    pub fn fingerprint(&self) -> u64 {
        self.hash.max(1)
    }

    /// Whether `activity` has been filled from history for exactly these types and filters.
    pub fn is_current(&self, activity: &Activity) -> bool {
        match activity.watchers {
            0 => self.by_type.is_empty(),
            fingerprint => fingerprint == self.fingerprint(),
        }
    }

    /// What one signal adds to the `known` activity of its customer.
    pub(crate) fn activity_from_signal(
        &self,
        known: &Activity,
        signal: &Signal,
        time: Time,
    ) -> Activity {
        let mut activity = Activity::default();
        let last = known.signals.get(&signal.kind).map(|known| known.last);
        self.record_signal(&mut activity, &signal.kind, (time, last), Some(signal));
        activity
    }

    /// Whether a summary needs the data of this type's signals.
    fn reads_data_of(&self, kind: &str) -> bool {
        self.by_type.get(kind).is_some_and(|filters| !filters.is_empty())
            || (self.watches_tracked_emails && kind == SENT_SIGNAL)
    }

    /// `last` is the latest time of the type before this signal is recorded.
    fn record_signal(
        &self,
        into: &mut Activity,
        kind: &str,
        (time, last): (Time, Option<Time>),
        signal: Option<&Signal>,
    ) {
        let Some(filters) = self.by_type.get(kind) else {
            return;
        };
        into.record(kind, OccurrenceRange::at(time));
        if let Some(last) = last.filter(|_| self.with_previous.contains(kind)) {
            into.record_filtered(previous_signal_key(kind), last.min(time));
        }

        let Some(signal) = signal else { return };
        if self.watches_tracked_emails && kind == SENT_SIGNAL {
            into.record_tracked_email(signal, time);
        }
        for (key, (compiled, stage, way)) in filters {
            let filter =
                IdleFilter::for_transition(compiled, &compiled.stages[*stage].transitions[*way]);
            if let Some(entry) = filter.and_then(|filter| filter.entry_key(*key, signal, time)) {
                into.record_filtered(entry, time);
            }
        }
    }
}

/// Builds an [`Activity`] from a customer's history.
pub struct ActivityRebuilder {
    watchers: Arc<ActivityWatchers>,
    /// Whether the filters have changed. If only the types have, neither signal data nor merged
    /// records need to be read.
    fills_filters: bool,
    /// The summary so far. The caller [merges](Activity::merge) it into the customer's stored
    /// activity.
    pub activity: Activity,
}

impl ActivityRebuilder {
    /// Creates an empty summary. `known` is the customer's stored activity, whose fingerprint shows
    /// whether the filters have changed.
    pub fn new(watchers: Arc<ActivityWatchers>, known: &Activity) -> ActivityRebuilder {
        let activity = Activity { watchers: watchers.fingerprint(), ..Activity::default() };
        ActivityRebuilder {
            watchers,
            fills_filters: (activity.watchers >> 32) != (known.watchers >> 32),
            activity,
        }
    }
}

impl HistoryCollector for ActivityRebuilder {
    fn needed_signal_types(&self) -> BTreeMap<String, Time> {
        let types = self.watchers.by_type.keys().map(|kind| {
            let needs_data = self.watchers.reads_data_of(kind) && self.fills_filters;
            (kind.clone(), if needs_data { Time(i64::MIN) } else { NO_SIGNAL_DATA_NEEDED })
        });
        types.collect()
    }

    fn needs_merged_records(&self, customer: &Customer) -> bool {
        let watchers = &self.watchers;
        let needs_each_signal =
            |kind: &&String| watchers.reads_data_of(kind) || watchers.with_previous.contains(*kind);
        let mut types = watchers.by_type.keys().filter(needs_each_signal);
        self.fills_filters && types.any(|kind| customer.may_have_merged(kind))
    }

    /// An expired signal has no data left to test, so it is assumed to pass every filter for every
    /// instance.
    fn add_expired_signal(&mut self, kind: &str, time: Time) {
        self.add(kind, time, None);
        let filters = self.watchers.by_type.get(kind).filter(|_| self.fills_filters);
        for key in filters.into_iter().flat_map(BTreeMap::keys) {
            self.activity.record_filtered(*key, time);
        }
    }

    fn add(&mut self, kind: &str, time: Time, signal: Option<&Signal>) {
        let signal = signal.filter(|_| self.fills_filters);
        let last = self.activity.signals.get(kind).map(|known| known.last);
        self.watchers.record_signal(&mut self.activity, kind, (time, last), signal);
    }
}
