//! Operators' commands (override, hold, resume and stop), and the inputs that are queued during a
//! hold.

use crate::helper::{World, check, compile, key, signal};
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide::{
    CommandKind, ExecutionInput, JourneyGate, Moment, decide_events,
};
use sojourn_journey::executions::owed::{Effect, pending_effects};
use sojourn_journey::executions::receipt::{Fate, fate};
use sojourn_journey::limits;

const JOURNEY: &str = r#"
journey: j
entry: [{ on: a.start }]
variables: { n: { type: number, from: signal.data.n } }
stages:
  - stage: one
    enter: [{ log: { text: in } }]
    leave: [{ log: { text: out } }]
    transitions:
      - { to: two, on: a.up, do: [{ log: { text: up } }] }
      - { to: late, after: 5d }
      - { to: two, when: vars.n > 5 }
  - stage: two
    enter: [{ log: { text: two } }]
    transitions: [{ to: end, on: a.end }, { to: one, on: a.back }]
  - stage: late
    transitions: [{ to: end, on: a.end }]
  - stage: end
    end: done
"#;

const ENTRY_STEP: (&str, &str, &str, &str) =
    ("0s", "a.start", "started one", "start one 1 | arm one/1 5d | do one/enter/0");

#[test]
fn an_override_runs_stage_actions_and_optionally_transition_actions() {
    check(
        JOURNEY,
        &[
            ENTRY_STEP,
            (
                "1m",
                "override two",
                "",
                "do one/leave/0 | one>two 2 (override ann) | do two/enter/0",
            ),
            (
                "2m",
                "override one",
                "",
                "two>one 3 (override ann) | arm one/1 7202m | do one/enter/0",
            ),
            (
                "3m",
                "override+ two",
                "",
                "do one/leave/0 | do one/0/do/0 | one>two 4 (override ann) | do two/enter/0",
            ),
            ("4m", "override end", "", "two>end 5 (override ann) | completed end done"),
        ],
    );
}

#[test]
fn an_invalid_command_is_refused_with_the_valid_alternatives() {
    check(
        JOURNEY,
        &[
            ENTRY_STEP,
            ("1m", "override tow", "did you mean `two`?", ""),
            ("2m", "override elsewhere_entirely", "expected one of one, two, late, end", ""),
            ("3m", "visit 7 override two", "visit 1 (stage `one`)", ""),
            ("4m", "override+ end", "no transition leads from `one` to `end`", ""),
            ("5m", "resume", "it is not held", ""),
            ("6m", "stop Not A Slug", "not a valid name", ""),
            ("7m", "hold", "", "held ann"),
            ("8m", "hold", "already held by ann (why not)", ""),
            (
                "9m",
                "visit 1 override two",
                "",
                "do one/leave/0 | one>two 2 (override ann) | do two/enter/0",
            ),
            ("10m", "stop given_up", "", "stopped two given_up by ann"),
            ("11m", "override one", "run 1 of journey j has ended", ""),
            ("12m", "hold", "run 1 of journey j has ended", ""),
        ],
    );
}

#[test]
fn a_held_execution_defers_signals_and_timers_and_applies_them_in_order_on_resume() {
    check(
        JOURNEY,
        &[
            ENTRY_STEP,
            ("1d", "hold", "", "held ann"),
            ("2d", "a.back", "held", "queue a.back"),
            ("6d", "a.up", "held", "waits one/1 | queue a.up"),
            // Resuming processes the inputs in their original order: the first signal, the timer,
            // and then the second signal.
            (
                "7d",
                "resume",
                "",
                "resumed ann | take | unmatched a.back | fire one/1 | do one/leave/0 | one>late 2 (timer one/1) | take | unmatched a.up",
            ),
        ],
    );
}

#[test]
fn a_queued_signal_keeps_its_event_time() {
    let world = check(
        JOURNEY,
        &[
            ENTRY_STEP,
            ("1d", "hold", "", "held ann"),
            ("2d", "a.up", "held", "queue a.up"),
            (
                "4d",
                "resume",
                "",
                "resumed ann | take | do one/leave/0 | do one/0/do/0 | one>two 2 (signal one/0) | do two/enter/0",
            ),
        ],
    );
    let began = world.execution().visit.began;
    assert_eq!(began.at, crate::helper::at("4d"));
    assert_eq!(began.occurred, crate::helper::at("2d"));
}

#[test]
fn the_queue_of_a_held_execution_has_a_limit() {
    let mut world = World::new(&[JOURNEY]);
    world.step("0s", "a.start");
    world.step("1m", "hold");
    for _ in 0..limits::MAX_WAITING_SIGNALS {
        assert_eq!(world.step("2m", "a.back").0, "held");
    }
    let (answer, events) = world.step("3m", "a.back");
    assert!(answer.starts_with("refused: held queue full: 1000 signals wait"), "{answer}");
    assert!(events.starts_with("refused held queue full"), "{events}");
    let (_, events) = world.step("4m", "resume");
    assert_eq!(events.matches("take | unmatched a.back").count(), limits::MAX_WAITING_SIGNALS);
    // The queue also has a limit in bytes.
    let mut world = World::new(&[JOURNEY]);
    world.step("0s", "a.start");
    world.step("1m", "hold");
    let big = format!(r#"a.back {{"text":"{}"}}"#, "x".repeat(200 * 1024));
    assert_eq!(world.step("2m", &big).0, "held");
    assert!(world.step("3m", &big).0.starts_with("refused: held queue full"));
}

#[test]
fn a_held_journey_holds_all_its_executions_until_it_is_released() {
    let mut world = World::new(&[JOURNEY]);
    world.step("0s", "a.start");
    let compiled = compile(JOURNEY);
    let customer = world.simulation.customer(&key()).expect("a customer").clone();
    let mut state = world.execution().clone();
    let closed = |at: Time| Moment { gate: JourneyGate::Held, ..Moment::now(at) };
    let now = crate::helper::at("1h");
    let up = signal("a.up", "s", now);
    let mut apply = |input: ExecutionInput<'_>, moment: Moment| {
        let events =
            decide_events(&compiled, &state, &customer, input, moment).expect("no refusal");
        for event in &events {
            sojourn_journey::executions::evolve::evolve(&mut state, event);
        }
        (events, state.clone())
    };
    let (events, state) = apply(ExecutionInput::Signal(&up), closed(now));
    assert_eq!(fate(&events), Fate::Held);
    assert!(pending_effects(&state).contains(&Effect::Release), "what waits is owed");
    let (events, _) = apply(ExecutionInput::Release, closed(now));
    assert_eq!(events, Vec::new(), "while the journey is held nothing is released");
    let (events, state) = apply(ExecutionInput::Release, Moment::now(now));
    assert!(matches!(fate(&events), Fate::Moved { .. }), "{events:?}");
    assert_eq!(state.visit.stage, "two");
    assert!(!pending_effects(&state).contains(&Effect::Release));
}

#[test]
fn stopping_an_execution_runs_no_actions() {
    let world = check(
        JOURNEY,
        &[ENTRY_STEP, ("1m", "stop", "", "stopped one - by ann"), ("2m", "a.up", "ended", "")],
    );
    let state = world.execution();
    assert!(state.timers.is_empty() && state.waiting.is_empty());
}

#[test]
fn commands_keep_their_stored_names() {
    let to = "open".to_owned();
    for (what, word) in [
        (CommandKind::Override { to, run_actions: false }, "override"),
        (CommandKind::Hold, "hold"),
        (CommandKind::Resume, "resume"),
        (CommandKind::Stop { outcome: None }, "stop"),
        (CommandKind::RetryAction { action: 1, new_key: false }, "retry_action"),
        (CommandKind::SkipAction { action: 1 }, "skip_action"),
    ] {
        assert_eq!(what.word(), word);
    }
}
