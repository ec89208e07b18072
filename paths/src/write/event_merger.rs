//! Merges the copies of an event that a reader yields once per case.

use crate::read::{Event, key};
use std::collections::HashSet;

#[derive(Default)]
pub(super) struct Together {
    last: Option<Shared>,
    count: u64,
}

/// An event with all its cases.
pub(super) struct Shared {
    pub id: String,
    pub event: Event,
    cases: Vec<String>,
}

impl Shared {
    /// The names of its cases, each once.
    pub fn cases(&self) -> impl Iterator<Item = &str> {
        let mut seen = HashSet::new();
        self.cases.iter().map(String::as_str).filter(move |name| seen.insert(*name))
    }
}

impl Together {
    /// Merges an event into the pending one if it is a copy. Otherwise, returns the pending event
    /// and holds the new one.
    pub fn add(&mut self, event: &Event) -> Option<Shared> {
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
        let next = Shared {
            id: id.map_or_else(|| format!("event-{}", self.count), |id| id.text.clone()),
            event: event.clone(),
            cases: case.collect(),
        };
        self.last.replace(next)
    }

    /// Returns the event that is still pending at the end of the log.
    pub fn end(&mut self) -> Option<Shared> {
        self.last.take()
    }
}
