//! The experiment report: its arithmetic, and how often it is right when people check it every day.

use crate::helper::compile;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::reports::experiment::metric::MetricSample;
use sojourn_journey::reports::experiment::{PeriodResults, results_by_period};
use sojourn_journey::reports::tally::{GroupTally, SplitTally};
use std::io::Write;
use std::sync::Arc;

const NAMES: [&str; 3] = ["a", "b", "c"];

/// A journey whose split has these shares.
fn journey(shares: &[u32]) -> Arc<CompiledJourney> {
    let groups = NAMES
        .iter()
        .zip(shares)
        .map(|(name, share)| format!("{{ group: {name}, share: {share}, to: end }}"));
    compile(&format!(
        "journey: j
entry: [{{ on: a.start }}]
stages:
  - {{ stage: choose, split: {{ name: s, groups: [{}] }} }}
  - {{ stage: end, end: done }}",
        groups.collect::<Vec<_>>().join(", ")
    ))
}

/// Builds a tally from each group's `(customers, goals)`.
fn counts(groups: &[(u64, u64)]) -> SplitTally {
    let groups = NAMES.iter().zip(groups).map(|(name, &(customers, goals))| {
        (name.to_string(), GroupTally { customers, goals, targeted: customers })
    });
    SplitTally { groups: groups.collect(), merges_across: 0 }
}

fn report(journey: &CompiledJourney, groups: &[(u64, u64)]) -> PeriodResults {
    results_by_period("s", [(1, journey, counts(groups))]).remove(0)
}

#[test]
fn the_confidence_interval_matches_the_formula() {
    let period = report(&journey(&[50, 50]), &[(10_000, 1_000), (10_000, 1_300)]);
    assert_eq!(period.groups[0].difference, None);
    let difference = period.groups[1].difference.expect("a comparison");
    assert!((difference.estimate - 0.03).abs() < 1e-12);
    assert!((difference.low - 0.016_117).abs() < 1e-6, "{difference:?}");
    assert!((difference.high - 0.043_883).abs() < 1e-6, "{difference:?}");
}

#[test]
fn a_winner_needs_a_clear_lead_and_100_customers_in_both_groups() {
    let two = journey(&[50, 50]);
    let three = journey(&[34, 33, 33]);
    for (journey, groups, winner) in [
        (&two, &[(0, 0), (0, 0)][..], None),
        (&two, &[(99, 0), (99, 99)], None),
        (&two, &[(100, 0), (100, 100)], Some("b")),
        (&two, &[(100, 100), (100, 0)], Some("a")),
        (&two, &[(1_000, 100), (1_000, 130)], None),
        (&three, &[(900, 90), (900, 300), (900, 400)], Some("c")),
        (&three, &[(900, 300), (900, 90), (900, 305)], None),
        (&three, &[(900, 300), (900, 90), (900, 80)], Some("a")),
    ] {
        assert_eq!(report(journey, groups).winner.as_deref(), winner, "{groups:?}");
    }
}

#[test]
fn group_sizes_that_do_not_fit_the_shares_are_flagged() {
    let journey = journey(&[20, 80]);
    for (small, large, flagged) in [(240, 760, false), (245, 755, true), (5, 0, false)] {
        let period = report(&journey, &[(small, 0), (large, 0)]);
        assert_eq!(period.sample_mismatch, flagged, "{small} and {large}");
    }
}

#[test]
fn changing_group_shares_starts_a_new_experiment_period() {
    let even = journey(&[50, 50]);
    let uneven = journey(&[10, 90]);
    let versions = (1..).zip([&even, &even, &uneven]);
    let found = results_by_period(
        "s",
        versions.map(|(version, journey)| (version, &**journey, counts(&[(10, 1), (10, 2)]))),
    );
    let summary = found.iter().map(|p| (p.versions.clone(), p.groups[1].counts.goals));
    assert_eq!(summary.collect::<Vec<_>>(), [(vec![1, 2], 4), (vec![3], 2)]);
}

/// SplitMix64, as a fraction from 0 to 1.
fn random(state: &mut u64) -> f64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut z = *state;
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    ((z ^ (z >> 31)) >> 11) as f64 / (1_u64 << 53) as f64
}

/// The winners of 1,000 experiments, each of which stops at the first daily check that declares a
/// winner. Both groups gain 50 customers a day for 200 days.
fn winners(rates: [f64; 2]) -> Vec<String> {
    let journey = journey(&[50, 50]);
    let experiment = |mut seed: u64| {
        let mut groups = [(0, 0); 2];
        (0..200).find_map(|_| {
            for ((customers, goals), rate) in groups.iter_mut().zip(rates) {
                *customers += 50;
                *goals += (0..50).filter(|_| random(&mut seed) < rate).count() as u64;
            }
            report(&journey, &groups).winner
        })
    };
    (1..=1_000).filter_map(experiment).collect()
}

#[test]
fn daily_checks_detect_a_real_lift_and_rarely_name_a_false_winner() {
    let false_winners = winners([0.10, 0.10]).len();
    let found = winners([0.10, 0.13]).iter().filter(|w| *w == "b").count();
    // Written directly, because the harness hides what a passing test prints.
    #[allow(clippy::disallowed_methods)]
    let _ = writeln!(
        std::io::stderr(),
        "of 1,000 experiments: {false_winners} false winners, {found} lifts found"
    );
    assert!(false_winners <= 50, "{false_winners} false winners");
    assert!(found >= 900, "{found} lifts found");
}

/// `customers` customers, of whom the first `buyers` spend `amount`.
fn sample(customers: u32, buyers: u32, amount: f64) -> MetricSample {
    let mut sample = MetricSample::default();
    (0..customers).for_each(|n| sample.add(if n < buyers { amount } else { 0.0 }));
    sample
}

#[test]
fn a_metrics_confidence_interval_matches_the_formula() {
    let control = sample(10_000, 1_000, 100.0);
    let discount = sample(10_000, 1_300, 60.0);
    let difference = discount.difference(&control, 1).expect("a comparison");
    assert!((difference.estimate + 2.2).abs() < 1e-12 && difference.significant);
    assert!((difference.low + 3.313_701).abs() < 1e-6, "{difference:?}");
    assert!((difference.high + 1.086_299).abs() < 1e-6, "{difference:?}");

    let small = sample(99, 90, 100.0).difference(&control, 1);
    assert!(small.is_some_and(|d| d.low > 0.0 && !d.significant));
    assert_eq!(sample(1, 1, 5.0).difference(&control, 1), None);
    assert_eq!(sample(200, 0, 0.0).difference(&sample(200, 0, 0.0), 1), None);
}

#[test]
fn daily_revenue_checks_rarely_find_a_false_difference() {
    // One customer in ten buys, for an exponentially distributed amount. Both groups gain 50
    // customers a day for 100 days.
    let finds_one = |mut seed: u64| {
        let mut groups = [MetricSample::default(); 2];
        (0..100).any(|_| {
            for group in &mut groups {
                for _ in 0..50 {
                    group.add((-(random(&mut seed) * 10.0).ln()).max(0.0));
                }
            }
            let difference = groups[1].difference(&groups[0], 1);
            difference.is_some_and(|difference| difference.significant)
        })
    };
    let found = (1..=400).filter(|seed| finds_one(*seed)).count();
    assert!(found <= 20, "{found} of 400 experiments");
}
