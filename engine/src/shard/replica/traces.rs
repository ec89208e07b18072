//! Traces: the types and times of each customer's signals, stored in their record. This module
//! holds the numbering of types that a shard's customers share.
//!
//! Types are numbered as decisions are applied, in order of first appearance. Code that applies
//! decisions in another order, such as a rebuild from history, must load the numbers first.

use crate::hashing::HashMap;
use crate::limits::{MAX_EVENTS_PER_TRACE, MAX_TRACED_SIGNAL_TYPES};
use crate::shard::decision::Decision;
use crate::shard::replica::customer::CustomerState;
use sojourn_proto::stored::ShardMeta;
use sojourn_proto::stored::cause::Cause;
use std::collections::BTreeMap;

/// The type numbers and counters that a shard's traces share.
#[derive(Clone, Debug, Default)]
pub struct Traces {
    /// The signal types, numbered from 1.
    names: Vec<String>,
    numbers: HashMap<String, u32>,
    /// The log index of the first traced signal, or 0.
    since: u64,
    /// The number of events dropped from full traces. It is kept per workspace, so that no
    /// workspace can see another's activity.
    dropped: BTreeMap<String, u64>,
}

impl Traces {
    pub fn from_meta(meta: &ShardMeta) -> Traces {
        let numbers = (1..).zip(&meta.types);
        Traces {
            names: meta.types.clone(),
            numbers: numbers.map(|(at, name)| (name.clone(), at)).collect(),
            since: meta.trace_since,
            dropped: meta.trace_dropped.clone(),
        }
    }

    pub fn to_meta(&self, meta: &mut ShardMeta) {
        meta.types.clone_from(&self.names);
        meta.trace_since = self.since;
        meta.trace_dropped.clone_from(&self.dropped);
    }

    /// The signal types, numbered from 1. Types beyond the limit share the number 0.
    pub fn types(&self) -> &[String] {
        &self.names
    }

    /// The log index of the first traced signal, or 0.
    pub fn first_traced_index(&self) -> u64 {
        self.since
    }

    /// Adds a decision's signal to its customer's trace, if the owner marked the decision as
    /// `traced`.
    pub fn add(&mut self, customer: &mut CustomerState, decision: &Decision, index: u64) {
        let Cause::Signal(signal) = &decision.cause else {
            return;
        };
        if !decision.traced {
            return;
        }
        if self.since == 0 {
            self.since = index;
        }
        let number = self.intern_signal_type(&signal.r#type);
        let time = decision.occurred.0;
        let dropped = customer.trace.insert(number, time, MAX_EVENTS_PER_TRACE) as u64;
        if dropped > 0 {
            let workspace = decision.workspace.clone();
            *self.dropped.entry(workspace).or_default() += dropped;
        }
    }

    /// The number of a signal type, or 0 if it has none.
    pub(crate) fn signal_type_number(&self, name: &str) -> u32 {
        self.numbers.get(name).copied().unwrap_or(0)
    }

    fn intern_signal_type(&mut self, name: &str) -> u32 {
        if let Some(number) = self.numbers.get(name) {
            return *number;
        }
        if self.names.len() >= MAX_TRACED_SIGNAL_TYPES {
            return 0;
        }
        self.names.push(name.to_owned());
        let number = self.names.len() as u32;
        self.numbers.insert(name.to_owned(), number);
        number
    }

    /// Feeds the state to a hash. Without traces it adds nothing, so the hash matches that of
    /// earlier releases.
    pub fn hash_into(&self, mut update: impl FnMut(&[u8])) {
        if self.since > 0 {
            for name in &self.names {
                update(name.as_bytes());
                update(&[0]);
            }
            update(&self.since.to_be_bytes());
            for (workspace, dropped) in &self.dropped {
                update(workspace.as_bytes());
                update(&dropped.to_be_bytes());
            }
        }
    }
}
