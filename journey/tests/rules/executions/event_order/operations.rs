//! Catching up across merges, migrations, holds, pauses and imports.

use super::script::{check_paths, journey, run, without_catching_up};
use super::{ORDER_JOURNEY, TOTAL_VARIABLE, with_trigger};
use crate::helper::compile;
use sojourn_journey::executions::event::EventKind;

#[test]
fn a_merge_replays_the_other_customers_signals_since_the_run_started() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("placed1 shipped3,device paid2,device merge", "placed paid shipped"),
            ("placed1,device shipped3 paid2 merge", "placed paid shipped"),
            ("placed1 shipped3 paid2,device merge", "placed paid shipped"),
            ("placed1 shipped3,device merge paid2", "placed paid shipped"),
            ("placed1 paid3 cancelled2,device merge", "placed paid (cancelled)"),
            ("placed2 paid1,device merge", "placed"),
            ("placed1 paid2,device +3d merge", "placed"),
            ("placed1 +9d paid2,device merge", "placed paid"),
        ],
    );
}

#[test]
fn a_signal_that_causes_a_merge_is_ordered_among_the_merged_signals_by_event_time() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("placed1 paid2,device shipped3,both", "placed paid shipped"),
            ("placed1 shipped3,device paid2,both", "placed paid shipped"),
            ("paid2,device placed1,both", "placed paid"),
            ("placed1 paid2,device login,both", "placed paid"),
        ],
    );
}

#[test]
fn a_held_execution_catches_up_only_when_it_resumes() {
    for (stop, start) in [("hold", "resume"), ("pause", "activate")] {
        for script in [
            "placed1 STOP shipped3 paid2",
            "placed1 shipped3 STOP paid2",
            "placed1 paid2,device STOP shipped3 merge",
            "placed1 shipped3,device STOP paid2 merge",
        ] {
            let script = script.replace("STOP", stop);
            let held = run(&journey(ORDER_JOURNEY), &script);
            assert_eq!(held.path(), "placed", "{script}");
            assert_eq!(held.then(start).path(), "placed paid shipped", "{script}");
        }
    }
}

#[test]
fn an_entry_that_waited_for_a_paused_journey_catches_up() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("pause paid2 placed1 activate", "placed paid"),
            ("pause shipped3 placed1 paid2 activate", "placed paid shipped"),
            ("pause placed1 shipped3 paid2 activate", "placed paid shipped"),
        ],
    );
}

#[test]
fn time_on_hold_does_not_count_towards_reorder_within() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("placed1 hold shipped3 paid2 +5d resume", "placed paid shipped"),
            ("placed1 shipped3 pause paid2 +5d activate", "placed paid shipped"),
            ("pause paid2 placed1 +5d activate", "placed paid"),
            ("pause placed1 shipped3 paid2 +5d activate", "placed paid shipped"),
            ("placed1 hold paid2,device merge +5d resume", "placed paid"),
        ],
    );
}

#[test]
fn a_queued_signal_is_not_also_replayed_by_catching_up() {
    check_paths(
        &with_trigger("sequence: [$a, $b, $b]"),
        &[("go0 hold a1 b2 resume", "one"), ("pause go0 a1 b2 activate", "one")],
    );
}

#[test]
fn a_missed_entry_is_recorded_at_the_time_of_the_imported_signal_that_ends_a_held_run() {
    let script = "placed1 placed3 hold cancelled2,imported resume";
    let events = run(&journey(ORDER_JOURNEY), script).world.events();

    let refusal = events.iter().position(|(_, event)| {
        matches!(&event.what, EventKind::Refused { reason, .. } if reason.text().contains("started no run"))
    });
    let refusal = refusal.expect("the lost entry is reported");
    assert_eq!(events[refusal].1.at, events[refusal - 1].1.at);
}

#[test]
fn imported_history_is_not_replayed_and_triggers_no_catching_up() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("placed1,imported shipped3,imported paid2", "placed paid"),
            ("placed1,imported shipped3 paid2,imported", "placed paid"),
            ("paid2 placed1,imported", "placed"),
            ("placed1 paid2,device,imported merge", "placed"),
            ("placed1 paid2,device login3,both,imported", "placed"),
            ("placed1,imported shipped3 paid2", "placed paid shipped"),
        ],
    );
}

#[test]
fn adding_reorder_within_catches_up_on_migration_but_not_on_publishing() {
    let new = journey(ORDER_JOURNEY);
    for (script, expected) in [
        ("placed1 shipped3 paid2", "placed paid shipped"),
        ("placed1 delivered4 shipped3 paid2", "placed paid shipped delivered"),
        ("placed1 shipped2 paid3", "placed paid"),
        ("placed1 shipped3 paid2 +3d", "placed paid"),
        ("placed1 shipped3 >paid", "placed paid"),
    ] {
        let mut stuck = run(&without_catching_up(&new), script);
        stuck.world.simulation.publish(compile(&new));
        assert_eq!(stuck.path(), "placed paid", "{script}");
        assert_eq!(stuck.migrate_to(&new).path(), expected, "{script}");
    }
}

#[test]
fn a_migration_that_lengthens_reorder_within_catches_up() {
    let stuck = run(&journey(ORDER_JOURNEY), "placed1 shipped3 +4d paid2");
    assert_eq!(stuck.path(), "placed paid");
    let longer = journey(ORDER_JOURNEY).replace("3d", "7d");
    assert_eq!(stuck.migrate_to(&longer).path(), "placed paid shipped");
}

#[test]
fn a_migration_computes_new_values_from_early_signals_once_and_skips_stale_ones() {
    let old = journey(&format!("{TOTAL_VARIABLE}{ORDER_JOURNEY}"));
    let new = old.replace("total", "sum");
    for script in ["item7 placed3", "item7 placed3 paid4", "placed3 item7,device merge"] {
        assert_eq!(run(&old, script).migrate_to(&new).variable("sum"), "7", "{script}");
    }
    assert_eq!(
        run(&journey(ORDER_JOURNEY), "placed3 item1 item7").migrate_to(&new).variable("sum"),
        "7"
    );
}

#[test]
fn a_migration_counts_early_signals_once_towards_a_changed_trigger() {
    for (old, script, new, expected) in [
        ("all: [$a, $b]", "a2 go0", "all: [$a, $c]", "one two"),
        ("sequence: [$a, $b, $d]", "go0 b2 a1", "sequence: [$a, $b, $c]", "one two"),
        ("sequence: [$a, $b, $d]", "go0 b2 a1", "sequence: [$b, $b, $c]", "one"),
        (
            "absent: $a, within: 1h",
            "a2 go0",
            "absent: $a, within: 1h, where: signal.data.n > 0",
            "one",
        ),
    ] {
        let migrated = run(&with_trigger(old), script).migrate_to(&with_trigger(new));
        assert_eq!(migrated.then("c5 +2h").path(), expected, "{new}");
    }
}
