//! Variants: the distinct activity sequences, and the number of cases with each.

use super::durations::Durations;
use super::merge::Merge;
use super::statistics::share;
use super::{QueryScope, ReportError, types};
use crate::log::{Activity, Case, Log};
use sha2::{Digest as _, Sha256};
use std::collections::HashMap;
use std::sync::Arc;

/// The default number of variants to list.
const DEFAULT_VARIANTS_LISTED: usize = 200;

/// A partial result for each distinct path.
#[derive(Clone, Default)]
pub(crate) struct PathMap<V> {
    /// The name of each activity number in `paths`.
    names: Vec<Box<str>>,
    paths: HashMap<Box<[Activity]>, V>,
}

/// The number of cases that took each path.
pub(crate) type PathCounts = PathMap<u64>;

impl<V: Default> PathMap<V> {
    /// A map without paths, for those of this log.
    pub fn empty(log: &Log) -> PathMap<V> {
        PathMap { names: log.names().to_vec(), paths: HashMap::new() }
    }

    fn collect(log: &Log, add: impl Fn(&mut V, &Case<'_>)) -> PathMap<V> {
        let mut map = PathMap::empty(log);
        log.for_each_case(|case| map.update(case.activities, |value| add(value, case)));
        map
    }

    /// Changes a path's value, which starts as the default.
    pub fn update(&mut self, path: &[Activity], change: impl FnOnce(&mut V)) {
        match self.paths.get_mut(path) {
            Some(value) => change(value),
            None => change(self.paths.entry(path.into()).or_default()),
        }
    }

    /// The name of each activity number in [`Self::paths`], in no particular order.
    pub fn names(&self) -> &[Box<str>] {
        &self.names
    }

    pub fn paths(&self) -> impl Iterator<Item = (&[Activity], &V)> {
        self.paths.iter().map(|(path, value)| (&**path, value))
    }

    /// Ranks the paths, and returns their values in the same order.
    fn rank_by(self, cases: impl Fn(&V) -> u64) -> (RankedPaths, Vec<V>) {
        let mut names = self.names.clone();
        names.sort_unstable();
        let sorted_number = |name| names.partition_point(|other| other < name) as Activity;
        let numbers = Vec::from_iter(self.names.iter().map(sorted_number));

        let mut ranked = Vec::from_iter(self.paths.into_iter().map(|(path, value)| {
            (Variant { path: renumber(path, &numbers), cases: cases(&value) }, value)
        }));
        ranked.sort_unstable_by(|(a, _), (b, _)| {
            b.cases.cmp(&a.cases).then_with(|| a.path.cmp(&b.path))
        });
        let (all, values) = ranked.into_iter().unzip();
        (RankedPaths { names, all }, values)
    }
}

impl PathCounts {
    pub fn new(log: &Log) -> PathCounts {
        PathMap::collect(log, |cases: &mut u64, _| *cases += 1)
    }

    pub fn into_ranked(self) -> RankedPaths {
        self.rank_by(|cases| *cases).0
    }
}

impl<V: Merge> Merge for PathMap<V> {
    fn merge(&mut self, other: Self) {
        let known: HashMap<Box<str>, Activity> = self.names.iter().cloned().zip(0..).collect();
        let numbers = Vec::from_iter(other.names.into_iter().map(|name| {
            known.get(&name).copied().unwrap_or_else(|| {
                self.names.push(name);
                self.names.len() as Activity - 1
            })
        }));
        for (path, value) in other.paths {
            self.paths.entry(renumber(path, &numbers)).or_default().merge(value);
        }
    }

    fn sketch_durations(&mut self) {
        self.paths.values_mut().for_each(V::sketch_durations);
    }
}

fn renumber(mut path: Box<[Activity]>, numbers: &[Activity]) -> Box<[Activity]> {
    path.iter_mut().for_each(|activity| *activity = numbers[*activity as usize]);
    path
}

/// Counts the cases by a 128-bit hash of their path, which is the same in every slice. Unlike
/// [`PathCounts`], it needs no more memory for long paths.
pub(super) fn count_by_path_hash(log: &Log) -> HashMap<u128, u64> {
    const HASH_MULTIPLIER: u128 = 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835;
    let name_hashes = Vec::from_iter(log.names().iter().map(|name| {
        let digest = Sha256::digest(name.as_bytes());
        u128::from_le_bytes(std::array::from_fn(|index| digest[index]))
    }));
    let add_step = |hash: u128, activity: &Activity| {
        (hash ^ name_hashes[*activity as usize]).wrapping_mul(HASH_MULTIPLIER).rotate_left(67)
    };

    let mut cases: HashMap<u128, u64> = HashMap::new();
    log.for_each_case(|case| {
        *cases.entry(case.activities.iter().fold(0, add_step)).or_default() += 1
    });
    cases
}

/// All variants, most frequent first. Ties are ordered lexicographically by activity name.
pub(crate) struct RankedPaths {
    /// The activities' names, numbered as in a log of all the cases.
    pub names: Vec<Box<str>>,
    pub all: Vec<Variant>,
}

pub(crate) struct Variant {
    pub path: Box<[Activity]>,
    pub cases: u64,
}

impl RankedPaths {
    pub fn case_count(&self) -> u64 {
        self.all.iter().map(|variant| variant.cases).sum()
    }

    fn name(&self, activity: Activity) -> &str {
        &self.names[activity as usize]
    }

    pub fn len(&self) -> usize {
        self.all.len()
    }

    /// How many of the most frequent variants are needed to cover 80% of the cases.
    pub fn count_covering_80_percent(&self) -> usize {
        let all = self.case_count();
        let mut covered = 0;
        let enough = self.all.iter().position(|variant| {
            covered += variant.cases;
            covered * 10 >= all * 8
        });
        enough.map_or(0, |at| at + 1)
    }

    /// The SHA-256 of a text with one line per variant, giving its number of cases and its
    /// activities.
    fn hash(&self) -> String {
        let mut hash = Sha256::new();
        for variant in &self.all {
            hash.update(variant.cases.to_string());
            let mut before = "\t";
            for activity in &variant.path {
                hash.update(before);
                hash.update(self.name(*activity));
                before = "\u{1f}";
            }
            hash.update("\n");
        }
        hex::encode(hash.finalize())
    }
}

pub(super) fn report(scope: QueryScope<'_>) -> Result<types::Variants, ReportError> {
    let listed = scope.query.variants_top.unwrap_or(DEFAULT_VARIANTS_LISTED);
    let add_duration = |all: &mut Durations, case: &Case<'_>| all.push(case.duration());
    let count = || PathMap::collect(scope.log, add_duration);
    let report = scope.fold_and_finish("variants", count, |paths| to_report(paths, listed))?;
    Ok(Arc::unwrap_or_clone(report))
}

fn to_report(paths: PathMap<Durations>, listed: usize) -> types::Variants {
    let (variants, mut durations) = paths.rank_by(Durations::count);
    durations.truncate(listed);

    let cases = variants.case_count();
    let mut covered = 0;
    let top = variants.all.iter().zip(durations).map(|(variant, mut durations)| {
        covered += variant.cases;
        let times = durations.timings();
        // Every variant has a case, so none of these is missing.
        types::Variant {
            path: variant.path.iter().map(|activity| variants.name(*activity).to_owned()).collect(),
            count: variant.cases,
            cum_share: share(covered, cases).unwrap_or_default(),
            mean: times.mean.unwrap_or_default(),
            median: times.median.unwrap_or_default(),
            approximate: times.approximate,
        }
    });

    types::Variants {
        total: variants.len() as u64,
        singletons: variants.all.iter().filter(|v| v.cases == 1).count() as u64,
        needed_for_80pct_cases: variants.count_covering_80_percent() as u64,
        sha256: variants.hash(),
        top: top.collect(),
    }
}
