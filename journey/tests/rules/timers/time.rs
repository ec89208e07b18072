//! Timers in virtual time: absence, delays, stalled, deadlines, the goal.

use crate::helper::{World, at, check};
use sojourn_journey::data::reading;

const JOURNEY_HEADER: &str = "journey: j\nentry: [{ on: a.start }]\n";

pub fn stage(inside: &str) -> String {
    format!(
        "{JOURNEY_HEADER}stages:\n  - stage: one\n{inside}\n  - stage: two\n    transitions: [{{ to: one, on: a.back }}]\n  - stage: end\n    end: done\n"
    )
}

#[test]
fn a_delay_fires_when_due_and_leaving_cancels_it() {
    let journey = stage("    transitions: [{ to: end, after: 11d }, { to: two, on: a.up }]");
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "start one 1 | arm one/0 11d"),
            ("10d", "wait", "", ""),
            ("11d", "wait", "", "fire one/0 | one>end 2 (timer one/0) | completed end done"),
        ],
    );
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "start one 1 | arm one/0 11d"),
            ("10d", "a.up", "moved one -> two", "one>two 2 (signal one/1)"),
            // The timer of the old visit is stale.
            ("12d", "wait", "", ""),
            // Re-entry starts over.
            ("20d", "a.back", "moved two -> one", "two>one 3 (signal two/0) | arm one/0 31d"),
            ("31d", "wait", "", "fire one/0 | one>end 4 (timer one/0) | completed end done"),
        ],
    );
}

#[test]
fn a_timer_due_at_the_time_of_a_signal_fires_before_it() {
    check(
        &stage("    transitions: [{ to: end, after: 1d }, { to: two, on: a.up }]"),
        &[
            ("0s", "a.start", "started one", "*"),
            ("1d", "a.up", "ended", "fire one/0 | one>end 2 (timer one/0) | completed end done"),
        ],
    );
}

#[test]
fn a_local_date_time_keeps_its_time_of_day() {
    // The clock starts at 2026-01-05T08:00Z.
    let fact = r#"fact Crm.Visit.begins="2026-01-06T15:30" | arm one/0"#;
    for (way, due) in [
        ("at: Crm.Visit.begins", "1890m"),
        ("at: timestamp(Crm.Visit.begins) - duration('90m')", "30h"),
        ("at: 'timestamp(Crm.Visit.begins, \"Europe/Amsterdam\") - duration(\"30m\")'", "30h"),
        ("after: { field: Crm.Visit.begins, offset: -30m, zone: Europe/Amsterdam }", "30h"),
    ] {
        let journey = stage(&format!("    transitions: [{{ to: end, {way} }}]"));
        let signal = r#"Crm.Visit.planned {"begins":"2026-01-06T15:30"}"#;
        check(
            &journey,
            &[
                ("0s", "a.start", "started one", "start one 1"),
                ("1m", signal, "recorded", &format!("{fact} {due}")),
            ],
        );
    }
}

#[test]
fn local_times_default_to_the_journeys_time_zone() {
    // The clock starts at 2026-01-05T08:00Z, which is 09:00 in Amsterdam.
    for (way, due) in [
        ("at: Crm.Visit.begins", "30h"),
        ("at: vars.begins", "30h"),
        ("at: timestamp(Crm.Visit.begins)", "30h"),
        ("at: 'timestamp(Crm.Visit.begins, \"UTC\")'", "31h"),
        ("after: { field: Crm.Visit.begins }", "30h"),
        ("after: { field: Crm.Visit.begins, zone: UTC }", "31h"),
        ("after: { date: 2026-01-06T15:00 }", "30h"),
        ("after: { field: 2026-01-06T15:00, offset: 1h }", "31h"),
        ("at: 2026-01-06T15:00", "30h"),
        ("at: 2026-01-06 15:00", "30h"),
        ("at: 2026-01-06T15:00Z", "31h"),
        ("at: 2026-01-06", "15h"),
        ("after: { days: 1, at: '15:00' }", "30h"),
        ("at: Crm.Visit.begins, when: now.getHours() + now.getHours('UTC') == 29", "30h"),
    ] {
        let journey = stage(&format!("    transitions: [{{ to: end, {way} }}]")).replace(
            "stages:",
            "zone: Europe/Amsterdam\nvariables: { begins: { type: time, from: signal.data.begins } }\nstages:",
        );
        let mut world = World::new(&[&journey]);
        let what = r#"Crm.Visit.planned {"begins":"2026-01-06T15:00"}"#;
        world.step("0s", "a.start");
        world.step("0s", what);

        assert_eq!(world.simulation.next_due(), Some(at(due)), "{way}");
        world.step(due, "wait");
        assert_eq!(world.execution().visit.stage, "end", "{way}");
    }
}

#[test]
fn an_elapsed_delay_fires_as_soon_as_its_condition_holds() {
    let journey = format!(
        "{JOURNEY_HEADER}variables: {{ ok: {{ type: bool, from: signal.data.ok }} }}\nstages:\n  - stage: one\n    transitions: [{{ to: end, after: 1d, when: vars.ok }}]\n  - stage: end\n    end: done\n"
    );
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "*"),
            ("2d", "wait", "", "fire one/0"),
            (
                "3d",
                r#"a.x {"ok":true}"#,
                "moved one -> end",
                "var ok=true | one>end 2 (condition one/0) | completed end done",
            ),
        ],
    );
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "*"),
            ("1h", r#"a.x {"ok":true}"#, "recorded", "var ok=true"),
            ("2d", "wait", "", "fire one/0 | one>end 2 (timer one/0) | completed end done"),
        ],
    );
}

#[test]
fn an_absent_trigger_fires_if_the_signal_does_not_arrive() {
    let journey = stage(
        "    transitions: [{ to: end, absent: m.opened, within: 3d, where: 'signal.data.mail == 1' }, { to: two, on: a.up }]",
    );
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "start one 1 | arm one/0 3d"),
            ("1d", r#"m.opened {"mail":2}"#, "unmatched", "unmatched m.opened"),
            ("3d", "wait", "", "fire one/0 | one>end 2 (timer one/0) | completed end done"),
        ],
    );
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "*"),
            ("1d", r#"m.opened {"mail":1}"#, "unmatched", "saw one/0 #0"),
            ("9d", "wait", "", ""),
        ],
    );
}

#[test]
fn an_absent_trigger_with_a_start_signal_counts_from_that_signal() {
    check(
        &stage("    transitions: [{ to: end, absent: m.replied, after: m.opened, within: 2d }]"),
        &[
            ("0s", "a.start", "started one", "start one 1"),
            ("1d", "m.replied", "unmatched", "unmatched m.replied"),
            ("5d", "m.opened", "unmatched", "saw one/0 #0 | arm one/0 7d"),
            ("6d", "m.replied", "unmatched", "saw one/0 #1"),
            ("8d", "m.opened", "unmatched", "saw one/0 #0 | arm one/0 10d #2"),
            // The period starts with the first signal.
            ("9d", "m.opened", "unmatched", "unmatched m.opened"),
            ("10d", "wait", "", "fire one/0 | one>end 2 (timer one/0) | completed end done"),
        ],
    );
}

#[test]
fn a_date_timer_is_rescheduled_when_its_fact_changes() {
    let journey = stage("    transitions: [{ to: end, at: Crm.Deal.Due }]");
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "start one 1"),
            (
                "1h",
                r#"Crm.Deal.updated {"Due":"2026-01-08T08:00:00Z"}"#,
                "recorded",
                r#"fact Crm.Deal.Due="2026-01-08T08:00:00Z" | arm one/0 3d"#,
            ),
            (
                "2h",
                r#"Crm.Deal.updated {"Due":"2026-01-07T08:00:00Z"}"#,
                "recorded",
                r#"fact Crm.Deal.Due="2026-01-07T08:00:00Z" | arm one/0 2d #2"#,
            ),
            ("2d", "wait", "", "fire one/0 | one>end 2 (timer one/0) | completed end done"),
        ],
    );

    // A time that is past is due at once.
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "start one 1"),
            ("2d", r#"Crm.Deal.updated {"Due":"2026-01-06T08:00:00Z"}"#, "recorded", "*"),
            ("2d", "wait", "", "fire one/0 | one>end 2 (timer one/0) | completed end done"),
        ],
    );
}

#[test]
fn leaving_a_stage_clears_the_stalled_and_overdue_flags() {
    let world = check(
        &stage(
            "    stalled_after: 2d\n    deadline:\n      - { after: 3d, escalate: [{ log: { text: chase } }] }\n      - { after: 4d, move: two }\n    transitions: [{ to: end, on: a.up }]",
        ),
        &[
            (
                "0s",
                "a.start",
                "started one",
                "start one 1 | arm one/stalled_after 2d | arm one/deadline/0 3d | arm one/deadline/1 4d",
            ),
            ("2d", "wait", "", "fire one/stalled_after | stalled"),
            (
                "3d",
                "wait",
                "",
                "fire one/deadline/0 | overdue one/deadline/0 | do one/deadline/0/escalate/0",
            ),
            (
                "4d",
                "wait",
                "",
                "fire one/deadline/1 | overdue one/deadline/1 | one>two 2 (deadline one/deadline/1)",
            ),
        ],
    );

    let state = world.execution();
    assert!(!state.overdue && !state.stalled, "leaving clears the flags");
}

#[test]
fn the_journey_deadline_ends_or_moves_the_execution() {
    check(
        &stage("    leave: [{ log: { text: bye } }]\n    transitions: [{ to: two, on: a.up }, { to: end, on: a.end }]")
            .replace("stages:", "deadline: { after: 90d, escalate: [{ log: { text: late } }] }\nstages:"),
        &[
            ("0s", "a.start", "started one", "start one 1 | arm deadline/0 90d"),
            ("1d", "a.up", "moved one -> two", "*"),
            // The journey's deadline counts from the start of the execution, regardless of later
            // moves.
            ("90d", "wait", "", "fire deadline/0 | do deadline/0/escalate/0 | expired two -"),
        ],
    );
    check(
        &stage("    leave: [{ log: { text: bye } }]\n    transitions: [{ to: two, on: a.up }]")
            .replace("stages:", "deadline: { after: 90d, move: end }\nstages:"),
        &[
            ("0s", "a.start", "started one", "*"),
            (
                "90d",
                "wait",
                "",
                "fire deadline/0 | do one/leave/0 | one>end 2 (deadline deadline/0) | completed end done",
            ),
        ],
    );
}

#[test]
fn the_goal_is_recorded_once_and_causes_no_move() {
    let journey = stage("    transitions: [{ to: two, on: a.up }, { to: end, on: a.end }]")
        .replace("stages:", "goal: { stage: two, within: 1d }\nstages:");
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "start one 1"),
            ("1h", "a.up", "moved one -> two", "one>two 2 (signal one/0) | goal in time"),
            ("2h", "a.back", "moved two -> one", "two>one 3 (signal two/0)"),
            ("3h", "a.up", "moved one -> two", "one>two 4 (signal one/0)"),
        ],
    );
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "start one 1"),
            ("2d", "a.up", "moved one -> two", "one>two 2 (signal one/0) | goal late"),
        ],
    );
}

#[test]
fn a_timer_read_from_the_entry_signal_is_not_rescheduled_by_later_signals() {
    check(
        &stage("    transitions: [{ to: end, at: signal.data.due }, { to: two, at: vars.due }]")
            .replace(
                "stages:",
                "variables: { due: { type: time, from: signal.data.until } }\nstages:",
            ),
        &[
            (
                "0s",
                r#"a.start {"due":"2026-01-09T08:00:00Z","until":"2026-01-10T08:00:00Z"}"#,
                "started one",
                r#"start one 1 | var due="2026-01-10T08:00:00Z" | arm one/0 4d | arm one/1 5d"#,
            ),
            // A later signal's `due` does not replace that of the visit's first signal, but a
            // variable is read again.
            (
                "1d",
                r#"a.x {"due":"2026-01-20T08:00:00Z","until":"2026-01-08T08:00:00Z"}"#,
                "recorded",
                r#"var due="2026-01-08T08:00:00Z" | arm one/1 3d #2"#,
            ),
            ("3d", "wait", "", "fire one/1 | one>two 2 (timer one/1)"),
        ],
    );
}

#[test]
fn a_deadline_can_be_read_from_a_field() {
    let journey = stage(
        "    deadline: { after: { field: Crm.Deal.Due, offset: -1d }, move: two }\n    transitions: [{ to: end, on: a.up }]",
    );
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "start one 1"),
            (
                "1h",
                r#"Crm.Deal.updated {"Due":"2026-01-09T08:00:00Z"}"#,
                "recorded",
                r#"fact Crm.Deal.Due="2026-01-09T08:00:00Z" | arm one/deadline/0 3d"#,
            ),
            (
                "3d",
                "wait",
                "",
                "fire one/deadline/0 | overdue one/deadline/0 | one>two 2 (deadline one/deadline/0)",
            ),
        ],
    );
}

#[test]
fn a_cancelled_absent_trigger_stays_cancelled_when_its_due_time_changes() {
    let journey = stage(
        "    transitions: [{ to: end, absent: m.opened, within: { field: vars.due } }, { to: two, on: a.up }]",
    )
    .replace(
        "stages:",
        "variables: { due: { type: time, from: signal.data.due }, n: { from: signal.data.n } }\nstages:",
    );
    // Once the signal has arrived, changing the time does not restart the absence.
    check(
        &journey,
        &[
            ("0s", r#"a.start {"due":"2026-01-09T08:00:00Z"}"#, "started one", "*"),
            ("1d", "m.opened", "unmatched", "saw one/0 #0"),
            ("2d", r#"x.y {"n":1}"#, "recorded", "var n=1"),
            (
                "3d",
                r#"x.y {"due":"2026-01-15T08:00:00Z"}"#,
                "recorded",
                r#"var due="2026-01-15T08:00:00Z""#,
            ),
            ("30d", "wait", "", ""),
        ],
    );

    // The signal cancels the absence even if it arrives before the due time is known.
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "start one 1"),
            ("1d", "m.opened", "unmatched", "saw one/0 #0"),
            ("1d", "m.opened", "unmatched", "unmatched m.opened"),
            (
                "2d",
                r#"x.y {"due":"2026-01-09T08:00:00Z"}"#,
                "recorded",
                r#"var due="2026-01-09T08:00:00Z""#,
            ),
            ("30d", "wait", "", ""),
        ],
    );

    // If the signal never arrives, the timer follows changes to the due time.
    check(
        &journey,
        &[
            ("0s", "a.start", "started one", "start one 1"),
            (
                "2d",
                r#"x.y {"due":"2026-01-09T08:00:00Z"}"#,
                "recorded",
                r#"var due="2026-01-09T08:00:00Z" | arm one/0 4d"#,
            ),
            (
                "3d",
                r#"x.y {"due":"2026-01-10T08:00:00Z"}"#,
                "recorded",
                r#"var due="2026-01-10T08:00:00Z" | arm one/0 5d #2"#,
            ),
            ("5d", "wait", "", "fire one/0 | one>end 2 (timer one/0) | completed end done"),
        ],
    );
}

#[test]
fn the_goal_window_uses_event_time() {
    let journey = stage("    transitions: [{ to: two, on: a.up }, { to: end, on: a.end }]")
        .replace("stages:", "goal: { stage: two, within: 1h }\nstages:");
    // (entry signal, signal that reaches the goal, expected event). `at=` backdates a signal.
    for (start, up, goal) in [
        ("a.start at=-30d", "a.up", "goal late"),
        ("a.start at=-30d", "a.up at=-32d", "goal in time"),
        ("a.start", "a.up at=-3d", "goal in time"),
    ] {
        let world = check(
            &journey,
            &[
                ("0s", start, "started one", "start one 1"),
                ("2d", up, "moved one -> two", &format!("one>two 2 (signal one/0) | {goal}")),
            ],
        );
        assert!(world.execution().goal.is_some());
    }
}

#[test]
fn expressions_accept_cel_durations_and_offsets() {
    // The clock starts at 2026-01-05T08:00Z.
    for (way, due) in [
        ("timestamp('2026-01-05T10:00:00Z') + duration('1.5h')", "210m"),
        ("timestamp('2026-01-05T10:00', '+02:00') + duration('60000ms')", "1m"),
        ("timestamp('2026-01-05T10:00', '-05:30') - duration('0.5h')", "7h"),
    ] {
        let journey = stage(&format!("    transitions: [{{ to: end, at: \"{way}\" }}]"));
        let events = format!("start one 1 | arm one/0 {due}");
        check(&journey, &[("0s", "a.start", "started one", &events)]);
    }
    let hour = |zone: &str| {
        stage(&format!(
            "    transitions: [{{ to: end, when: \"signal.time.getHours('{zone}') == 10\", on: a.x }}]"
        ))
    };
    for (zone, answer) in
        [("+02:00", "moved one -> end"), ("02:00", "moved one -> end"), ("-02:00", "unmatched")]
    {
        check(&hour(zone), &[("0s", "a.start", "started one", "*"), ("1m", "a.x", answer, "*")]);
    }
    for zone in ["+2:00", "+24:00", "+01:60", "+0100"] {
        assert!(reading::parse_zone_or_offset(zone).is_err(), "{zone}");
    }
}
