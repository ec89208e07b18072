//! Counts the incidents caused by imported signals, by cause.

use super::{Output, show};
use futures_util::{StreamExt as _, TryStreamExt as _};
use serde_json::{Value, json};
use sojourn_proto::v1;
use sojourn_sdk::{Client, Error};
use std::collections::{BTreeMap, HashSet};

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

/// The incidents that executions had before an import.
pub(super) struct KnownIncidents(HashSet<(String, String, String)>);

impl KnownIncidents {
    /// Without the permission to list executions, none is known.
    pub async fn fetch(client: &Client) -> KnownIncidents {
        let found = fetch_incidents(client, &[]).await.unwrap_or_default();
        let keys =
            found.into_iter().map(|(id, _, incident)| (id, incident.place, incident.message));
        KnownIncidents(keys.collect())
    }

    /// The incidents that have arisen in these journeys since.
    pub async fn fetch_new(
        &self,
        client: &Client,
        journeys: &[String],
        output: &mut Output,
    ) -> IncidentCounts {
        let mut incidents = IncidentCounts::default();
        if journeys.is_empty() {
            return incidents;
        }

        let found = fetch_incidents(client, journeys).await.unwrap_or_else(|error| {
            output.talk(format_args!("note: could not check for incidents: {error}"));
            Vec::new()
        });
        for (id, journey, v1::IncidentInfo { place, message, .. }) in found {
            if !self.0.contains(&(id, place.clone(), message.clone())) {
                incidents.add(&journey, &place, &message);
            }
        }
        incidents
    }
}

/// The ID, journey and incident of each execution that has one. No `journeys` means all.
async fn fetch_incidents(
    client: &Client,
    journeys: &[String],
) -> Result<Vec<(String, String, v1::IncidentInfo)>, Error> {
    let filter = v1::ExecutionFilter {
        journeys: journeys.to_vec(),
        incident: Some(true),
        ..Default::default()
    };
    let request =
        v1::ListExecutionsRequest { filter: Some(filter), page_size: 1_000, ..Default::default() };

    let executions = client.list_by(request).take(MAX_EXECUTIONS_FETCHED);
    let incident = |one: v1::Execution| (one.id, one.journey, one.incident.unwrap_or_default());
    executions.map_ok(incident).try_collect().await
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
