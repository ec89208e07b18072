//! Catching up in a journey without `reorder_within`, also across the upgrade that introduced it.

use super::script::{Run, check_paths, journey, run_in, without_reorder_within};
use super::{ORDER_JOURNEY, SUBSCRIPTION_JOURNEY};
use crate::helper::{World, at};
use sojourn_journey::data::time::Time;
use sojourn_journey::feature::Feature;
use sojourn_journey::language::compile::{CompileContext, Defaults, Journey};
use std::sync::Arc;

fn order_journey() -> String {
    without_reorder_within(&journey(ORDER_JOURNEY))
}

/// Runs a script on a version that was published before the upgrade.
fn run_earlier_version(upgraded_at: Option<Time>, script: &str) -> Run {
    let known =
        CompileContext { defaults: Defaults::Earlier { upgraded_at }, ..Default::default() };
    let compiled = Journey::compile(&order_journey(), &known).expect("a journey").compiled;
    let mut world = World::new(&[]);
    world.simulation.publish(Arc::new(compiled));
    run_in(world, script)
}

#[test]
fn a_journey_catches_up_for_seven_days() {
    check_paths(
        &order_journey(),
        &[
            ("paid2 placed1", "placed paid"),
            ("paid1 placed1", "placed paid"),
            ("placed1 shipped3 +6d paid2", "placed paid shipped"),
            ("placed1 shipped3 +7d paid2", "placed paid"),
            ("placed1 paid2,device,plan=pro merge", "placed paid"),
            ("placed1 shipped3,imported paid2", "placed paid"),
            ("paid placed", "placed"),
            ("placed paid shipped", "placed paid shipped"),
        ],
    );
    check_paths(
        &without_reorder_within(&journey(SUBSCRIPTION_JOURNEY)),
        &[("opened0 failed1 paid3 failed2", "active dunning active")],
    );
}

#[test]
fn a_payment_from_hours_before_the_run_counts_but_one_from_days_before_is_stale() {
    check_paths(
        &order_journey(),
        &[("placed20 paid1", "placed paid"), ("placed20 paid,at=02T08:30:00", "placed")],
    );
}

#[test]
fn an_earlier_version_is_offered_only_the_signals_that_arrive_after_the_upgrade() {
    let upgraded_at = Some(at("6h"));
    for (upgraded_at, script, expected) in [
        (None, "placed1 shipped3 paid2", "placed paid"),
        (upgraded_at, "placed1 shipped3 +2h paid2", "placed paid"),
        (upgraded_at, "placed1 +2h shipped3 paid2", "placed paid shipped"),
    ] {
        assert_eq!(run_earlier_version(upgraded_at, script).path(), expected, "{script}");
    }

    let stuck = run_earlier_version(upgraded_at, "placed1 shipped3 +2h paid2");
    assert_eq!(stuck.migrate_to(&order_journey()).path(), "placed paid shipped");
}

#[test]
fn turning_it_off_needs_a_finished_upgrade() {
    let text = format!("{}reorder_within: off", order_journey());
    let compiled = Journey::compile(&text, &CompileContext::default()).expect("a journey").compiled;
    assert!(compiled.features.contains(&Feature::DefaultCatchUp));
}
