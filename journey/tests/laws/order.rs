//! The laws of `reorder_within`. `engine/tests/laws` checks the same ones on a real shard.

mod arrivals;
mod linear;
mod model;
mod ties;
mod totals;

use crate::journeys::ALL_FEATURES;
use crate::random::Random;
use crate::scenario::{Operation, Scenario};
use crate::world::{WORKSPACE, World, compile};
use crate::{check, compare_lines, seeds};
use arrivals::{ANSWER, Case, RECORDS, answer_awaited_action};
use sojourn_journey::linking::Settings;
use sojourn_journey::testing::simulate::Simulation;

#[test]
fn after_catching_up_no_unused_signal_would_move_the_execution() {
    check_catching_up(model::generate);
    check_catching_up(ties::generate_shuffled);
}

#[test]
fn a_linear_journey_completes_in_any_order_of_arrival() {
    check_catching_up(linear::generate);
    check_catching_up(linear::generate_with_ties);
}

#[test]
fn each_purchase_counts_once_in_any_order_of_arrival() {
    check_cases(totals::generate);
}

#[test]
fn whole_seconds_and_awaited_actions_change_nothing_if_signals_arrive_as_they_occur() {
    check_cases(ties::generate_in_order);
}

/// Holds and merges are left out, because they give an execution signals after they occurred.
#[test]
fn reorder_within_changes_nothing_if_signals_arrive_as_they_occur() {
    let generate = |random: &mut Random| {
        Scenario::random(random, ALL_FEATURES, &["a"]).without(|step| step.what == Operation::Hold)
    };
    check(generate, |scenario| {
        let mut with_key = scenario.clone();
        with_key.journey.extras.push("reorder_within: 7d".to_owned());
        let mut turned_off = scenario.clone();
        turned_off.journey.extras.push("reorder_within: off".to_owned());
        compare_lines(&World::run(&turned_off).behaviour(), &World::run(&with_key).behaviour())?;
        Ok(true)
    });
}

fn check_catching_up(generate: fn(&mut Random) -> Case) {
    let caught_up = check_cases(generate);
    assert!(caught_up >= seeds().count() / 3, "only {caught_up} cases had to catch up");
}

/// Returns the number of cases that had to catch up.
fn check_cases(generate: fn(&mut Random) -> Case) -> usize {
    let mut caught_up = 0;
    for seed in seeds() {
        let case = generate(&mut Random(seed));
        let mut events = Vec::new();
        let mut simulation = Simulation::new([compile(&case.journey)], WORKSPACE);
        let names = RECORDS.map(str::to_owned).into();
        simulation.link_identifiers(Settings { names, ..Settings::default() });
        simulation.watch(|watched| events.push(watched.event.clone()));

        for arrival in &case.arrivals {
            simulation.advance(arrival.arrived);
            if arrival.kind == ANSWER {
                answer_awaited_action(&mut simulation);
            } else {
                simulation.signal(&arrival.to_signal());
            }
        }
        drop(simulation);
        caught_up += usize::from(case.check(seed, &events));
    }
    caught_up
}
