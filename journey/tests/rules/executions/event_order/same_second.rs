//! A time in whole seconds ties with every other time in its second.

use super::script::{check_paths, journey, run, without_catching_up};
use super::{ORDER_JOURNEY, TOTAL_VARIABLE, with_trigger};
use sojourn_journey::limits::MAX_OFFERED_SIGNALS;

#[test]
fn signals_of_one_second_are_used_in_any_order_of_arrival() {
    for script in [
        "placed1 paid1 shipped1",
        "placed1 shipped1 paid1",
        "paid1 placed1 shipped1",
        "paid1 shipped1 placed1",
        "shipped1 placed1 paid1",
        "shipped1 paid1 placed1",
        "shipped1 paid1,device,plan=pro placed1 merge",
        "placed1 hold shipped1 paid1 resume",
        "pause shipped1 placed1 paid1 activate",
    ] {
        check_paths(&journey(ORDER_JOURNEY), &[(script, "placed paid shipped")]);
    }
    check_paths(
        &with_trigger("sequence: [$a, $b, $c]"),
        &[("next1 c1 b1 go1 a1", "one two three")],
    );
    check_paths(&without_catching_up(&journey(ORDER_JOURNEY)), &[("paid1 placed1", "placed")]);
}

#[test]
fn a_rank_orders_only_the_signals_of_its_own_hook() {
    let first = "at=05T09:00:00.000001";
    let second = "at=05T09:00:00.000003";
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            (&format!("paid,{second} placed,{first}"), "placed paid"),
            (&format!("paid,{first} placed,{first}"), "placed paid"),
            (&format!("paid,{first} placed,{second}"), "placed"),
            (&format!("paid,{first},source=bank placed,{second}"), "placed paid"),
        ],
    );
}

#[test]
fn a_cancellation_that_ended_a_run_leaves_the_rebooking_of_the_same_second_alone() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("placed0 cancelled1 placed1", "placed (cancelled) | placed"),
            (
                "placed0 cancelled1 placed1 paid2,device,plan=pro merge",
                "placed (cancelled) | placed paid",
            ),
            ("placed0 declined1 cancelled1 placed1", "placed declined | placed"),
            ("placed0 cancelled1 paid1 placed1", "placed (cancelled) | placed paid"),
            ("cancelled1 placed1", "placed (cancelled)"),
        ],
    );
    check_paths(
        &journey(&format!("instance_key: signal.data.key{ORDER_JOURNEY}")),
        &[("placed0,key=a cancelled1 placed1,key=b", "placed (cancelled) | placed")],
    );
}

#[test]
fn a_signal_that_sojourn_sends_follows_the_others_of_its_second() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[("cancelled,at=05T09:00:00 placed,at=05T09:00:00.2,source=sojourn", "placed")],
    );
}

#[test]
fn a_signal_is_used_again_after_the_tied_signal_that_needed_its_value() {
    let journey = with_trigger("on: $a, when: vars.approved").replace(".next", ".approved");
    check_paths(
        &journey,
        &[("go0 approved1 a1", "one two three"), ("go0 a1 approved1", "one two three")],
    );
}

#[test]
fn a_burst_within_one_second_that_arrives_in_order_raises_no_incident() {
    let journey = journey(&format!("{TOTAL_VARIABLE}{ORDER_JOURNEY}"));
    let items = MAX_OFFERED_SIGNALS + 2;
    let paid = run(&journey, &format!("placed0 {} shipped1 paid1", "item1 ".repeat(items)));

    assert_eq!(paid.path(), "placed paid shipped");
    assert_eq!(paid.variable("total"), items.to_string());
    assert!(paid.world.execution().incident.is_none());
}

#[test]
fn a_migration_that_adds_the_key_repairs_a_swap_within_one_second() {
    let with_key = journey(ORDER_JOURNEY);
    let stuck = run(&without_catching_up(&with_key), "placed0 shipped1 paid1");
    assert_eq!(stuck.path(), "placed paid");
    assert_eq!(stuck.migrate_to(&with_key).path(), "placed paid shipped");
}
