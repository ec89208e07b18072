//! Counts the incidents caused by imported signals, by cause.

use super::{Output, show};
use futures_util::StreamExt as _;
use serde_json::{Value, json};
use sojourn_proto::v1;
use sojourn_sdk::{Client, Receipt};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

/// The maximum number of distinct causes to track. Further ones are only counted.
const MAX_CAUSES_TRACKED: usize = 1_000;
/// The maximum number of causes to print.
const MAX_CAUSES_SHOWN: usize = 10;
/// The maximum number of executions with incidents to fetch.
const MAX_EXECUTIONS_FETCHED: usize = 10_000;

/// Incident counts by journey, location in its definition, and message.
#[derive(Debug, Default)]
pub(super) struct IncidentCounts {
    all: u64,
    kinds: BTreeMap<(String, String, String), u64>,
}

impl IncidentCounts {
    pub fn add(&mut self, journey: &str, place: &str, message: &str) {
        self.all += 1;
        let kind = (journey.to_owned(), place.to_owned(), message.to_owned());
        if self.kinds.len() < MAX_CAUSES_TRACKED || self.kinds.contains_key(&kind) {
            *self.kinds.entry(kind).or_default() += 1;
        }
    }

    /// Returns the causes with their counts, most frequent first.
    fn causes_by_frequency(&self) -> Vec<(&(String, String, String), u64)> {
        let mut kinds: Vec<_> = self.kinds.iter().map(|(kind, count)| (kind, *count)).collect();
        kinds.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        kinds
    }

    pub fn json(&self) -> Value {
        let kind = |((journey, place, message), count): (&(String, String, String), u64)| json!({ "journey": journey, "place": place, "message": message, "count": count });
        self.causes_by_frequency().into_iter().map(kind).collect()
    }

    /// Prints one line per cause.
    pub fn print(&self, output: &mut Output) {
        if self.all == 0 {
            return;
        }
        let what = if self.all == 1 { "incident" } else { "incidents" };
        output.talk(format_args!("warning: {} {what}:", show::count(self.all)));
        let kinds = self.causes_by_frequency();
        for ((journey, place, message), count) in kinds.iter().take(MAX_CAUSES_SHOWN) {
            output.talk(format_args!("  {} × {journey}: {place}: {message}", show::count(*count)));
        }
        if kinds.len() > MAX_CAUSES_SHOWN {
            output.talk("  … and others");
        }
    }
}

/// The executions that an import's signals affected.
#[derive(Debug, Default)]
pub(super) struct AffectedExecutions {
    journeys: BTreeSet<String>,
    executions: HashSet<u64>,
}

fn hash_execution_id(execution: &str) -> u64 {
    let mut hash = DefaultHasher::new();
    execution.hash(&mut hash);
    hash.finish()
}

impl AffectedExecutions {
    pub fn add_from_receipt(&mut self, receipt: &Receipt) {
        for part in receipt.parts.iter().filter(|part| !part.execution.is_empty()) {
            if !self.journeys.contains(&part.journey) {
                self.journeys.insert(part.journey.clone());
            }
            self.executions.insert(hash_execution_id(&part.execution));
        }
    }

    /// The incidents that these executions have now.
    pub async fn fetch_incidents(&self, client: &Client, output: &mut Output) -> IncidentCounts {
        let mut incidents = IncidentCounts::default();
        if self.executions.is_empty() {
            return incidents;
        }

        let filter = v1::ExecutionFilter {
            journeys: self.journeys.iter().cloned().collect(),
            incident: Some(true),
            ..Default::default()
        };
        let request = v1::ListExecutionsRequest {
            filter: Some(filter),
            page_size: 1_000,
            ..Default::default()
        };

        let mut found = std::pin::pin!(client.list_by(request).take(MAX_EXECUTIONS_FETCHED));
        while let Some(execution) = found.next().await {
            match execution {
                Ok(execution) if self.executions.contains(&hash_execution_id(&execution.id)) => {
                    if let Some(incident) = execution.incident {
                        incidents.add(&execution.journey, &incident.place, &incident.message);
                    }
                }
                Ok(_) => {}
                Err(e) => {
                    output.talk(format_args!("note: could not check for incidents: {e}"));
                    break;
                }
            }
        }
        incidents
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_frequent_incident_cause_is_listed_first() {
        let mut incidents = IncidentCounts::default();
        let (mut output, captured) = Output::captured();
        incidents.print(&mut output);
        assert_eq!(captured.talk(), "");
        incidents.add("a", "x", "one");
        incidents.add("a", "y", "two");
        incidents.add("a", "y", "two");
        incidents.print(&mut output);
        assert_eq!(captured.talk(), "warning: 3 incidents:\n  2 × a: y: two\n  1 × a: x: one\n");
        assert_eq!(incidents.json()[0]["count"], 2);
    }
}
