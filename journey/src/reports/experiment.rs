//! Compares the groups of a split with its baseline.
//!
//! The intervals form a confidence sequence (a normal mixture): they hold at all times together, so
//! people may check the report as often as they like and stop at the first winner.

pub mod emails;
pub mod metric;

use crate::data::draw::DRAW_BUCKETS;
use crate::data::time::Span;
use crate::executions::split::{Group, Split};
use crate::language::compiled::CompiledJourney;
use crate::reports::tally::{GroupTally, SplitTally};
use std::collections::BTreeSet;

/// The minimum size of both groups before a difference can be significant.
pub const MIN_CUSTOMERS_PER_GROUP: u64 = 100;
/// The chance of ever finding a difference between equal groups.
const ALPHA: f64 = 0.05;
/// The variance of the confidence sequence's mixing distribution. This value makes the intervals
/// tightest for differences of a few percentage points.
const MIXTURE_VARIANCE: f64 = 0.0004;
/// The chi-squared values with p = 0.001, for 1 to 9 degrees of freedom.
const CHI_SQUARED_THRESHOLDS: [f64; 9] =
    [10.828, 13.816, 16.266, 18.467, 20.515, 22.458, 24.322, 26.124, 27.877];
/// The chi-squared test needs this many expected customers in every group.
const MIN_EXPECTED_PER_GROUP: f64 = 5.0;

/// What counts as a success in a period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SuccessMeasure {
    /// Reaching the journey's goal.
    Goal {
        /// The goal's stage.
        stage: String,
        /// The goal's window, as written.
        within: Option<String>,
    },
    /// A signal, which is counted from history. A new amount does not change what a success is.
    Signal {
        on: BTreeSet<String>,
        condition: Option<String>,
        within: Option<Span>,
        once_per: Option<String>,
    },
    /// Ending with the outcome [`crate::executions::split::CONVERTED_OUTCOME`], in a journey
    /// without a goal.
    Converted,
    /// Nothing: the journey had no goal, and the customers were assigned below feature level 9.
    Nothing,
}

/// The results of consecutive versions that have the same groups, shares and goal.
#[derive(Clone, Debug, PartialEq)]
pub struct PeriodResults {
    pub measure: SuccessMeasure,
    /// The versions, in ascending order.
    pub versions: Vec<u32>,
    /// The groups whose share is above 0, in the author's order.
    pub groups: Vec<GroupResult>,
    /// The best group that beats the baseline, or the baseline if it beats all the others.
    pub winner: Option<String>,
    /// Whether the sizes of the groups are too far from their shares to be chance.
    pub sample_mismatch: bool,
    /// Merges of two customers who were in different groups.
    pub merges_across: u64,
}

/// The results of one group.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupResult {
    pub name: String,
    /// The group's share, as a percentage.
    pub share: f64,
    /// Whether this is the holdout (control) group.
    pub holdout: bool,
    /// Whether the other groups are compared with this group.
    pub baseline: bool,
    /// The group's counts of customers and goals.
    pub counts: GroupTally,
    /// The difference from the baseline; `None` for the baseline, and while either group is empty.
    pub difference: Option<Difference>,
}

/// A group's goal rate (as a fraction) or mean, minus the baseline's.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Difference {
    /// The observed difference.
    pub estimate: f64,
    /// The lower end of the interval.
    pub low: f64,
    /// The upper end of the interval.
    pub high: f64,
    /// Whether both groups are large enough and the interval excludes 0.
    pub significant: bool,
}

/// Reports on the split `name`, given the journey's versions with their counts, in ascending order.
pub fn results_by_period<'a>(
    name: &str,
    versions: impl IntoIterator<Item = (u32, &'a CompiledJourney, SplitTally)>,
) -> Vec<PeriodResults> {
    let mut joined: Vec<(Vec<u32>, &Split, SuccessMeasure, SplitTally)> = Vec::new();
    for (version, compiled, counts) in versions {
        let Some(split) = compiled.split(name) else {
            continue;
        };
        for (measure, counts) in counts_by_measure(compiled, counts) {
            match joined.last_mut() {
                Some((versions, last, measured, total))
                    if allocation(last) == allocation(split) && *measured == measure =>
                {
                    versions.push(version);
                    total.merge(&counts);
                }
                _ => joined.push((vec![version], split, measure, counts)),
            }
        }
    }

    let report =
        |(versions, split, measure, counts): (Vec<u32>, &Split, SuccessMeasure, SplitTally)| {
            let (groups, winner) = compare(split, &counts);
            PeriodResults {
                measure,
                versions,
                winner,
                sample_mismatch: has_sample_ratio_mismatch(split, &counts),
                merges_across: counts.merges_across,
                groups,
            }
        };
    joined.into_iter().map(report).collect()
}

/// Returns the results of a split's groups, and the name of the winner.
pub fn compare(split: &Split, counts: &SplitTally) -> (Vec<GroupResult>, Option<String>) {
    let groups = compare_groups(split, counts);
    let winner = winner(&groups).map(|group| group.name.clone());
    (groups, winner)
}

/// The group with the highest rate, among groups of which none is a baseline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leader {
    /// Its position. Of several with the same rate, this is the first.
    pub position: usize,
    /// Whether another group has the same rate.
    pub is_tied: bool,
    /// Whether it is significantly ahead of every other group.
    pub is_significant: bool,
}

/// Finds the group with the highest rate; `None` if no group has a success.
pub fn leader(groups: &[GroupTally]) -> Option<Leader> {
    let compare_rates = |a: &GroupTally, b: &GroupTally| {
        (a.goals * b.customers.max(1)).cmp(&(b.goals * a.customers.max(1)))
    };
    let successful = groups.iter().enumerate().filter(|(_, group)| group.goals > 0);
    let (position, best) = successful.min_by(|a, b| compare_rates(b.1, a.1))?;
    let others = || groups.iter().enumerate().filter(|(other, _)| *other != position);

    // Any two groups could have ended up in this comparison.
    let pairs = groups.len() * (groups.len() - 1) / 2;
    let is_behind = |other: &GroupTally| {
        other.customers > 0 && difference(*best, *other, ALPHA / pairs as f64).significant
    };
    Some(Leader {
        position,
        is_tied: others().any(|(_, other)| compare_rates(best, other).is_eq()),
        is_significant: others().all(|(_, other)| is_behind(other)),
    })
}

/// Splits a version's counts by what counted as a success for those customers.
fn counts_by_measure(
    compiled: &CompiledJourney,
    mut counts: SplitTally,
) -> Vec<(SuccessMeasure, SplitTally)> {
    if let Some(goal) = &compiled.goal {
        let measure = SuccessMeasure::Goal {
            stage: compiled.stages[goal.stage].name.clone(),
            within: goal.within.as_ref().map(|within| within.source.clone()),
        };
        return vec![(measure, counts)];
    }
    if let Some(goal) = &compiled.signal_goal {
        let measure = SuccessMeasure::Signal {
            on: goal.on.iter().cloned().collect(),
            condition: goal.condition.clone(),
            within: goal.within.as_ref().map(|(span, _)| *span),
            once_per: goal.once_per.clone(),
        };
        // After a migration, the counters may include another version's stage goal.
        counts.groups.values_mut().for_each(|group| group.goals = 0);
        return vec![(measure, counts)];
    }
    if counts.groups.values().all(|g| g.customers == g.targeted) {
        return vec![(SuccessMeasure::Converted, counts)];
    }

    // Conversions were never counted for customers assigned below feature level 9. Report them
    // separately, so that they don't look like failures.
    let mut unmeasured = SplitTally::default();
    for (name, group) in &mut counts.groups {
        let earlier = unmeasured.groups.entry(name.clone()).or_default();
        earlier.customers = group.customers.saturating_sub(group.targeted);
        group.customers = group.targeted;
        // Customers from before level 9 may have added goals after a migration. Cap the count, so
        // that the rate cannot exceed 100%.
        group.goals = group.goals.min(group.targeted);
    }

    if counts.groups.values().all(|group| group.customers == 0) {
        unmeasured.merges_across = counts.merges_across;
        return vec![(SuccessMeasure::Nothing, unmeasured)];
    }
    vec![(SuccessMeasure::Nothing, unmeasured), (SuccessMeasure::Converted, counts)]
}

/// The name and share of each group whose share is above 0, and whether it is the baseline.
fn allocation(split: &Split) -> Vec<(&str, u32, bool)> {
    let mut groups: Vec<_> = split
        .open_groups()
        .map(|group| (group.name.as_str(), group.share, is_baseline(split, group)))
        .collect();
    groups.sort_unstable();
    groups
}

fn is_baseline(split: &Split, group: &Group) -> bool {
    split.baseline().is_some_and(|b| b.name == group.name)
}

fn counts_of(counts: &SplitTally, group: &Group) -> GroupTally {
    counts.groups.get(&group.name).copied().unwrap_or_default()
}

fn compare_groups(split: &Split, counts: &SplitTally) -> Vec<GroupResult> {
    let base = split.baseline().map(|group| counts_of(counts, group));
    let comparisons = split.open_groups().count().saturating_sub(1);
    let result = |group: &Group| {
        let own = counts_of(counts, group);
        let baseline = is_baseline(split, group);
        let base = base.filter(|base| !baseline && base.customers > 0 && own.customers > 0);
        GroupResult {
            name: group.name.clone(),
            share: group.percent(),
            holdout: group.holdout,
            baseline,
            counts: own,
            difference: base.map(|base| difference(own, base, ALPHA / comparisons as f64)),
        }
    };
    split.open_groups().map(result).collect()
}

fn difference(group: GroupTally, base: GroupTally, alpha: f64) -> Difference {
    let rate = |one: GroupTally| one.goals as f64 / one.customers as f64;
    let variance = |one: GroupTally| {
        // Two extra successes and failures keep a rate of 0 or 1 from looking certain.
        let p = (one.goals as f64 + 2.0) / (one.customers as f64 + 4.0);
        p * (1.0 - p) / one.customers as f64
    };
    let radius = interval_radius(variance(group) + variance(base), MIXTURE_VARIANCE, alpha);
    let estimate = rate(group) - rate(base);
    Difference {
        estimate,
        low: (estimate - radius).max(-1.0),
        high: (estimate + radius).min(1.0),
        significant: group.customers.min(base.customers) >= MIN_CUSTOMERS_PER_GROUP
            && estimate.abs() > radius,
    }
}

/// Half the width of the interval, for an estimate with the variance `v` and a mixture with the
/// variance `t`.
fn interval_radius(v: f64, t: f64, alpha: f64) -> f64 {
    (v * (1.0 + v / t) * ((1.0 + t / v) / (alpha * alpha)).ln()).sqrt()
}

fn winner(groups: &[GroupResult]) -> Option<&GroupResult> {
    let significant = groups.iter().filter_map(|group| {
        let difference = group.difference.filter(|d| d.significant)?;
        Some((group, difference.estimate))
    });
    let (best, lead) = significant.clone().max_by(|a, b| a.1.total_cmp(&b.1))?;
    if lead > 0.0 {
        return Some(best);
    }
    let all_are_worse = significant.count() + 1 == groups.len();
    groups.iter().find(|group| group.baseline && all_are_worse)
}

fn has_sample_ratio_mismatch(split: &Split, counts: &SplitTally) -> bool {
    let size = |group: &Group| counts_of(counts, group).customers as f64;
    let total: f64 = split.open_groups().map(size).sum();
    let expected = |group: &Group| total * f64::from(group.share) / f64::from(DRAW_BUCKETS);
    if split.open_groups().any(|g| expected(g) < MIN_EXPECTED_PER_GROUP) {
        return false;
    }
    let term = |group: &Group| (size(group) - expected(group)).powi(2) / expected(group);
    let statistic: f64 = split.open_groups().map(term).sum();
    let row = split.open_groups().count().checked_sub(2);
    row.and_then(|row| CHI_SQUARED_THRESHOLDS.get(row))
        .is_some_and(|critical| statistic > *critical)
}
