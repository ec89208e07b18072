//! Groups a customer's runs by journey.

use crate::customers::customer::Run;
use crate::customers::is_generated_journey;
use xxhash_rust::xxh3::xxh3_64;

const HASH_BUCKETS: usize = 1_024;

/// The runs of one journey. Most journeys have one, which needs no allocation.
pub(super) enum Runs<'a> {
    AtMostOne(Option<&'a Run>),
    Several(Vec<&'a Run>),
}

impl<'a> Runs<'a> {
    pub fn as_slice(&self) -> &[&'a Run] {
        match self {
            Runs::AtMostOne(run) => run.as_slice(),
            Runs::Several(runs) => runs,
        }
    }

    fn extend(&mut self, run: Option<&'a Run>) {
        match self {
            Runs::AtMostOne(first) => {
                *self = Runs::Several(first.iter().copied().chain(run).collect())
            }
            Runs::Several(runs) => runs.extend(run),
        }
    }
}

/// Groups `runs` by journey, in order of first appearance, and appends an empty group for each
/// other `listening` journey.
pub(super) fn group_by_journey<'a>(
    runs: &'a [Run],
    listening: &'a [String],
) -> Vec<(&'a str, Runs<'a>)> {
    let mut groups: Vec<(&str, Runs<'_>)> = Vec::with_capacity(runs.len() + listening.len());

    // Most journeys have one run. A hash that has not been seen proves that the journey is new,
    // which saves searching `groups`.
    let mut seen = [false; HASH_BUCKETS];
    let mut add = |journey: &'a str, run: Option<&'a Run>| {
        let hash = xxh3_64(journey.as_bytes()) as usize % HASH_BUCKETS;
        if std::mem::replace(&mut seen[hash], true)
            && let Some((_, known)) = groups.iter_mut().find(|group| group.0 == journey)
        {
            known.extend(run);
        } else {
            groups.push((journey, Runs::AtMostOne(run)));
        }
    };

    // Skip ended runs of generated journeys, or every receipt would list all the customer's
    // broadcasts. A separate pass lets the CPU fetch many runs from memory at once.
    let mut listed = Vec::with_capacity(runs.len());
    listed.extend(runs.iter().filter(|run| {
        !is_generated_journey(&run.journey) || run.is_active() || listening.contains(&run.journey)
    }));

    for run in listed {
        add(&run.journey, Some(run));
    }
    for journey in listening {
        add(journey, None);
    }
    groups
}
