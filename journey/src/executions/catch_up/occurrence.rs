//! Compares the event time of a signal with that of an execution's step.
//!
//! Many senders date their events in whole seconds. Such a time ties with every other time in its
//! second, unless both come from one hook whose ranks put the signal first.

use super::precision::{
    is_date_only, is_whole_second, latest_possible_event_time, start_of_second,
    stated_time_unless_date_only,
};
use crate::customers::audience::NOTICE_SOURCE;
use crate::data::identifier::hash_of;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::executions::execution::EventTimes;
use crate::language::compiled::CompiledJourney;

/// Identifies a signal by its source and ID.
pub(super) fn signal_hash(signal: &Signal) -> u64 {
    hash_of(&[&signal.source, &signal.id])
}

/// A signal without its data.
#[derive(Clone, Debug)]
pub(super) struct SignalRef {
    pub hash: u64,
    source_hash: u64,
    /// Whether Sojourn has sent the signal itself, in response to something earlier.
    is_own: bool,
    pub kind: String,
    pub occurred: Time,
    /// Whether `occurred` is a time of day from the sender.
    pub is_timed: bool,
}

impl SignalRef {
    pub fn new(compiled: &CompiledJourney, signal: &Signal, arrived: Time) -> SignalRef {
        SignalRef {
            hash: signal_hash(signal),
            source_hash: hash_of(&[&signal.source]),
            is_own: signal.source == NOTICE_SOURCE,
            kind: signal.kind.clone(),
            occurred: signal.occurred_at(arrived),
            is_timed: stated_time_unless_date_only(compiled, signal)
                .is_some_and(|time| time <= arrived),
        }
    }

    /// Whether the sender gave the time in whole seconds.
    pub fn is_whole_second(&self) -> bool {
        self.is_timed && is_whole_second(self.occurred)
    }
}

/// When a step occurred, as precisely as that is known.
#[derive(Clone, Copy, Debug)]
pub(super) struct Occurrence {
    pub time: Time,
    /// The latest that it can have occurred.
    pub latest: Time,
    /// The number of one of its events, if it is in the timeline that has been read.
    pub event: Option<u64>,
    ties: Ties,
    /// The hashes of the signal that caused the step, and of its source.
    cause: Option<(u64, u64)>,
}

/// The times of its second with which a step ties.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ties {
    None,
    WholeSeconds,
    All,
}

impl Occurrence {
    /// A step with these times. `cause` counts only if the step has taken its time from it.
    pub fn new(compiled: &CompiledJourney, times: EventTimes, cause: Option<&SignalRef>) -> Self {
        let time = times.occurred;
        let cause = cause.filter(|signal| signal.occurred == time);
        let ties = match cause {
            _ if is_date_only(compiled, time) => Ties::None,
            Some(signal) if signal.is_own => Ties::None,
            Some(signal) if signal.is_whole_second() => Ties::All,
            // Sojourn has derived this time from a signal's, as when that made the customer join an
            // audience. That signal certainly came first.
            None if is_whole_second(time) => Ties::None,
            _ => Ties::WholeSeconds,
        };

        Occurrence {
            time,
            latest: latest_possible_event_time(compiled, times),
            event: None,
            ties,
            cause: cause.map(|signal| (signal.hash, signal.source_hash)),
        }
    }

    /// A manual move, which looks back at nothing.
    pub fn without_ties(self) -> Self {
        Occurrence { ties: Ties::None, ..self }
    }

    /// Whether a signal certainly occurred after this step.
    pub fn precedes(&self, signal: &SignalRef) -> bool {
        signal.occurred > self.latest
    }

    /// Whether another signal of the same second may have occurred after this step.
    pub fn ties_with(&self, signal: &SignalRef) -> bool {
        if start_of_second(signal.occurred) != start_of_second(self.time)
            || self.cause.is_some_and(|(hash, _)| hash == signal.hash)
        {
            return false;
        }

        match self.ties {
            Ties::None => false,
            Ties::WholeSeconds => signal.is_whole_second(),
            Ties::All => !self.outranks(signal),
        }
    }

    /// Whether one hook has sent both signals, and has ranked the other one first.
    fn outranks(&self, signal: &SignalRef) -> bool {
        signal.is_whole_second()
            && signal.occurred < self.time
            && self.cause.is_some_and(|(_, source)| source == signal.source_hash)
    }
}
