//! What an execution remembers about the timing of its goal.

use crate::helper::{World, at, compile, key, signal};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::decide::{ExecutionInput, Moment, decide_and_evolve};
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::executions::execution::{Execution, Status};
use sojourn_journey::executions::migration::Migration;
use sojourn_journey::linking::Settings;
use sojourn_journey::testing::simulate::Key;

/// A journey that continues after its goal. `window` is added to the goal's keys.
fn journey(window: &str) -> String {
    format!(
        "journey: j
goal: {{ stage: paid{window} }}
variables:
  due: {{ type: time, from: signal.data.due }}
entry: [{{ on: a.start }}]
stages:
  - {{ stage: open, transitions: [{{ to: paid, on: a.paid }}] }}
  - {{ stage: paid, transitions: [{{ to: open, on: a.back }}, {{ to: over, on: a.end }}] }}
  - {{ stage: over, end: converted }}
"
    )
}

const ONE_DAY_WINDOW: &str = ", within: 1d";
const DUE_DATE_WINDOW: &str = ", within: { field: vars.due }";

fn started_world(window: &str, start: &str) -> World {
    let mut world = World::new(&[&journey(window)]);
    world.simulation.keep_timelines();
    world.step("0s", start);
    assert_eq!(world.execution().goal_in_time, None);
    world
}

#[test]
fn only_the_first_time_a_goal_is_reached_decides_whether_it_was_on_time() {
    let due = r#"a.start {"due": "2026-01-06T08:00:00Z"}"#;
    for (window, start, paid, in_time) in [
        (ONE_DAY_WINDOW, "a.start", "1d", true),
        (ONE_DAY_WINDOW, "a.start", "25h", false),
        ("", "a.start", "25h", true),
        (DUE_DATE_WINDOW, due, "1h", true),
        (DUE_DATE_WINDOW, due, "25h", false),
        (DUE_DATE_WINDOW, "a.start", "25h", true),
    ] {
        let mut world = started_world(window, start);
        world.step(paid, "a.paid");
        for what in ["a.back", "a.paid", "a.end"] {
            world.step("9d", what);
        }
        let state = world.execution();
        assert_eq!(
            (state.status, state.goal, state.goal_in_time),
            (Status::Completed, Some(at(paid)), Some(in_time)),
            "{window}, {start}, {paid}"
        );
    }
}

#[test]
fn a_goal_reached_before_level_9_has_no_timing_even_if_it_is_reached_again() {
    for paid in ["1h", "2d"] {
        let mut world = started_world(ONE_DAY_WINDOW, "a.start");
        world.step(paid, "a.paid");
        let mut events = Vec::from_iter(world.events().into_iter().map(|(_, event)| event));
        for event in &mut events {
            if let EventKind::GoalReached { stage, .. } = &mut event.what {
                *stage = None;
            }
        }
        let mut state = Execution::replay(&events).expect("a start");

        let compiled = compile(&journey(ONE_DAY_WINDOW));
        let customer = world.simulation.customer(&key()).expect("a customer");
        for (kind, stage) in [("a.back", "open"), ("a.paid", "paid")] {
            let sent = signal(kind, kind, at("3d"));
            let input = ExecutionInput::Signal(&sent);
            let decided =
                decide_and_evolve(&compiled, &state, customer, input, Moment::now(at("3d")));
            state = decided.expect("no refusal").1;
            assert_eq!(state.visit.stage, stage);
            assert_eq!((state.goal, state.goal_in_time), (Some(at(paid)), None));
        }
    }
}

#[test]
fn a_migration_changes_the_goal_window_only_if_the_goal_is_not_yet_reached() {
    for is_reached in [true, false] {
        let mut world = started_world(ONE_DAY_WINDOW, "a.start");
        world.step("2d", if is_reached { "a.paid" } else { "wait" });
        let longer = compile(&journey(", within: 7d"));
        let migration =
            Migration { from: 1, to: world.simulation.publish(longer), ..Migration::default() };
        let execution = Key::from_execution(world.execution());
        let migrated = world.simulation.migrate(&execution, &migration);
        assert!(migrated.is_ok());
        world.step("3d", "a.back");
        world.step("3d", "a.paid");
        let state = world.execution();
        assert_eq!((state.version, state.goal_in_time), (2, Some(!is_reached)));
    }
}

#[test]
fn a_merge_preserves_whether_each_execution_reached_its_goal_in_time() {
    let mut world = started_world(ONE_DAY_WINDOW, "a.start");
    let settings = Settings::new(vec!["id".into()], vec![], vec![]).expect("settings");
    world.simulation.link_identifiers(settings);
    world.step("2d", "a.paid");
    world.step("3d", "a.start of=other");
    world.step("73h", "a.paid of=other");
    let other = Identifier::new("id", "other").expect("an identifier");
    world.simulation.merge(&other, &key()).expect("a merge");
    let all = world.simulation.executions();
    let mut found: Vec<_> = all.map(|e| (e.goal, e.goal_in_time, e.is_ended())).collect();
    found.sort();
    assert_eq!(found, [(Some(at("2d")), Some(false), false), (Some(at("73h")), Some(true), true)]);
}

#[test]
fn goal_timing_uses_the_event_times_of_imported_history() {
    for (paid, in_time) in [("a.paid at=-29d", true), ("a.paid at=-28d", false)] {
        let mut world = World::new(&[&journey(ONE_DAY_WINDOW)]);
        for (id, text) in [("1", "a.start at=-30d"), ("2", paid)] {
            let mut row = signal(text, id, at("0s"));
            row.history = true;
            world.simulation.signal(&row);
        }
        world.simulation.end_history(false);
        assert_eq!(world.execution().goal_in_time, Some(in_time), "{paid}");
    }
}
