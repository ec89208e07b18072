//! Variants: the distinct activity sequences, and the number of cases with each.

use super::statistics::{share, sort_and_summarise};
use super::types;
use crate::log::{Activity, Log};
use sha2::{Digest as _, Sha256};
use std::collections::HashMap;

/// The default number of variants to list.
const DEFAULT_VARIANTS_LISTED: usize = 200;

/// All variants, most frequent first. Ties are ordered lexicographically by activity name.
pub(super) struct Variants {
    pub all: Vec<Variant>,
    /// For each case, the index of its variant in `all`.
    pub of_case: Vec<u32>,
}

pub(super) struct Variant {
    pub path: Box<[Activity]>,
    pub cases: u64,
}

impl Variants {
    pub fn new(log: &Log) -> Variants {
        let mut places: HashMap<Box<[Activity]>, u32> = HashMap::new();
        let mut cases: Vec<u64> = Vec::new();
        let mut of_case = Vec::with_capacity(log.case_count());
        log.for_each_case(|case| {
            let place = match places.get(case.activities) {
                Some(place) => *place,
                None => {
                    let place = cases.len() as u32;
                    places.insert(case.activities.into(), place);
                    cases.push(0);
                    place
                }
            };
            cases[place as usize] += 1;
            of_case.push(place);
        });

        let mut all: Vec<(Variant, u32)> = places
            .into_iter()
            .map(|(path, place)| {
                let cases = cases[place as usize];
                (Variant { path, cases }, place)
            })
            .collect();
        all.sort_unstable_by(|(a, _), (b, _)| {
            b.cases.cmp(&a.cases).then_with(|| a.path.cmp(&b.path))
        });

        let mut sorted = vec![0; all.len()];
        for (new, (_, old)) in (0..).zip(&all) {
            sorted[*old as usize] = new;
        }
        for place in &mut of_case {
            *place = sorted[*place as usize];
        }

        Variants { all: all.into_iter().map(|(variant, _)| variant).collect(), of_case }
    }

    pub fn len(&self) -> usize {
        self.all.len()
    }

    /// How many of the most frequent variants are needed to cover 80% of the cases.
    pub fn count_covering_80_percent(&self) -> usize {
        let all: u64 = self.all.iter().map(|variant| variant.cases).sum();
        let mut covered = 0;
        let enough = self.all.iter().position(|variant| {
            covered += variant.cases;
            covered * 10 >= all * 8
        });
        enough.map_or(0, |at| at + 1)
    }

    /// The SHA-256 of a text with one line per variant, giving its number of cases and its
    /// activities.
    fn hash(&self, log: &Log) -> String {
        let mut hash = Sha256::new();
        for variant in &self.all {
            hash.update(variant.cases.to_string());
            let mut before = "\t";
            for activity in &variant.path {
                hash.update(before);
                hash.update(log.name(*activity));
                before = "\u{1f}";
            }
            hash.update("\n");
        }
        hex::encode(hash.finalize())
    }
}

pub(super) fn report(log: &Log, listed: Option<usize>) -> types::Variants {
    let variants = Variants::new(log);
    let listed = listed.unwrap_or(DEFAULT_VARIANTS_LISTED).min(variants.len());

    let mut durations = vec![Vec::new(); listed];
    let mut number = 0;
    log.for_each_case(|case| {
        if let Some(durations) = durations.get_mut(variants.of_case[number] as usize) {
            durations.push(case.duration());
        }
        number += 1;
    });

    let mut covered = 0;
    let top = variants.all.iter().zip(durations).map(|(variant, mut durations)| {
        covered += variant.cases;
        let times = sort_and_summarise(&mut durations);
        // Every variant has a case, so none of these is missing.
        types::Variant {
            path: variant.path.iter().map(|activity| log.name(*activity).to_owned()).collect(),
            count: variant.cases,
            cum_share: share(covered, log.case_count() as u64).unwrap_or_default(),
            mean: times.mean.unwrap_or_default(),
            median: times.median.unwrap_or_default(),
        }
    });

    types::Variants {
        total: variants.len() as u64,
        singletons: variants.all.iter().filter(|v| v.cases == 1).count() as u64,
        needed_for_80pct_cases: variants.count_covering_80_percent() as u64,
        sha256: variants.hash(log),
        top: top.collect(),
    }
}
