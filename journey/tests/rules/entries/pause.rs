//! Entries that wait while their journey is paused.

use super::late_entries::CART;
use crate::helper::{World, at, compile, key, signal};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use sojourn_journey::customers::audience::Audience;
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::waiting::{JourneyPause, StaleEntryStatus};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::linking::Settings;
use std::sync::Arc;

/// Pauses the journey, and runs the steps a minute apart.
fn pause_and_run_steps(mut world: World, steps: &[&str]) -> World {
    world.simulation.pause("cart");
    for (step, minute) in steps.iter().zip(1..) {
        world.step(&format!("{minute}m"), step);
    }
    world.step("1h", "wait");
    world
}

fn stages(world: &World) -> Vec<String> {
    world.simulation.executions().map(|e| e.visit.stage.clone()).collect()
}

fn stages_after_activation(mut world: World) -> Vec<String> {
    world.simulation.activate("cart", false);
    stages(&world)
}

fn world_with_linking(journey: &str) -> World {
    let mut world = World::new(&[journey]);
    let names = vec!["id".to_owned(), "device".to_owned()];
    world.simulation.link_identifiers(Settings { names, ..Settings::default() });
    world
}

fn send_from_device(world: &mut World, when: &str, kind: &str) {
    let mut sent = signal(kind, when, at(when));
    sent.identifiers = vec![Identifier::new("device", "d7").expect("an identifier")];
    world.simulation.signal(&sent);
}

#[test]
fn a_pause_does_not_change_the_final_stages_of_any_signal_sequence() {
    const STEPS: [&str; 4] = ["cart.updated", "order.placed", "web.viewed", "cart.updated at=-10m"];
    for mode in ["after_exit", "never", "concurrent"] {
        let journey = format!("{CART}reentry: {{ mode: {mode} }}");
        for number in 0..512_usize {
            let steps = [0, 2, 4, 6].map(|shift| STEPS[(number >> shift) % 4]);
            let [mut live, mut waiting] = [(); 2].map(|()| World::new(&[&journey]));
            if number >= 256 {
                live.step("0s", "cart.updated");
                waiting.step("0s", "cart.updated");
            }
            for (step, minute) in steps.iter().zip(1..) {
                live.step(&format!("{minute}m"), step);
            }
            assert_eq!(
                stages_after_activation(pause_and_run_steps(waiting, &steps)),
                stages(&live),
                "{mode} {number}: {steps:?}"
            );
        }
    }
}

#[test]
fn a_customer_who_paid_during_a_pause_gets_no_message_on_activation() {
    for (last, expected) in [("web.viewed", 1), ("order.placed", 0)] {
        let mut world = pause_and_run_steps(World::new(&[CART]), &["cart.updated", last]);
        assert!(stages(&world).is_empty());
        world.simulation.use_outbox(ContactPolicy::default());
        world.simulation.activate("cart", false);
        let messages = world.simulation.messages().iter();
        assert_eq!(messages.filter(|m| m.withdrawn.is_none()).count(), expected);
    }
}

#[test]
fn queued_entries_use_the_version_and_cap_published_during_the_pause() {
    let mut world =
        pause_and_run_steps(World::new(&[CART]), &["cart.updated", "cart.updated of=bo"]);
    let corrected =
        CART.replace("shopping", "browsing").replace("cart.updated", "cart.updated, at_most: 1");
    world.simulation.publish(compile(&corrected));
    assert_eq!(stages_after_activation(world), ["browsing"]);
}

#[test]
fn a_customer_whose_entry_was_discarded_can_still_enter_a_once_only_journey() {
    let once = format!("{CART}reentry: {{ mode: never }}");
    let mut world = pause_and_run_steps(World::new(&[&once]), &["cart.updated"]);
    world.simulation.activate("cart", true);
    assert!(stages(&world).is_empty());
    world.step("2h", "cart.updated");
    assert_eq!(stages(&world), ["shopping"]);
}

#[test]
fn a_queued_audience_join_enters_only_if_it_is_recent_and_the_customer_is_still_a_member() {
    for (plan, until, runs) in [("pro", "23h", 1), ("pro", "25h", 0), ("free", "3h", 0)] {
        let mut world = World::new(&[&CART.replace("on: cart.updated", "joins: pro, per_day: 9")]);
        let pro = Audience::parse("{ audience: pro, when: customer.plan == 'pro' }")
            .expect("an audience");
        world.simulation.put_audience(Arc::new(pro)).expect("room");
        let mut world = pause_and_run_steps(world, &[r#"a.set attributes={"plan":"pro"}"#]);
        world.step("2h", &format!(r#"a.set attributes={{"plan":"{plan}"}}"#));
        world.step(until, "wait");
        assert_eq!(stages_after_activation(world).len(), runs, "{plan} {until}");
    }
}

#[test]
fn a_stale_audience_join_is_counted_and_can_be_admitted_only_for_a_current_member() {
    for (plan, until, counted, runs) in [
        ("pro", "23h", None, 1),
        ("pro", "3d", Some(StaleEntryStatus::Admissible), 1),
        ("free", "3d", Some(StaleEntryStatus::Expired), 0),
    ] {
        let mut world = World::new(&[&CART.replace("on: cart.updated", "joins: pro, per_day: 9")]);
        let pro = Audience::parse("{ audience: pro, when: customer.plan == 'pro' }")
            .expect("an audience");
        world.simulation.put_audience(Arc::new(pro)).expect("room");
        let mut world = pause_and_run_steps(world, &[r#"a.set attributes={"plan":"pro"}"#]);
        world.step("2h", &format!(r#"a.set attributes={{"plan":"{plan}"}}"#));
        world.step(until, "wait");

        let customer = world.simulation.customer(&key()).expect("a record");
        assert_eq!(
            customer.stale_entry_status("cart", JourneyPause::default(), at(until)),
            counted
        );
        world.simulation.activate_with_stale_entries("cart");
        assert_eq!(stages(&world).len(), runs, "{plan} {until}");
    }
}

#[test]
fn an_imported_entry_starts_immediately_despite_the_pause() {
    let mut world = pause_and_run_steps(World::new(&[CART]), &[]);
    let mut row = signal("cart.updated at=-30d", "row", at("1h"));
    row.history = true;
    world.simulation.signal(&row);
    world.simulation.end_history(false);
    assert_eq!(stages(&world), ["shopping"]);
    assert_eq!(stages_after_activation(world), ["lost"]);
}

#[test]
fn customers_merged_during_a_pause_enter_the_journey_once() {
    for own in ["cart.updated", "web.viewed"] {
        let mut world = pause_and_run_steps(world_with_linking(CART), &[own]);
        send_from_device(&mut world, "2h", "cart.updated");
        world.step("3h", "order.placed and=device:d7");
        assert_eq!(stages_after_activation(world), ["paid"]);
    }
}

#[test]
fn an_imported_row_that_merges_held_runs_keeps_their_signals_in_order() {
    for (own, other) in [("order.placed", "cart.emptied"), ("cart.emptied", "order.placed")] {
        let mut world = world_with_linking(&CART.replace("after: 7d", "on: cart.emptied"));
        world.step("0s", "cart.updated");
        send_from_device(&mut world, "1s", "cart.updated");
        let mut world = pause_and_run_steps(world, &[own]);
        send_from_device(&mut world, "2h", other);
        let mut row = signal("web.login and=device:d7", "row", at("30s"));
        row.history = true;
        world.simulation.signal(&row);
        world.simulation.end_history(false);
        let expected = if own == "order.placed" { "paid" } else { "lost" };
        assert!(stages_after_activation(world).contains(&expected.to_owned()), "{own}");
    }
}

#[test]
fn a_guests_queued_signal_reaches_the_accounts_run_after_a_merge() {
    let mut world = world_with_linking(CART);
    world.step("0s", "cart.updated");
    let mut world = pause_and_run_steps(world, &[]);
    send_from_device(&mut world, "2h", "cart.updated");
    send_from_device(&mut world, "3h", "order.placed");
    world.step("4h", "web.login and=device:d7");
    assert_eq!(stages_after_activation(world), ["paid"]);
}

#[test]
fn an_imported_entry_does_not_replace_an_entry_queued_by_a_pause() {
    let mut world = pause_and_run_steps(World::new(&[CART]), &["cart.updated", "order.placed"]);
    let mut row = signal("cart.updated at=-1d", "row", at("1h"));
    row.history = true;
    world.simulation.signal(&row);
    assert_eq!(stages_after_activation(world), ["paid"]);
}

#[test]
fn a_signal_queued_by_a_pause_waits_for_a_timer_that_would_have_fired_first() {
    let delayed = CART.replace(
        "stages:",
        "stages:\n  - { stage: new, transitions: [{ to: shopping, after: 30m }] }",
    );
    for (journey, second, expected) in [
        (delayed, "order.placed", &["paid"][..]),
        (CART.replace("7d", "30m"), "cart.updated", &["lost", "lost"]),
    ] {
        let mut world = pause_and_run_steps(World::new(&[&journey]), &["cart.updated"]);
        world.step("5h", second);
        world.simulation.activate("cart", false);
        world.step("7h", "wait");
        assert_eq!(stages(&world), expected);
    }
}

#[test]
fn after_a_pause_each_run_fires_its_timer_before_receiving_its_queued_signal() {
    let journey = CART.replace(
        "stages:",
        "instance_key: signal.data.n\nstages:\n  - { stage: new, transitions: [{ to: shopping, after: 30m }] }",
    );
    for (cart, expected) in [(1, ["paid", "shopping"]), (2, ["shopping", "paid"])] {
        let carts = [r#"cart.updated {"n":1}"#, r#"cart.updated {"n":2}"#];
        let mut world = pause_and_run_steps(World::new(&[&journey]), &carts);
        world.step("5h", &format!(r#"order.placed {{"n":{cart}}}"#));
        world.simulation.activate("cart", false);
        world.step("7h", "wait");
        assert_eq!(stages(&world), expected);
    }
}

/// A signal that uses most of a queue's byte limit.
fn large_signal(kind: &str) -> String {
    format!(r#"{kind} {{"text":"{}"}}"#, "x".repeat(140_000))
}

#[test]
fn an_entry_is_refused_if_a_signal_that_could_end_its_run_is_lost() {
    for (lost, runs) in [("order.placed", 0), ("cart.updated", 1), ("web.viewed", 1)] {
        let world = World::new(&[CART, &CART.replace("journey: cart", "journey: other")]);
        let mut world = pause_and_run_steps(world, &[]);
        world.simulation.pause("other");
        for kind in ["cart.updated", lost, lost] {
            world.step("2h", &large_signal(kind));
        }
        for journey in ["cart", "other"] {
            world.simulation.activate(journey, false);
        }
        assert_eq!(stages(&world).len(), 2 * runs, "{lost}");
        world.step("3h", "cart.updated");
        assert_eq!(stages(&world), ["shopping"; 2], "{lost}");
    }
}

#[test]
fn a_signal_that_overflows_the_pause_queue_still_reaches_a_running_execution() {
    let mut world = world_with_linking(CART);
    world.step("0s", "cart.updated");
    let mut world = pause_and_run_steps(world, &[]);
    send_from_device(&mut world, "2h", &large_signal("cart.updated"));
    world.step("3h", "web.login and=device:d7");
    world.step("4h", &large_signal("order.placed"));
    assert_eq!(stages_after_activation(world), ["paid"]);
}

#[test]
fn the_idle_period_of_a_waiting_entry_starts_on_activation() {
    let journey = CART.replace("after: 7d", "idle: web.viewed, for: 2h");
    let mut world = pause_and_run_steps(World::new(&[&journey]), &["cart.updated", "web.viewed"]);
    world.step("5h", "wait");
    world.simulation.activate("cart", false);
    for (when, stage) in [("6h59m", "shopping"), ("7h", "lost")] {
        world.step(when, "wait");
        assert_eq!(stages(&world), [stage]);
    }
}

/// The cart journey, with two timed stages before the only stage that listens for the order.
fn cart_journey_with_delays(settings: &str) -> String {
    let stages = "stages:
  - { stage: new, transitions: [{ to: older, after: 30m }] }
  - { stage: older, transitions: [{ to: shopping, after: 30m }] }";
    CART.replace("stages:", &format!("{settings}\n{stages}"))
}

/// Runs the steps, each after its delay in minutes, and returns the final stages. The journey is
/// paused from step `from` until after the last step.
fn final_stages_with_pause(journey: &str, steps: &[(u32, &str)], from: usize) -> Vec<String> {
    let mut world = World::new(&[journey]);
    let mut minute = 0;
    for (number, (gap, step)) in steps.iter().enumerate() {
        if number == from {
            world.simulation.pause("cart");
        }
        minute += gap;
        world.step(&format!("{minute}m"), step);
    }
    world.step(&format!("{}m", minute + 90), "wait");
    world.simulation.activate("cart", false);
    world.step("99d", "wait");
    assert!(world.simulation.customer(&key()).is_none_or(|c| c.waiting.is_empty()));
    stages(&world)
}

const CARTS: [&str; 2] = [r#"cart.updated {"n":1}"#, r#"cart.updated {"n":2}"#];
const ORDERS: [&str; 2] = [r#"order.placed {"n":1}"#, r#"order.placed {"n":2}"#];
const SETTINGS: [&str; 3] = ["", "instance_key: signal.data.n", "reentry: { mode: concurrent }"];

#[test]
fn a_queued_order_completes_the_earlier_run_and_not_a_later_one() {
    let steps = [(0, CARTS[0]), (300, ORDERS[0]), (300, CARTS[1])];
    for settings in SETTINGS {
        for from in 0..2 {
            assert_eq!(
                final_stages_with_pause(&cart_journey_with_delays(settings), &steps, from),
                ["paid", "lost"],
                "{settings} {from}"
            );
        }
    }
}

#[test]
fn a_queued_purchase_is_not_blocked_by_a_queued_signal_for_a_later_stage() {
    let journey = cart_journey_with_delays("exit: [{ on: till.paid }]");
    let steps = [(0, CARTS[0]), (300, ORDERS[0]), (1, CARTS[0]), (1, "till.paid")];
    assert_eq!(final_stages_with_pause(&journey, &steps, 0), ["new"]);
}

#[test]
fn a_queued_ending_signal_blocks_late_entries_only_if_it_has_an_event_time() {
    for (before, during) in [("cart.updated", "wait"), ("wait", "cart.updated")] {
        for (time, expected) in [(None, "started"), (Some(at("2h")), "arrived late")] {
            let mut world = World::new(&[CART]);
            world.step("0s", before);
            let mut world = pause_and_run_steps(world, &[during]);
            world.step("2h", "wait");
            let mut order = signal("order.placed", "order", at("2h"));
            order.time = time;
            world.simulation.signal(&order);
            world.simulation.activate("cart", false);
            let (receipt, _) = world.step("3h", "cart.updated at=-90m");
            assert!(receipt.contains(expected), "{before}: {receipt}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn pausing_a_journey_does_not_change_how_its_runs_end(
        steps in prop::collection::vec((1..100_u32, 0..6_usize), 1..9),
        settings in 0..3_usize,
        from in 0..3_usize,
        has_orders in any::<bool>(),
    ) {
        let kinds = [CARTS[0], CARTS[1], "web.viewed", ORDERS[0], ORDERS[1], "order.placed"];
        // With orders, use a timeout that outlasts the pause. Otherwise a run that times out
        // without the pause would correctly receive a later order with it, and the endings would
        // differ.
        let (used, lapse) = if has_orders { (6, "7d") } else { (3, "30m") };
        let journey = cart_journey_with_delays(SETTINGS[settings]).replace("7d", lapse);
        let steps = Vec::from_iter(steps.into_iter().map(|(gap, kind)| (gap, kinds[kind % used])));
        prop_assert_eq!(final_stages_with_pause(&journey, &steps, from), final_stages_with_pause(&journey, &steps, usize::MAX));
    }
}

#[test]
fn after_a_pause_an_overdue_reminder_goes_only_to_customers_who_have_not_purchased() {
    const PURCHASE_TRANSITION: &str = "{ to: paid, on: order.placed },";
    const PURCHASE_TRANSITION_LIST: &str = "transitions: [{ to: paid, on: order.placed }]";
    for (first, wait, second) in [
        (PURCHASE_TRANSITION, "after: 1h", PURCHASE_TRANSITION_LIST),
        (PURCHASE_TRANSITION, "after: 1h", "end: lost"),
        (PURCHASE_TRANSITION, "absent: order.placed, within: 1h", "end: lost"),
        (PURCHASE_TRANSITION, "idle: web.clicked, for: 1h", "end: lost"),
        ("", "after: 1h", PURCHASE_TRANSITION_LIST),
    ] {
        let journey = format!(
            r#"
journey: cart
entry: [{{ on: cart.updated }}]
stages:
  - {{ stage: new, transitions: [{first} {{ to: reminded, {wait} }}] }}
  - stage: reminded
    enter: [{{ email: {{ to: "{{{{ customer.id }}}}@example.org", subject: s, text: t }} }}]
    {second}
  - {{ stage: paid, end: converted }}"#
        );

        for (steps, expected) in [
            (["wait", "web.viewed"], 1),
            (["wait", "order.placed"], 0),
            (["cart.updated", "order.placed"], 0),
        ] {
            for (before, during) in [("cart.updated", "wait"), ("wait", "cart.updated")] {
                let mut world = World::new(&[&journey]);
                world.simulation.use_outbox(ContactPolicy::default());
                world.step("0s", before);
                let mut world = pause_and_run_steps(world, &[during]);
                world.step("3h", steps[0]);
                world.step("4h", steps[1]);
                world.simulation.activate("cart", false);
                world.step("1d", "wait");

                let sent =
                    world.simulation.messages().iter().filter(|m| m.withdrawn.is_none()).count();
                assert_eq!(sent, expected, "{journey}\n{before} {steps:?}");
            }
        }
    }
}
