//! What a migration keeps, adds and drops.

use super::migrating::{Run, journey};
use crate::helper::at;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::execution::Status;
use sojourn_journey::executions::migration::TimerFate;
use sojourn_journey::executions::reminder::outdated_reason;

const WON_TRANSITION_LIST: &str = "transitions: [{ to: won, on: a.b.won }]";
const DATA_WITH_DATE: &str = r#"{"date":"2026-01-15T08:00:00Z"}"#;

fn journey_with_stage(stage: &str) -> String {
    journey("", stage)
}

fn with_transitions(transitions: &str) -> String {
    journey_with_stage(&format!("transitions: [{transitions}]"))
}

fn with_stage_keys(keys: &str) -> String {
    journey_with_stage(&format!("{keys}, {WON_TRANSITION_LIST}"))
}

#[test]
fn migrated_timers_move_to_the_matching_rules_of_the_new_version() {
    let log = |text: &str| format!("do: [{{ log: {text} }}]");
    let a = log("a");
    let b = log("b");
    // (old stage, new stage, timers after a migration on day 5, timers after the same migration
    // with `recompute`)
    let table = [
        (
            with_transitions("{ to: lost, after: 14d }"),
            with_transitions("{ to: won, after: 3d }, { to: lost, after: 30d }"),
            "one/0 8d, one/1 14d",
            "one/0 3d, one/1 30d",
        ),
        (
            with_transitions("{ to: lost, after: 14d }, { to: won, after: 9d }"),
            with_transitions("{ to: won, after: 9d }"),
            "one/0 9d",
            "one/0 9d",
        ),
        (
            with_transitions("{ to: lost, after: 14d }"),
            with_transitions("{ to: lost, after: 7d, when: a.b.x > 1 }, { to: lost, after: 20d }"),
            "one/0 12d, one/1 14d",
            "one/0 7d, one/1 20d",
        ),
        (
            with_transitions("{ to: lost, after: 14d }"),
            with_transitions("{ to: lost, absent: a.b.x, within: 14d }"),
            "one/0 19d",
            "one/0 14d",
        ),
        (
            with_transitions("{ to: lost, absent: a.b.x, within: 14d }"),
            with_transitions(
                "{ to: lost, absent: a.b.y, within: 14d }, { to: lost, absent: a.b.x, within: 9d }",
            ),
            "one/0 19d, one/1 14d",
            "one/0 14d, one/1 9d",
        ),
        (
            journey_with_stage(WON_TRANSITION_LIST),
            with_transitions("{ to: won, at: a.b.date }"),
            "one/0 10d",
            "one/0 10d",
        ),
        (
            with_stage_keys(&format!("repeat: [{{ every: 2d, {a} }}]")),
            with_stage_keys(&format!("repeat: [{{ every: 7d, {b} }}, {{ every: 2d, {a} }}]")),
            "one/repeat/0 12d, one/repeat/1 6d #3",
            "one/repeat/0 7d, one/repeat/1 6d #3",
        ),
        (
            with_stage_keys(&format!("repeat: [{{ every: 2d, {a} }}]")),
            with_stage_keys(&format!("repeat: [{{ every: 7d, {b} }}]")),
            "one/repeat/0 6d #3",
            "one/repeat/0 7d #3",
        ),
        (
            with_stage_keys(&format!("repeat: [{{ every: 1d, at_most: 2, {a} }}]")),
            with_stage_keys(&format!("repeat: [{{ every: 1d, at_most: 9, {a} }}]")),
            "",
            "",
        ),
        (
            with_stage_keys(&format!("repeat: [{{ every: 2d, {a} }}]")),
            with_stage_keys(&format!("repeat: [{{ every: 2d, at_most: 2, {a} }}]")),
            "",
            "",
        ),
        (
            with_stage_keys(
                "stalled_after: 2d, deadline: [{ after: 3d, escalate: [{ log: a }] }, { after: 9d, move: lost }]",
            ),
            with_stage_keys(
                "stalled_after: 8d, deadline: [{ after: 20d, move: lost }, { after: 7d, escalate: [{ log: b }] }]",
            ),
            "one/deadline/0 9d",
            "one/deadline/0 20d",
        ),
        (
            journey("deadline: { after: 40d }", WON_TRANSITION_LIST),
            journey("deadline: [{ after: 10d, move: two }, { after: 60d }]", WON_TRANSITION_LIST),
            "deadline/0 15d, deadline/1 40d",
            "deadline/0 10d, deadline/1 60d",
        ),
    ];

    for (old, new, kept, recomputed) in table {
        for (options, expected) in [("", kept), ("recompute", recomputed)] {
            let mut run = Run::start(&old, DATA_WITH_DATE);
            run.advance_to("5d").migrate(&new, options);
            assert_eq!(run.timers(), expected, "{options}\n{old}\n{new}");
        }
    }
}

#[test]
fn a_migration_continues_the_visit_without_enter_or_leave_actions() {
    let old = with_stage_keys("enter: [{ log: in }], leave: [{ log: out }]");
    let new = old.replace("one", "first");
    let mut run = Run::start(&old, "");
    let before = run.advance_to("1d").send("hold").send("a.b.won").state.clone();
    let after = &run.migrate(&new, "one=first").state;
    assert_eq!((after.version, &*after.visit.stage), (2, "first"));
    assert_eq!(after.id("w"), before.id("w"));
    assert_eq!((after.visit.number, after.visit.began), (1, before.visit.began));
    assert_eq!((&after.hold, &after.waiting), (&before.hold, &before.waiting));
    assert_eq!(after.owed.len(), 1);
    let action = &after.owed[0].action;
    assert_eq!(*action, before.owed[0].action);
    let seen = after.view_for_action(action);
    assert_eq!((seen.version, &*seen.visit.stage), (1, "one"));

    run.send("resume");
    let [old, new] = [1, 2].map(|version| run.tally.total("w", "j", version));
    assert_eq!((old.active(), old.migrated_out(), old.stages["one"].here), (0, 1, 0));
    assert_eq!((new.migrated_in(), new.stages["first"].completed), (1, 1));
}

#[test]
fn migration_is_refused_for_an_execution_that_cannot_continue_in_the_new_version() {
    let old = journey("variables: { n: { type: text, from: signal.data.n } }", WON_TRANSITION_LIST);
    for (new, options, problem) in [
        (old.replace("one", "first"), "", "`one` has no counterpart"),
        (old.clone(), "one=lost", "which is an end"),
        (old.clone(), "one=tow", "not a stage of version 2"),
        (old.replace("text", "number"), "", "`n` does not fit its type"),
        (old.replace("text", "time"), "", "expected a time"),
        (format!("{old}instance_key: signal.data.n"), "", "`instance_key`"),
    ] {
        let mut run = Run::start(&old, r#"{"n":"secret"}"#);
        let refusal = run.try_migrate(&new, options).expect_err(problem);
        assert!(refusal.contains(problem) && !refusal.contains("secret"), "{refusal}");
    }
    let keyed = |key: &str| format!("{old}instance_key: signal.data.{key}");
    let mut run = Run::start(&keyed("n"), r#"{"n":"7"}"#);
    let refusal = run.try_migrate(&keyed("cart"), "").expect_err("another key");
    assert!(refusal.contains("`instance_key`"), "{refusal}");
}

#[test]
fn a_migration_may_extend_the_instance_key_to_further_signal_types() {
    let unkeyed = journey_with_stage(WON_TRANSITION_LIST);
    let keyed = |key: &str| format!("{unkeyed}instance_key: '{key}'");
    for (key, is_accepted) in [
        (r#"signal.type == "a.b.other" ? signal.data.m : signal.data.n"#, true),
        (
            r#"signal.type in ["a.b.other"] && has(signal.data.m) ? signal.data.m : signal.data.n"#,
            true,
        ),
        (r#"signal.type != "a.b.other" ? signal.data.n : signal.data.m"#, true),
        (r#"signal.type in ["a.b.other", "a.b.won"] ? signal.data.m : signal.data.n"#, false),
        (r#"signal.type == "a.b.other" ? signal.data.n : signal.data.m"#, false),
        ("has(signal.data.m) ? signal.data.m : signal.data.n", false),
    ] {
        let mut run = Run::start(&keyed("signal.data.n"), r#"{"n":"7"}"#);
        assert_eq!(run.try_migrate(&keyed(key), "").is_ok(), is_accepted, "{key}");
    }
}

#[test]
fn a_migration_does_not_restart_an_elapsed_wait() {
    for trigger in ["after: TIME", "absent: a.b.x, within: TIME"] {
        let version = |time| {
            let trigger = trigger.replace("TIME", time);
            with_transitions(&format!("{{ to: won, {trigger}, when: a.b.n > 1 }}"))
        };
        // The timer fires before the migration, or after it.
        for day in ["5d", "1d"] {
            let mut run = Run::start(&version("3d"), "");
            run.advance_to(day).migrate(&version("30d"), "").advance_to("6d");
            assert_eq!((&*run.timers(), &*run.state.visit.stage), ("", "one"));
            run.send(r#"a.b.changed {"n":2}"#);
            assert_eq!(run.state.visit.stage, "won", "{trigger} {day}");
        }
    }
}

#[test]
fn a_migration_does_not_repeat_a_transition_that_has_already_acted() {
    let nudge = "{ after: 1d, do: [{ log: nudge }] }, { to: won, on: a.b.won }";
    let mut run = Run::start(&with_transitions(nudge), "");
    let new = with_transitions(&format!("{{ after: 2d, do: [{{ log: new }}] }}, {nudge}"));
    run.advance_to("5d").migrate(&new, "").advance_to("30d");
    assert_eq!(run.action_hours(), [7 * 24]);
}

#[test]
fn a_timer_kept_by_a_migration_is_rescheduled_only_if_its_date_changes() {
    let version = |time| {
        with_transitions(&format!("{{ to: won, at: '{time}' }}, {{ to: lost, when: a.b.n > 9 }}"))
    };
    let mut run = Run::start(&version("a.b.date"), DATA_WITH_DATE);
    run.advance_to("1d");
    run.migrate(&version(r#"timestamp(a.b.date) + duration("48h")"#), "");
    assert_eq!(run.send(r#"a.b.changed {"n":1}"#).timers(), "one/0 10d");
    run.send(r#"a.b.changed {"date":"2026-01-25T08:00:00Z"}"#);
    assert_eq!(run.timers(), "one/0 22d #2");
}

#[test]
fn reordered_repeats_are_paired_by_their_business_hours() {
    let repeats = |days: [&str; 2], extra: &str| {
        let [a, b] = days.map(|day| {
            let every = format!("{{ business: 2h, weekdays: [{day}]{extra} }}");
            format!("{{ every: {every}, at_most: 2, do: [{{ log: a }}] }}")
        });
        with_stage_keys(&format!("repeat: [{a}, {b}]"))
    };
    for extra in ["", ", holidays: ['2026-12-25']"] {
        let mut run = Run::start(&repeats(["mon", "tue"], ""), "");
        run.advance_to("4h").migrate(&repeats(["tue", "mon"], extra), "");
        // Monday at 13:00, then Tuesday at 11:00 and 13:00.
        assert_eq!(run.advance_to("14d").action_hours(), [5, 27, 29], "{extra}");
    }
}

#[test]
fn a_late_signal_counts_after_a_migration_extends_the_window_by_a_holiday() {
    for trigger in ["all", "sequence"] {
        let text = |extra: &str| {
            let within = format!("within: {{ business: 4h{extra} }}");
            with_transitions(&format!("{{ to: two, {trigger}: [a.b.x, a.b.y], {within} }}"))
        };
        let mut run = Run::start(&text(""), "");
        run.advance_to("7h").send("a.b.x");
        run.migrate(&text(", holidays: ['2026-01-05']"), "");
        assert_eq!(run.send("a.b.y").state.visit.stage, "two", "{trigger}");
    }
}

#[test]
fn migrated_repeats_keep_a_full_interval_between_rounds_unless_recomputed() {
    let every =
        |time| with_stage_keys(&format!("repeat: [{{ every: {time}, do: [{{ log: a }}] }}]"));
    let mut added = Run::start(&journey_with_stage(WON_TRANSITION_LIST), "");
    added.advance_to("23h").migrate(&every("1d"), "").advance_to("3d");
    assert_eq!(added.action_hours(), [47, 71]);
    let mut slower = Run::start(&every("1d"), "");
    slower.advance_to("5d").migrate(&every("7d"), "").advance_to("14d");
    assert_eq!(slower.action_hours(), [6 * 24, 13 * 24]);
    let mut overdue = Run::start(&journey_with_stage(WON_TRANSITION_LIST), "");
    overdue.advance_to("100h").migrate(&every("1d"), "recompute").advance_to("5d");
    assert_eq!(overdue.action_hours(), [100, 120]);
}

#[test]
fn a_migration_does_not_resend_reminder_rounds() {
    let remind = |by| {
        with_stage_keys(&format!(
            "remind: [{{ before: a.b.date, by: [{by}], do: [{{ log: soon }}] }}]"
        ))
    };
    let mut run = Run::start(&remind("7d, 1d"), DATA_WITH_DATE);
    let old = run.compiled.clone();
    run.advance_to("3d").migrate(&remind("5d, 7d, 1d").replace("one", "first"), "one=first");
    let owed = &run.state.owed[0];
    let seen = run.state.view_for_action(&owed.action);
    assert_eq!(outdated_reason(&old, &seen, &run.customer, owed, at("3d")), None);
    assert_eq!(run.advance_to("20d").action_hours(), [5 * 24, 9 * 24]);

    let mut later = Run::start(&remind("7d, 1d"), DATA_WITH_DATE);
    later.advance_to("3d").migrate(&remind("6d, 1d"), "").advance_to("20d");
    assert_eq!(later.action_hours(), [9 * 24]);
}

#[test]
fn a_trigger_changed_by_a_migration_counts_earlier_signals_of_the_visit() {
    for (pattern, stage) in [
        ("sequence: [a.b.p, a.b.q]", "won"),
        ("sequence: [a.b.r, a.b.q]", "one"),
        ("all: [a.b.q, a.b.p]", "won"),
    ] {
        let mut run = Run::start(&with_transitions("{ to: won, sequence: [a.b.p, a.b.q] }"), "");
        let new = format!("{{ to: lost, sequence: [a.b.x, a.b.q] }}, {{ to: won, {pattern} }}");
        run.send("a.b.p").migrate(&with_transitions(&new), "").send("a.b.q");
        assert_eq!(run.state.visit.stage, stage, "{pattern}");
    }
    let absent = |time| with_transitions(&format!("{{ to: lost, absent: a.b.p, within: {time} }}"));
    let mut run = Run::start(&absent("3d"), "");
    run.send("a.b.p").migrate(&absent("4d"), "recompute").advance_to("9d");
    assert_eq!(run.state.visit.stage, "one");
}

#[test]
fn a_migration_backfills_new_values_from_already_processed_signals() {
    let head = r#"variables: { n: { type: number, from: 'signal.type == "a.b.start" ? 1 : vars.n + 1' } }"#;
    let new = journey(head, "transitions: [{ to: won, when: a.b.x > 8 }]");
    let mut run = Run::start(&journey_with_stage(WON_TRANSITION_LIST), r#"{"x":1}"#);
    run.advance_to("1d").send(r#"a.b.changed {"x":3}"#);
    run.send(r#"a.b.changed {"x":2} at=-1h"#);
    run.send("hold").send(r#"a.b.changed {"x":9}"#);
    run.migrate(&new, "");
    assert_eq!(run.state.facts["a.b.x"].value, Value::Int(3));
    assert_eq!(run.state.vars["n"], Value::Int(3));
    run.send("resume");
    assert_eq!((&run.state.vars["n"], run.state.status), (&Value::Int(4), Status::Completed));

    let mut incomplete = Run::start(&journey_with_stage(WON_TRANSITION_LIST), "");
    incomplete.send("a.b.changed").decisions.remove(0);
    let refusal = incomplete.try_migrate(&new, "").expect_err("no start");
    assert!(refusal.contains("cannot be found"), "{refusal}");
}

#[test]
fn a_migration_reevaluates_conditions_unless_the_execution_is_held() {
    let exit = journey("exit: [{ when: a.b.x > 0 }]", WON_TRANSITION_LIST);
    for (new, status) in [
        (exit, Status::Exited),
        (with_transitions("{ to: won, when: a.b.x > 0 }"), Status::Completed),
    ] {
        let mut run = Run::start(&journey_with_stage(WON_TRANSITION_LIST), r#"{"x":1}"#);
        let mut held = run.clone();
        assert!(run.try_migrate(&new, "").expect("a plan").moves);
        assert_eq!(run.state.status, status);
        assert!(!held.send("hold").try_migrate(&new, "").expect("a plan").moves);
        assert_eq!(held.state.status, Status::Held);
        assert_eq!(held.send("resume").state.status, status);
    }
}

#[test]
fn the_migration_plan_includes_timers_that_would_be_overdue() {
    let old = with_transitions("{ to: lost, after: 14d }, { to: two, after: 20d }");
    let new =
        with_transitions("{ to: lost, after: 3d, do: [{ log: bye }] }, { to: won, at: a.b.date }");
    let mut run = Run::start(&old, "");
    let plan = run.advance_to("5d").try_migrate(&new, "recompute").expect("a plan");
    let fates: Vec<TimerFate> = plan.timers.iter().map(|timer| timer.fate).collect();
    assert_eq!(fates, [TimerFate::Rescheduled, TimerFate::Dropped, TimerFate::Unscheduled]);
    assert!(plan.moves && plan.actions.len() == 1, "{plan:?}");
}

#[test]
fn a_migration_clears_flags_and_incidents_whose_causes_are_gone() {
    let old = journey_with_stage(
        "stalled_after: 1d, deadline: { after: 2d }, transitions: [{ to: won, when: 'a.b.x / 0 > 1' }]",
    );
    let mut run = Run::start(&old, r#"{"x":1}"#);
    let state = &run.advance_to("3d").migrate(&old, "").state;
    assert!(state.stalled && state.overdue && state.incident.is_some());
    let state = &run.migrate(&journey_with_stage(WON_TRANSITION_LIST), "").state;
    assert!(!state.stalled && !state.overdue && state.incident.is_none());
}
