//! The summary of a customer's signals: when they last did each thing that a journey
//! [watches](ActivityWatchers), which email opens and clicks have been counted, which batches
//! have been applied, and which emails their accounts have sent them.

mod filter;
mod recent;
mod times;
mod watchers;

pub(crate) use filter::LastActive;
pub use times::{ActiveTimes, ActiveTimesCollector};
pub use watchers::{ActivityRebuilder, ActivityWatchers};

use crate::customers::customer::Customer;
use crate::customers::member_email::MemberEmailLog;
use crate::data::signal::Signal;
use crate::data::time::{Span, Time};
use crate::limits;
use std::collections::BTreeMap;

/// The maximum length of [`Activity::batches`]. Replicas must agree on this number, so it must not
/// change.
pub const MAX_BATCH_MARKS: usize = 32;
/// Shifting an entry of [`Activity::batches`] right by this many bits gives its batch number.
pub const BATCH_NUMBER_SHIFT: u32 = 36;
/// The maximum size of [`Activity::filtered`]. Replicas must agree on this number, so it must not
/// change.
pub const MAX_FILTERED_TIMES: usize = 128;

/// Computes a result from a customer's signal history. Signals may be added in any order.
pub trait HistoryCollector {
    /// The signal types that the collector needs, each with the event time from which it also needs
    /// the signals' data.
    fn needed_signal_types(&self) -> BTreeMap<String, Time>;

    /// Whether the collector needs the signals of the records that were merged into this customer.
    fn needs_merged_records(&self, customer: &Customer) -> bool;

    /// Adds a signal. `signal` may be `None` unless [`HistoryCollector::needed_signal_types`] asks
    /// for its data.
    fn add(&mut self, kind: &str, time: Time, signal: Option<&Signal>);

    /// Adds the first or last signal of a type that retention has deleted. The times of those in
    /// between are lost.
    fn add_expired_signal(&mut self, kind: &str, time: Time) {
        self.add(kind, time, None);
    }

    /// The event time before which a first pass over a record may skip signals.
    fn first_pass_start(&self) -> Option<Time> {
        None
    }

    /// Whether a record's older signals of this type are still needed after the first pass.
    fn needs_second_pass(&self, _kind: &str) -> bool {
        false
    }

    /// Adds a signal from the second pass, which also repeats those of the first.
    fn add_from_second_pass(&mut self, _kind: &str, _time: Time, _signal: Option<&Signal>) {}
}

/// In [`HistoryCollector::needed_signal_types`], marks a signal type for which only event times are
/// needed.
pub const NO_SIGNAL_DATA_NEEDED: Time = Time(i64::MAX);

impl Customer {
    /// Whether a record that was merged into this one may have signals of a type. A merge copies
    /// the first and last time of every signal type, so no other shard needs to be asked.
    pub fn may_have_merged(&self, kind: &str) -> bool {
        let seen = self.activity.signals.get(kind);
        seen.is_some_and(|seen| self.links.linked.iter().any(|link| seen.first <= link.at))
    }
}

/// A summary of a customer's signals. Merging is idempotent, so the same type also describes a
/// change to a record.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Activity {
    /// Occurrences by signal type, for the types that journeys watch and all types of merged
    /// records.
    pub signals: BTreeMap<String, OccurrenceRange>,
    /// Hashes of the opens and clicks already counted, oldest first; at most
    /// [`limits::MAX_ENGAGEMENTS_PER_CUSTOMER`].
    pub engagements: Vec<u64>,
    /// An entry (a *mark*) for each batch operation that has been applied to this customer, in
    /// ascending order. Only the highest [`MAX_BATCH_MARKS`] are kept.
    pub batches: Vec<u64>,
    /// The latest emails from the customer's accounts.
    pub member_emails: MemberEmailLog,
    /// When a signal last passed each `idle` trigger's filter, keyed by a hash of the filter and
    /// the instance, and the times that `earlier` and `ignored` need. Only the latest [`MAX_FILTERED_TIMES`] are kept.
    pub filtered: BTreeMap<u64, Time>,
    /// The [fingerprint](ActivityWatchers::fingerprint) of the signal types and filters for which
    /// this summary has been backfilled from history, or 0 if it has not been.
    pub watchers: u64,
    /// Signal times fetched for a single decision that replays an `idle` timer. They are never
    /// stored or merged.
    pub times: ActiveTimes,
}

/// The event times of the earliest and the latest signal of one type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OccurrenceRange {
    pub first: Time,
    pub last: Time,
}

impl OccurrenceRange {
    pub fn at(time: Time) -> OccurrenceRange {
        OccurrenceRange { first: time, last: time }
    }
}

impl Activity {
    pub fn is_empty(&self) -> bool {
        self.signals.is_empty()
            && self.filtered.is_empty()
            && self.watchers == 0
            && self.engagements.is_empty()
            && self.batches.is_empty()
            && self.member_emails.is_empty()
    }

    /// Extends the first and last times of a signal type to cover `new`.
    pub fn record(&mut self, kind: &str, new: OccurrenceRange) {
        let known = self.signals.entry(kind.to_owned()).or_insert(new);
        known.first = known.first.min(new.first);
        known.last = known.last.max(new.last);
    }

    /// Whether recording these signals would change anything.
    pub fn would_be_extended_by(&self, kind: &str, new: OccurrenceRange) -> bool {
        let known = self.signals.get(kind);
        known.is_none_or(|known| new.first < known.first || new.last > known.last)
    }

    pub fn merge(&mut self, other: &Activity) {
        for (kind, occurrences) in &other.signals {
            self.record(kind, *occurrences);
        }
        for (key, time) in &other.filtered {
            self.record_filtered(*key, *time);
        }
        if other.watchers != 0 {
            self.watchers = other.watchers;
        }
        for engagement in &other.engagements {
            if !self.engagements.contains(engagement) {
                self.engagements.push(*engagement);
            }
        }
        let excess = self.engagements.len().saturating_sub(limits::MAX_ENGAGEMENTS_PER_CUSTOMER);
        self.engagements.drain(..excess);
        if !other.batches.is_empty() {
            self.batches.extend(&other.batches);
            self.batches.sort_unstable();
            self.batches.dedup();
            let excess = self.batches.len().saturating_sub(MAX_BATCH_MARKS);
            self.batches.drain(..excess);
        }
        self.member_emails.merge(&other.member_emails);
    }

    /// Drops the times of these types, because an unlink has taken some of their signals away. The
    /// caller adds the remaining signals again, and a new [`ActivityRebuilder`].
    pub fn forget_signal_types(&mut self, kinds: &[String]) {
        if !kinds.is_empty() {
            self.signals.retain(|kind, _| !kinds.contains(kind));
            self.filtered.clear();
            self.watchers = 0;
        }
    }

    /// Adds a merged customer's activity. If the two summaries were built for different
    /// [`ActivityWatchers`], resets the fingerprint so that the result is backfilled from history.
    pub(crate) fn absorb(&mut self, other: &Activity) {
        let agree = self.watchers == other.watchers || other.signals.is_empty();
        let watchers = if agree { self.watchers } else { 0 };
        self.merge(other);
        self.watchers = watchers;
    }

    fn record_filtered(&mut self, key: u64, time: Time) {
        let known = self.filtered.entry(key).or_insert(time);
        *known = time.max(*known);
        if self.filtered.len() > MAX_FILTERED_TIMES
            && let Some((_, oldest)) = self.filtered.iter().map(|(key, time)| (*time, *key)).min()
        {
            self.filtered.remove(&oldest);
        }
    }

    /// Drops the times that `known` already has, so that only the change remains.
    pub(crate) fn without_known_times(mut self, known: &Activity) -> Activity {
        self.signals.retain(|kind, times| known.would_be_extended_by(kind, *times));
        (self.filtered).retain(|key, time| known.filtered.get(key).copied() < Some(*time));
        self
    }

    /// The latest recorded time of a signal type that is not after `now`. Recorded times can be
    /// later than `now` during a history import, which sets the clock back.
    pub fn latest(&self, kind: &str, now: Time) -> Option<Time> {
        let known = self.signals.get(kind)?;
        [known.last, known.first].into_iter().find(|t| *t <= now)
    }

    /// Whether a signal of this type occurred by `now`, and no longer ago than `within`.
    pub fn happened(&self, kind: &str, within: Option<Span>, now: Time) -> bool {
        self.latest(kind, now)
            .is_some_and(|time| within.is_none_or(|within| now.since(time) <= within))
    }
}
