//! Computes the expected results of the loan journey from a plain transition table. It shares no
//! code with the server, so the two are unlikely to share a bug.

use crate::data::Row;
use anyhow::{Context, Result};
use std::collections::{BTreeMap, HashMap};

/// Each transition's source stage, event and target stage.
const TRANSITIONS: &[(&str, &str, &str)] = &[
    ("submitted", "A_PARTLYSUBMITTED", "partly_submitted"),
    ("submitted", "A_DECLINED", "declined"),
    ("partly_submitted", "A_PREACCEPTED", "preaccepted"),
    ("partly_submitted", "A_DECLINED", "declined"),
    ("partly_submitted", "A_CANCELLED", "cancelled"),
    ("preaccepted", "A_ACCEPTED", "accepted"),
    ("preaccepted", "A_DECLINED", "declined"),
    ("preaccepted", "A_CANCELLED", "cancelled"),
    ("accepted", "O_SENT", "offer_sent"),
    ("accepted", "A_DECLINED", "declined"),
    ("accepted", "A_CANCELLED", "cancelled"),
    ("offer_sent", "O_SENT_BACK", "offer_returned"),
    ("offer_sent", "O_CANCELLED", "accepted"),
    ("offer_sent", "A_DECLINED", "declined"),
    ("offer_sent", "A_CANCELLED", "cancelled"),
    ("offer_returned", "A_APPROVED", "approved"),
    ("offer_returned", "O_CANCELLED", "accepted"),
    ("offer_returned", "A_DECLINED", "declined"),
    ("offer_returned", "A_CANCELLED", "cancelled"),
];
/// The end stages and their outcomes.
const END_STAGES: &[(&str, &str)] =
    &[("approved", "converted"), ("declined", "lost"), ("cancelled", "lost")];
/// The entry event and the first stage.
const ENTRY: (&str, &str) = ("A_SUBMITTED", "submitted");

/// A visit's stage and start time, in microseconds.
pub type Stay = (String, i64);

/// The expected results of importing a log.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ExpectedResults {
    /// The number of rows per outcome. A repeated row is a `duplicate`.
    pub fates: BTreeMap<String, u64>,
    /// Like `fates`, but a repeated row counts as its original outcome.
    pub first_fates: BTreeMap<String, u64>,
    /// The number of customers in each stage, including end stages.
    pub here: BTreeMap<String, u64>,
    /// The number of visits to each stage.
    pub entered: BTreeMap<String, u64>,
    /// How long completed visits lasted, by stage, in microseconds, sorted.
    pub stays: BTreeMap<String, Vec<i64>>,
    /// The number of ended executions, by outcome and stage.
    pub outcomes: BTreeMap<(String, String), u64>,
    /// The number of transitions, by source and target stage.
    pub flows: BTreeMap<(String, String), u64>,
    /// Each application's visits, in order.
    pub applications: BTreeMap<String, Vec<Stay>>,
    /// Each row's outcome, in order. A repeated row has its original outcome.
    pub rows: Vec<&'static str>,
}

impl ExpectedResults {
    /// Replays the rows in file order.
    pub fn from_rows(rows: &[Row]) -> Result<ExpectedResults> {
        let mut all = ExpectedResults::default();
        let mut known: HashMap<(&str, &str), &'static str> = HashMap::new();
        for row in rows {
            let event = (row.application.as_str(), row.event.as_str());
            let (first, fate) = match known.get(&event) {
                Some(first) => (*first, "duplicate"),
                None => {
                    let fate = all.apply_row(row)?;
                    // A signal that matches no customer is not stored, so a repeat is processed
                    // again.
                    if fate != "no_match" {
                        known.insert(event, fate);
                    }
                    (fate, fate)
                }
            };

            all.rows.push(first);
            *all.fates.entry(fate.to_owned()).or_default() += 1;
            *all.first_fates.entry(first.to_owned()).or_default() += 1;
        }

        for stays in all.applications.values() {
            if let Some((stage, _)) = stays.last() {
                *all.here.entry(stage.clone()).or_default() += 1;
                if let Some(outcome) = outcome_of(stage) {
                    let key = (outcome.to_owned(), stage.clone());
                    *all.outcomes.entry(key).or_default() += 1;
                }
            }
        }
        all.stays.values_mut().for_each(|s| s.sort_unstable());
        Ok(all)
    }

    fn apply_row(&mut self, row: &Row) -> Result<&'static str> {
        let time: jiff::Timestamp = row
            .time
            .parse()
            .with_context(|| format!("event {}: its time is {:?}", row.event, row.time))?;
        let now = time.as_microsecond();

        let (begin, first) = ENTRY;
        let Some(stays) = self.applications.get_mut(&row.application) else {
            if row.activity != begin {
                return Ok("no_match");
            }
            let stays = vec![(first.to_owned(), now)];
            self.applications.insert(row.application.clone(), stays);
            *self.entered.entry(first.to_owned()).or_default() += 1;
            return Ok("started");
        };

        let Some((stage, since)) = stays.last().cloned() else {
            return Ok("no_match");
        };
        if outcome_of(&stage).is_some() {
            return Ok(if row.activity == begin { "refused" } else { "ended" });
        }
        let transition =
            TRANSITIONS.iter().find(|(from, on, _)| *from == stage && *on == row.activity);
        let Some((_, _, to)) = transition else {
            return Ok("unmatched");
        };

        stays.push(((*to).to_owned(), now));
        *self.entered.entry((*to).to_owned()).or_default() += 1;
        self.stays
            .entry(stage.clone())
            .or_default()
            // A late event must not make the duration negative.
            .push((now - since).max(0));
        *self.flows.entry((stage, (*to).to_owned())).or_default() += 1;
        Ok("moved")
    }

    /// The number of rows with this outcome. Repeats count only as `duplicate`.
    pub fn rows_with_fate(&self, fate: &str) -> u64 {
        self.fates.get(fate).copied().unwrap_or_default()
    }

    /// The sorted names of all stages, including end stages.
    pub fn stages() -> Vec<&'static str> {
        let mut names: Vec<&str> =
            TRANSITIONS.iter().flat_map(|(from, _, to)| [*from, *to]).collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    /// The event and target of each transition from a stage, in order of precedence.
    pub fn transitions_from(stage: &str) -> Vec<(&'static str, &'static str)> {
        TRANSITIONS
            .iter()
            .filter(|(from, _, _)| *from == stage)
            .map(|(_, on, to)| (*on, *to))
            .collect()
    }

    /// The durations of completed visits by stage, as Path Finder computes them. It treats an
    /// out-of-order transition as simultaneous with the previous one, so that the visits add up to
    /// the path's duration.
    pub fn path_stays(&self) -> BTreeMap<&str, Vec<i64>> {
        let mut all: BTreeMap<&str, Vec<i64>> = BTreeMap::new();
        for stays in self.applications.values() {
            let mut latest = i64::MIN;
            for ((stage, entered), (_, left)) in stays.iter().zip(&stays[1..]) {
                latest = latest.max(*entered);
                all.entry(stage).or_default().push((left - latest).max(0));
            }
        }
        all
    }

    /// The mean duration of a stage's completed visits, in seconds.
    pub fn mean(&self, stage: &str) -> Option<f64> {
        let stays = self.stays.get(stage).filter(|s| !s.is_empty())?;
        let sum: i128 = stays.iter().map(|s| i128::from(*s)).sum();
        Some(sum as f64 / stays.len() as f64 / 1e6)
    }

    /// The lower and upper median duration, in seconds. They can differ only for an even number of
    /// visits.
    pub fn median(&self, stage: &str) -> Option<(f64, f64)> {
        let stays = self.stays.get(stage).filter(|s| !s.is_empty())?;
        let at = |i: usize| stays[i] as f64 / 1e6;
        Some((at((stays.len() - 1) / 2), at(stays.len() / 2)))
    }
}

fn outcome_of(stage: &str) -> Option<&'static str> {
    END_STAGES.iter().find(|(s, _)| *s == stage).map(|(_, o)| *o)
}
