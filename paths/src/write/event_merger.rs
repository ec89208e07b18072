//! Merges the copies of an event that a reader yields once per case.

use crate::read::{Event, key};
use std::collections::HashSet;

#[derive(Default)]
pub(super) struct EventMerger {
    last: Option<MultiCaseEvent>,
    count: u64,
}

/// An event with all its cases.
pub(super) struct MultiCaseEvent {
    pub id: String,
    pub event: Event,
    cases: Vec<String>,
}

impl MultiCaseEvent {
    /// The names of its cases, each once.
    pub fn cases(&self) -> impl Iterator<Item = &str> {
        let mut seen = HashSet::new();
        self.cases.iter().map(String::as_str).filter(move |name| seen.insert(*name))
    }
}

impl EventMerger {
    /// Merges an event into the pending one if it is a copy. Otherwise, returns the pending event
    /// and holds the new one.
    pub fn add(&mut self, event: &Event) -> Option<MultiCaseEvent> {
        let case = event.case.iter().map(|case| case.name.text.clone());
        let id = event.get(key::ID).filter(|id| !id.text.is_empty());
        if let Some(last) = &mut self.last
            && id.is_some()
            && last.event.attributes == event.attributes
        {
            last.cases.extend(case);
            return None;
        }
        self.count += 1;
        let next = MultiCaseEvent {
            id: id.map_or_else(|| format!("event-{}", self.count), |id| id.text.clone()),
            event: event.clone(),
            cases: case.collect(),
        };
        self.last.replace(next)
    }

    /// Returns the event that is still pending at the end of the log.
    pub fn finish(&mut self) -> Option<MultiCaseEvent> {
        self.last.take()
    }
}
