//! The clients' calls and the final state of a chaos run, which are the input of
//! [`crate::invariants::history`].
//!
//! Unless noted, times are microseconds since the start of the run, on a monotonic clock.

use crate::hook::ReceivedWebhook;
use sojourn_client::wire::TimelineEntry;
use sojourn_client::wire::timeline_entry::cause::Cause;
use sojourn_client::{Error, Identifier, Outcome, Receipt};
use std::collections::BTreeMap;

/// The name of the journey that every customer in a chaos run follows.
pub const JOURNEY: &str = "chaos";
/// The source of every signal.
pub const SOURCE: &str = "chaos";

/// The outcome of one attempt to send a signal.
#[derive(Clone, Debug, PartialEq)]
pub enum Answer {
    /// The signal was processed.
    Receipt(Box<Receipt>),
    /// The signal was definitely not processed: it was invalid, or no node accepted it.
    Refused(String),
    /// The signal may have been processed.
    Unknown(String),
}

impl Answer {
    /// Classifies a result from the SDK.
    pub fn from_result(answer: Result<Outcome, Error>) -> Answer {
        match answer {
            Ok(Outcome::Done(receipt)) => Answer::Receipt(Box::new(receipt)),
            Ok(Outcome::Refused(error)) => Answer::Refused(error.to_string()),
            Ok(Outcome::Unknown(error)) => Answer::Unknown(error.to_string()),
            Err(error) if error.is_unknown() => Answer::Unknown(error.to_string()),
            Err(error) => Answer::Refused(error.to_string()),
        }
    }

    /// The receipt, unless the signal matched no customer and was therefore not stored.
    pub fn stored_receipt(&self) -> Option<&Receipt> {
        match self {
            Answer::Receipt(receipt) if !receipt.no_match => Some(receipt),
            _ => None,
        }
    }
}

/// One attempt to send a signal. Several attempts may share an ID.
#[derive(Clone, Debug, PartialEq)]
pub struct Attempt {
    pub customer: usize,
    /// The signal's ID, which no other customer's signal has.
    pub id: String,
    /// The index of the client that sent the signal.
    pub client: usize,
    /// The sequence number within that client.
    pub number: u64,
    /// When the signal was enqueued.
    pub begun: u64,
    /// When the call returned.
    pub ended: u64,
    pub answer: Answer,
    /// Whether the signal is deliberately invalid.
    pub wrong: bool,
}

/// The result of a linearizable read of a customer's latest execution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct ExecutionRead {
    /// The run number, or 0 if there is no execution.
    pub run: u32,
    /// The number of events so far.
    pub events: u64,
}

/// One read of a customer.
#[derive(Clone, Debug, PartialEq)]
pub struct CustomerRead {
    pub customer: usize,
    pub client: usize,
    /// When the call started.
    pub begun: u64,
    /// When the call returned.
    pub ended: u64,
    /// The result with its index in the shard's log, or the error.
    pub saw: Result<(ExecutionRead, u64), String>,
}

/// Every call that the clients made.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// Indexed by customer number.
    pub customers: Vec<Identifier>,
    /// Every attempt to send a signal, in order of completion.
    pub attempts: Vec<Attempt>,
    /// Every read, in order of completion.
    pub reads: Vec<CustomerRead>,
}

impl History {
    /// Groups the attempts by customer and signal ID, in order of their start.
    pub fn by_signal(&self) -> BTreeMap<(usize, &str), Vec<&Attempt>> {
        let mut all: BTreeMap<(usize, &str), Vec<&Attempt>> = BTreeMap::new();
        for attempt in &self.attempts {
            let of = all.entry((attempt.customer, &attempt.id)).or_default();
            of.push(attempt);
        }
        all.values_mut().for_each(|of| of.sort_by_key(|a| a.begun));
        all
    }

    /// A customer's identifier, or a placeholder if the number is unknown.
    pub fn name(&self, customer: usize) -> Identifier {
        let unknown = || Identifier::new("nobody", customer.to_string());
        self.customers.get(customer).cloned().unwrap_or_else(unknown)
    }
}

/// The state at the end of a run.
#[derive(Clone, Debug, Default)]
pub struct FinalState {
    /// Each customer's timeline, oldest entry first.
    pub timelines: BTreeMap<usize, Vec<TimelineEntry>>,
    /// The webhooks that were received.
    pub got: Vec<ReceivedWebhook>,
    /// When the state was read, in microseconds since 1970.
    pub read_at: i64,
    /// How far ahead a node's clock may have been, in microseconds.
    pub ahead: i64,
}

impl FinalState {
    /// A customer's timeline.
    pub fn timeline_of(&self, customer: usize) -> &[TimelineEntry] {
        self.timelines.get(&customer).map_or(&[], Vec::as_slice)
    }

    /// Every index at which each signal occurs in its customer's timeline.
    pub fn signal_indexes(&self) -> BTreeMap<(usize, &str), Vec<usize>> {
        let mut places: BTreeMap<(usize, &str), Vec<usize>> = BTreeMap::new();
        for (customer, entries) in &self.timelines {
            for (place, entry) in entries.iter().enumerate() {
                if let Some(id) = signal_of(entry) {
                    places.entry((*customer, id)).or_default().push(place);
                }
            }
        }
        places
    }

    /// Splits a customer's timeline by execution.
    pub fn executions(&self, customer: usize) -> BTreeMap<&str, Vec<TimelineEntry>> {
        let mut executions: BTreeMap<&str, Vec<TimelineEntry>> = BTreeMap::new();
        for entry in self.timeline_of(customer) {
            for part in entry.parts.iter().filter(|p| !p.execution.is_empty()) {
                let mut only = entry.clone();
                only.parts = vec![part.clone()];
                executions.entry(&part.execution).or_default().push(only);
            }
        }
        executions
    }
}

/// The ID of the signal that caused an entry, if any.
pub fn signal_of(entry: &TimelineEntry) -> Option<&str> {
    match entry.cause.as_ref()?.cause.as_ref()? {
        Cause::Signal(signal) => Some(&signal.id),
        _ => None,
    }
}

/// The execution's run and event count after an entry, or `None` if the entry has no events.
pub fn execution_state_after(entry: &TimelineEntry) -> Option<ExecutionRead> {
    let last = |part: &sojourn_client::wire::ExecutionEvents| {
        let run = part.execution.rsplit('-').next()?.parse().ok()?;
        // Events are numbered from 0.
        let events = part.events.iter().map(|e| e.number).max()? + 1;
        Some(ExecutionRead { run, events })
    };
    entry.parts.iter().filter_map(last).max()
}
