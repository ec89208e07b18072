//! `reorder_within`: which signals an execution catches up on, and when its visits start.
//! [`script`] explains the notation.

mod awaited;
mod by_default;
mod earlier_values;
mod operations;
mod passed_stages;
mod same_second;
mod script;
mod stale;
mod totals;

use crate::helper::problems;
use script::{check_paths, journey, run, time, without_catching_up};
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::limits::MAX_OFFERED_SIGNALS;

const ORDER_JOURNEY: &str = "
entry: [{ on: $placed }]
exit: [{ on: $cancelled, outcome: cancelled }]
stages:
  - { stage: placed, transitions: [{ to: paid, on: $paid }, { to: declined, on: $declined }] }
  - { stage: paid, transitions: [{ to: shipped, on: $shipped }] }
  - { stage: shipped, transitions: [{ to: delivered, on: $delivered }] }
  - { stage: delivered, end: converted }
  - { stage: declined, end: lost }";

const SUBSCRIPTION_JOURNEY: &str = "
entry: [{ on: $opened }]
stages:
  - { stage: active, transitions: [{ to: dunning, on: $failed }] }
  - stage: dunning
    enter: [{ email: { MAIL demand } }]
    transitions: [{ to: active, on: $paid }, { to: final, after: 1d }]
  - { stage: final, transitions: [{ to: active, on: $paid }] }";

/// Adds up the numbers of the `item` signals.
const TOTAL_VARIABLE: &str = "variables: { total: { on: $item, from: '(has(vars.total) ? vars.total : 0) + signal.data.n' } }";

/// A journey that `go` starts in `one`. The trigger leads to `two`, and `next` from there to
/// `three`.
fn with_trigger(trigger: &str) -> String {
    journey(&format!(
        "entry: [{{ on: $go }}]
variables: {{ approved: {{ on: $approved, from: signal.data.n > 0 }} }}
stages:
  - {{ stage: one, transitions: [{{ to: two, {trigger} }}] }}
  - {{ stage: two, transitions: [{{ to: three, on: $next }}] }}
  - {{ stage: three }}"
    ))
}

#[test]
fn reorder_within_must_be_positive_and_at_most_seven_days() {
    for (period, is_valid) in [
        ("1s", true),
        ("7d", true),
        ("169h", false),
        ("0s", false),
        ("off", true),
        ("never", false),
    ] {
        let per_order = journey(&format!("instance_key: signal.data.key{ORDER_JOURNEY}"));
        let found = problems(&per_order.replace("3d", period));
        assert_eq!(found.is_empty(), is_valid, "{period}: {found}");
    }
}

#[test]
fn catching_up_replays_signals_newer_than_the_visit_oldest_first() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("placed1 shipped3 paid2", "placed paid shipped"),
            ("delivered4 shipped3 paid2 placed1", "placed paid shipped delivered"),
            ("placed1 shipped2 paid3", "placed paid"),
            ("paid1 placed2", "placed"),
            ("delivered3 shipped4 paid2 placed1", "placed paid shipped"),
            ("declined3 paid2 placed1", "placed paid"),
            ("paid3 declined2 placed1", "placed declined"),
            ("shipped4 cancelled3 paid2 placed1", "placed paid (cancelled)"),
        ],
    );
}

#[test]
fn a_late_signals_receipt_includes_the_moves_made_by_catching_up() {
    let receipt = |script| run(&journey(ORDER_JOURNEY), script).receipt;
    assert_eq!(receipt("placed1 shipped3 paid2"), "moved placed -> shipped via paid");
    assert_eq!(receipt("paid2 placed1"), "started paid via placed");
}

#[test]
fn a_journey_without_catching_up_takes_signals_as_they_arrive() {
    check_paths(
        &without_catching_up(&journey(ORDER_JOURNEY)),
        &[
            ("placed1 shipped3 paid2", "placed paid"),
            ("placed5 paid1", "placed paid"),
            ("placed1 paid2,device,plan=pro merge", "placed"),
        ],
    );
    check_paths(
        &without_catching_up(&journey(SUBSCRIPTION_JOURNEY)),
        &[("opened0 failed1 paid3 failed2", "active dunning active dunning")],
    );
}

#[test]
fn reorder_within_counts_from_the_early_signals_arrival() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("placed1 shipped3 +4319m paid2", "placed paid shipped"),
            ("placed1 shipped3 +4320m paid2", "placed paid"),
            ("placed1 +30d shipped3 paid2", "placed paid shipped"),
        ],
    );
}

#[test]
fn catching_up_replays_only_signals_for_the_same_instance() {
    check_paths(
        &journey(&format!("instance_key: signal.data.key{ORDER_JOURNEY}")),
        &[
            ("paid2,key=a placed1,key=a", "placed paid"),
            ("paid2,key=b placed1,key=a placed1,key=b", "placed | placed paid"),
            ("cancelled3 placed1,key=a placed2,key=b", "placed (cancelled) | placed (cancelled)"),
        ],
    );
}

#[test]
fn a_late_sequence_step_replays_later_steps_that_arrived_first() {
    check_paths(
        &with_trigger("sequence: [$a, $b, $c]"),
        &[
            ("go0 c3 b2 a1", "one two"),
            ("go0 a1 next4 c3 b2", "one two three"),
            ("go0 b1 c3 a2", "one"),
            ("go0 c2 b3 a1", "one"),
            ("go0 b3 a4 c5 approved1", "one"),
        ],
    );
}

#[test]
fn the_next_visit_starts_at_the_latest_event_time_of_its_triggering_signals() {
    for (trigger, script) in [
        ("on: $a", "go0 next3 a4"),
        ("all: [$a, $b]", "go0 next3 a4 b2"),
        ("all: [$a, $b]", "next3 a4 b2 go0"),
        ("sequence: [$a, $b]", "go0 next3 b4 a2"),
        ("when: vars.approved", "go0 next3 approved4"),
        ("all: [$a, $b], when: vars.approved", "go0 next3 a1 b2 approved4"),
        ("all: [$a, $b], when: vars.approved", "go0 next3 a2 b4 approved1"),
    ] {
        let journey = with_trigger(trigger);
        let waiting = run(&journey, script);
        assert_eq!(waiting.path(), "one two", "{trigger}: {script}");
        assert_eq!(waiting.visit_start(), time(4), "{trigger}: {script}");
        check_paths(&journey, &[(&script.replace("next3", "next5"), "one two three")]);
    }
}

#[test]
fn the_actions_of_an_all_trigger_read_the_signal_that_occurred_last() {
    let journey = with_trigger("all: [$a, $b], do: [{ email: { MAIL '{{ signal.data.n }}' } }]");
    assert_eq!(run(&journey, "go0 a4 b2").sent_subjects(), "4");
}

#[test]
fn a_late_signal_that_sets_a_value_or_starts_an_absent_trigger_causes_catching_up() {
    check_paths(
        &with_trigger("on: $a, when: vars.approved"),
        &[("go0 a2 approved1", "one two"), ("go0 a1 approved2", "one")],
    );
    check_paths(
        &with_trigger("on: $a, when: customer.plan == 'pro'"),
        &[("go0 a2 upgraded1,plan=pro", "one two")],
    );
    check_paths(
        &with_trigger("absent: $b, after: $a, within: 1h"),
        &[("go0 b2 a1 +2h", "one"), ("go0 b1 a2 +2h", "one two")],
    );
    check_paths(&with_trigger("absent: $b, within: 1h"), &[("b2 go1 +2h", "one")]);
}

#[test]
fn conditions_see_each_status_in_turn_although_a_later_one_arrived_first() {
    for status in ["$status", "vars.status"] {
        let by_status = journey(&format!(
            "entry: [{{ on: $placed }}]
variables: {{ status: {{ on: [$paid, $shipped, $delivered], from: signal.data.status }} }}
stages:
  - {{ stage: placed, transitions: [{{ to: paid, when: {status} == 'paid' }}] }}
  - stage: paid
    enter: [{{ email: {{ MAIL packing }} }}]
    transitions: [{{ to: shipped, when: {status} == 'shipped' }}]
  - {{ stage: shipped, transitions: [{{ to: delivered, when: {status} == 'delivered' }}] }}
  - {{ stage: delivered, enter: [{{ email: {{ MAIL enjoy }} }}] }}"
        ));

        for script in [
            "placed1 shipped3 paid2 delivered4",
            "placed1 delivered4 shipped3 paid2",
            "placed1 shipped3 delivered4 paid2",
            "delivered4 placed1 shipped3 paid2",
        ] {
            let delivered = run(&by_status, script);
            assert_eq!(delivered.path(), "placed paid shipped delivered", "{status}: {script}");
            assert_eq!(delivered.sent_subjects(), "packing enjoy", "{status}: {script}");
        }
        check_paths(&by_status, &[("placed1 paid3 shipped2", "placed paid")]);

        let waiting = run(&by_status, "placed1 delivered4 paid2");
        assert_eq!(waiting.path(), "placed paid");
        assert!(waiting.variable("status").contains("delivered"), "the newest value is kept");
    }
}

#[test]
fn a_late_signals_superseded_value_sends_no_message_and_is_not_combined_with_newer_values_in_a_condition()
 {
    let demand = "do: [{ email: { MAIL demand } }]";
    for (rule, path) in [
        (format!("on: $failed, when: $status == 'failed', {demand}"), "open"),
        (format!("to: lost, when: $status == 'failed', {demand}"), "open lost"),
        ("to: lost, when: $status == 'failed' && vars.amount > 0".to_owned(), "open"),
        ("to: checked, all: [$failed, $paid]".to_owned(), "open checked settled"),
    ] {
        let invoice = journey(&format!(
            "entry: [{{ on: $go }}]
variables: {{ amount: {{ on: $paid, from: signal.data.n }} }}
stages:
  - stage: open
    transitions: [{{ {rule} }}, {{ to: checked, on: $a }}, {{ to: lost, on: $b }}]
  - {{ stage: checked, transitions: [{{ to: settled, when: $status == 'paid' }}] }}
  - {{ stage: settled }}
  - {{ stage: lost, end: lost }}"
        ));
        let paid = run(&invoice, "go0 paid3 failed2");
        assert_eq!(paid.path(), path, "{rule}");
        assert_eq!(paid.sent_subjects(), "", "{rule}");
    }
}

#[test]
fn replaying_a_signal_keeps_a_variable_that_was_copied_from_the_customer() {
    let by_plan = with_trigger("on: $a")
        .replace("signal.data.n > 0", "customer.plan == 'pro'")
        .replace("on: shop.order.next", "when: vars.approved");
    check_paths(
        &by_plan,
        &[
            ("go0 approved3,plan=free b4,plan=pro a2", "one two"),
            ("go0 approved3,plan=pro b4,plan=free a2", "one two three"),
        ],
    );
}

#[test]
fn a_timer_counts_from_arrival_but_the_next_visit_is_dated_by_event_time() {
    check_paths(
        &with_trigger("after: 1h"),
        &[
            ("next7 go0 +59m", "one"),
            ("next7 go0 +1h", "one two three"),
            ("next5 go0 +1h", "one two"),
            ("go next +1h", "one two"),
            ("go0 next7 hold +2h resume", "one two three"),
        ],
    );
}

#[test]
fn a_manual_move_starts_a_visit_at_the_current_time() {
    let moved = run(&with_trigger("on: $a"), "go0 next3 >two");
    assert_eq!(moved.path(), "one two");
    assert_eq!(moved.visit_start(), moved.now());
}

#[test]
fn catching_up_undoes_no_move_and_starts_no_run() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("placed1 paid3 declined2", "placed paid"),
            ("placed1 declined3 paid2", "placed declined"),
            ("placed1 placed3 declined2", "placed declined"),
        ],
    );
}

#[test]
fn an_entry_signal_missed_because_the_run_ended_late_is_reported_in_the_timeline() {
    for (rules, script, is_reported) in [
        ("", "placed1 placed3 cancelled2", true),
        ("", "placed1 placed3 declined2", true),
        ("", "placed1 placed2 cancelled3", false),
        ("", "placed1 placed3 paid2", false),
        ("reentry: { mode: never }", "placed1 placed3 cancelled2", false),
        ("instance_key: signal.data.key", "placed1,key=a placed3,key=b cancelled2,key=a", false),
    ] {
        let events = run(&journey(&format!("{rules}{ORDER_JOURNEY}")), script).world.events();
        let has_refusal = events.iter().any(|(_, event)| {
            matches!(&event.what, EventKind::Refused { reason, .. } if reason.text().contains("started no run"))
        });
        assert_eq!(has_refusal, is_reported, "{rules} {script}");
    }
}

#[test]
fn rules_without_a_signal_type_catch_up_on_any_usable_signal() {
    let exit = ORDER_JOURNEY.replace("on: $cancelled", "when: signal.data.status == 'fraud'");
    let many_views =
        format!("known0,plan=free {} fraud3 placed1", "viewed2 ".repeat(MAX_OFFERED_SIGNALS));
    check_paths(
        &journey(&exit),
        &[
            ("known0,plan=free fraud2 placed1", "placed (cancelled)"),
            ("known0,plan=free fraud1 placed2", "placed"),
            ("placed1 fraud2,device,plan=free merge", "placed (cancelled)"),
            (&many_views, "placed (cancelled)"),
        ],
    );

    let variable =
        journey(&format!("variables: {{ coupon: {{ from: signal.data.key }} }}{ORDER_JOURNEY}"));
    assert_eq!(run(&variable, "known0,plan=free noted2,key=a placed1").variable("coupon"), "a");
}

#[test]
fn after_catching_up_ends_a_run_an_entry_older_than_its_last_signal_starts_no_run() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("declined3 placed1 placed2", "placed declined"),
            ("cancelled3 placed1 placed2", "placed (cancelled)"),
            ("declined3 placed1 placed4", "placed declined | placed"),
        ],
    );
}

#[test]
fn a_signal_that_has_moved_the_execution_is_not_replayed() {
    let chain = |trigger: &str| {
        journey(&format!(
            "entry: [{{ on: $go }}]
stages:
  - {{ stage: one, transitions: [{{ to: two, {trigger} }}, {{ to: two, on: $skip }}] }}
  - {{ stage: two, transitions: [{{ to: three, on: $next }}] }}
  - {{ stage: three, transitions: [{{ to: four, on: $a }}] }}
  - {{ stage: four }}"
        ))
    };
    check_paths(
        &chain("on: $a"),
        &[
            ("go0 a5 next2", "one two three"),
            ("go0 a5 a6 next2", "one two three four"),
            ("go0 skip1 next2 go0,device a5,device merge", "one two three | one two"),
        ],
    );
    check_paths(
        &chain("all: [$a, $b]"),
        &[
            ("go0 a4 b5 next2", "one two three"),
            // `a` only counted towards a trigger that did not fire.
            ("go0 a4 skip1 next2", "one two three four"),
        ],
    );
}

#[test]
fn a_repeatedly_replayed_signal_updates_values_and_runs_actions_only_once() {
    let stay = "transitions: [{ on: $item, do: [{ email: { MAIL item, required: true } }] }, ";
    let journey =
        journey(&format!("{TOTAL_VARIABLE}{}", ORDER_JOURNEY.replace("transitions: [", stay)));
    for script in [
        "placed1 item7 paid2 shipped3",
        "item7 placed1 paid2 shipped3",
        "placed1 item7,device merge paid2 shipped3",
        "placed1 hold item7 paid2 resume shipped3",
        "pause placed1 item7 paid2 activate shipped3",
        "item7 pause placed1 paid2 activate shipped3",
    ] {
        let shipped = run(&journey, script);
        assert_eq!(shipped.path(), "placed paid shipped", "{script}");
        assert_eq!(shipped.variable("total"), "7", "{script}");
        assert_eq!(shipped.sent_subjects(), "item", "{script}");
    }
}

#[test]
fn a_repeatedly_replayed_signal_counts_once_per_visit() {
    for trigger in ["sequence: [$a, $a]", "all: [$a, { on: $a, where: signal.data.n > 0 }]"] {
        check_paths(
            &with_trigger(trigger),
            &[
                ("go0 a5 approved1", "one"),
                ("a5 go0 approved1", "one"),
                ("go0 go0,device a5,device merge approved1", "one | one"),
                ("go0,device go0 a5 merge approved1", "one | one"),
                ("a5 a6 go0", "one two"),
            ],
        );
    }
}

#[test]
fn a_signal_used_by_one_run_is_replayed_in_the_next_unless_it_matches_an_entry_rule() {
    check_paths(
        &journey(&format!("reentry: {{ mode: concurrent }}{ORDER_JOURNEY}")),
        &[("placed1 declined3 placed2", "placed declined | placed declined")],
    );
    check_paths(
        &journey(&ORDER_JOURNEY.replace("on: $placed", "on: [$placed, $declined]")),
        &[("placed1 declined3 placed2", "placed declined | placed")],
    );
}

#[test]
fn a_signal_is_replayed_if_it_occurred_after_the_visit_started_or_ties_with_its_second() {
    for (paid, shipped, is_offered) in [
        ("05T09:00:00", "05T09:00:01", true),
        ("05T09:00:00", "05T09:00:00", true),
        ("05T09:00:00", "05T09:00:00.9", true),
        ("05T09:00:00", "05T08:59:59.9", false),
        ("05T09:00:00.1", "05T09:00:00.2", true),
        ("05T09:00:00.1", "05T09:00:00", true),
        ("05T09:00:00.2", "05T09:00:00.1", false),
        ("05T09:00:00.1", "05T09:00:00.1", false),
        ("04T00:00:00", "04T00:00:00", false),
        ("04T00:00:00", "04T23:59:59", false),
        ("04T00:00:00", "05T00:00:00", true),
        ("04T09:00:00", "04T00:00:00", false),
        ("04T09:00:00", "05T00:00:00", true),
    ] {
        let script = format!("placed,at=03T09:00:00 shipped,at={shipped} paid,at={paid}");
        let expected = if is_offered { "placed paid shipped" } else { "placed paid" };
        check_paths(&journey(ORDER_JOURNEY), &[(&script, expected)]);
    }
}

#[test]
fn signals_with_equal_or_missing_event_times_are_ordered_by_arrival() {
    check_paths(
        &journey(ORDER_JOURNEY),
        &[
            ("paid2 declined2 placed1", "placed paid"),
            ("declined2 paid2 placed1", "placed declined"),
            ("paid2 declined,at=05T00:00:00 placed,at=04T09:00:00", "placed declined"),
            ("placed1 shipped paid2", "placed paid shipped"),
            ("placed1 shipped3 paid", "placed paid"),
        ],
    );
}

#[test]
fn more_early_signals_than_the_limit_raise_an_incident() {
    let journey = journey(&format!("{TOTAL_VARIABLE}{ORDER_JOURNEY}"));
    let catch_up = |items| run(&journey, &format!("paid2 {} placed0", "item1 ".repeat(items)));

    let at_limit = catch_up(MAX_OFFERED_SIGNALS - 1);
    assert_eq!(at_limit.path(), "placed paid");
    assert!(at_limit.world.execution().incident.is_none());

    let beyond = catch_up(MAX_OFFERED_SIGNALS);
    assert_eq!(beyond.path(), "placed");
    assert_eq!(beyond.variable("total"), MAX_OFFERED_SIGNALS.to_string());
    let incident = beyond.world.execution().incident.as_ref().expect("an incident");
    assert!(incident.message.text().contains("the limit is 500 signals"), "{}", incident.message);
}
