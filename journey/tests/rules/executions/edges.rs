//! Boundary cases, each found by a mutation of the rules that no other test caught.

use crate::helper::{World, at, check};
use crate::timers::time::stage;
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::limits;

const DEAL_SIGNAL_TYPE: &str = "Crm.Deal.updated";

#[test]
fn a_timer_event_does_not_affect_other_timers() {
    let mut world = World::new(&[&stage("    transitions: [{ to: end, after: 5d }]")]);
    world.step("0s", "a.start");
    let mut state = world.execution().clone();
    let timer = state.timers[0].clone();
    let others = [
        (timer.visit + 1, timer.place.clone(), timer.round),
        (timer.visit, timer.place.clone(), timer.round + 1),
        (timer.visit, "stage/two/transition/0".into(), timer.round),
    ];
    for (visit, place, round) in others {
        let event = Event {
            number: state.next,
            at: at("1d"),
            occurred: at("1d"),
            what: EventKind::TimerFired { visit, place, round },
        };
        evolve(&mut state, &event);
        assert_eq!(state.timers.len(), 1, "{event:?}");
    }
}

#[test]
fn an_override_is_followed_by_automatic_moves() {
    let journey = stage("    transitions: [{ to: two, when: 'Crm.Deal.Won == true' }]");
    let steps = [
        ("0s", "a.start", "started one", "*"),
        ("1m", r#"Crm.Deal.updated {"Won":true}"#, "moved", "*"),
        ("2m", "override one", "", "two>one 3 (override ann) | one>two 4 (condition one/0)"),
    ];
    check(&journey, &steps);
}

#[test]
fn every_character_of_an_outcome_is_validated() {
    let mut world = World::new(&[&stage("    transitions: [{ to: end, on: a.end }]")]);
    world.step("0s", "a.start");
    for bad in ["1st", "a-b", "aB", "Ab", "_a", &"a".repeat(33)] {
        let (answer, events) = world.step("1m", &format!("stop {bad}"));
        assert!(answer.contains("is not a valid name"), "{bad}: {answer}");
        assert_eq!(events, "", "{bad}");
    }
    let longest = "a".repeat(32);
    let (answer, events) = world.step("1m", &format!("stop {longest}"));
    assert_eq!((answer.as_str(), events), ("", format!("stopped one {longest} by ann")));
}

#[test]
fn the_error_for_an_unknown_stage_lists_twenty_stages() {
    for (count, more) in [(19, false), (20, false), (21, true)] {
        let stages: String = (0..count - 1)
            .map(|n| {
                format!("  - stage: s{n}\n    transitions: [{{ to: s{}, on: a.go }}]\n", n + 1)
            })
            .collect();
        let last = format!("  - stage: s{}\n    end: done\n", count - 1);
        let text = format!("journey: j\nentry: [{{ on: a.start }}]\nstages:\n{stages}{last}");
        let mut world = World::new(&[&text]);
        world.step("0s", "a.start");
        let (answer, _) = world.step("1m", "override nothing_like_it");
        assert!(answer.contains("expected one of s0, s1"), "{answer}");
        assert_eq!(answer.ends_with(", …"), more, "{count} stages: {answer}");
    }
}

#[test]
fn facts_may_reach_their_individual_and_total_size_limits() {
    let names: Vec<String> = (0..20).map(|n| format!("Crm.Deal.f{n} == 1")).collect();
    let condition = names.join(" || ");
    let journey = stage(&format!("    transitions: [{{ to: end, when: '{condition}' }}]"));
    let mut world = World::new(&[&journey]);
    world.step("0s", "a.start");
    let send = |world: &mut World, name: &str, letters: usize| {
        let text = "x".repeat(letters);
        world.step("1m", &format!(r#"{DEAL_SIGNAL_TYPE} {{"{name}":"{text}"}}"#)).0
    };

    // Measure a value's fixed overhead.
    assert_eq!(send(&mut world, "f0", 1), "recorded");
    let own = world.execution().facts["Crm.Deal.f0"].value.size() - 1;
    assert_eq!(send(&mut world, "f0", limits::MAX_FACT_BYTES - own), "recorded");
    assert_eq!(send(&mut world, "f0", limits::MAX_FACT_BYTES - own + 1), "unmatched");

    let mut next = 1;
    while limits::MAX_EXECUTION_STATE_BYTES - world.execution().size() > limits::MAX_FACT_BYTES {
        assert_eq!(send(&mut world, &format!("f{next}"), 3_900), "recorded");
        next += 1;
    }
    let last = format!("f{next}");
    let name = format!("Crm.Deal.f{next}");
    let left = limits::MAX_EXECUTION_STATE_BYTES - world.execution().size() - name.len() - own;
    assert_eq!(send(&mut world, &last, left + 1), "unmatched");
    assert_eq!(send(&mut world, &last, left), "recorded");
    assert_eq!(world.execution().size(), limits::MAX_EXECUTION_STATE_BYTES);

    // A replacement reuses the space of the old value.
    let other = format!(r#"{DEAL_SIGNAL_TYPE} {{"f1":"{}"}}"#, "y".repeat(3_900));
    assert_eq!(world.step("2m", &other).0, "recorded");
}

/// A stage whose action includes the data of the signal that re-entered it.
const REENTERING_STAGE: &str = r#"
journey: j
entry: [{ on: a.start }]
stages:
  - stage: one
    transitions:
      - to: one
        on: a.more
        do: [{ webhook: { to: bank, body: { t: "{{ signal.data.t }}" }, await: w } }]
      - { to: end, on: a.end }
  - stage: end
    end: done
"#;

fn send_text_of_length(world: &mut World, letters: usize) -> String {
    let text = "x".repeat(letters);
    world.step("1m", &format!(r#"a.more {{"t":"{text}"}}"#)).1
}

#[test]
fn actions_exactly_at_their_size_limits_are_accepted() {
    let mut world = World::new(&[REENTERING_STAGE]);
    world.step("0s", "a.start");
    send_text_of_length(&mut world, 1);
    let own = world.execution().owed[0].action.body.len() - 1;
    world.step("1m", "done w");
    let largest = limits::MAX_ACTION_BYTES - own;
    let events = send_text_of_length(&mut world, largest + 1);
    assert!(events.contains("its body has 65537 bytes: expected at most 65536"), "{events}");
    assert!(world.execution().owed.is_empty());
    world.step("1m", "clear");
    for n in 1..=limits::MAX_PENDING_ACTION_BYTES / limits::MAX_ACTION_BYTES {
        send_text_of_length(&mut world, largest);
        assert_eq!(world.execution().owed.len(), n);
    }
    let events = send_text_of_length(&mut world, 1);
    assert!(events.contains("16 are owed already"), "{events}");
    assert_eq!(world.execution().owed.len(), 16);
    // Failed actions have a lower byte limit.
    let most = limits::MAX_FAILED_ACTION_BYTES / limits::MAX_ACTION_BYTES;
    for n in 1..=most + 1 {
        world.step("1m", "failed w");
        assert_eq!(world.execution().failed.len(), n.min(most));
    }
}

#[test]
fn the_latest_failed_actions_are_kept_up_to_the_limit() {
    let mut world = World::new(&[REENTERING_STAGE]);
    world.step("0s", "a.start");
    for n in 1..=limits::MAX_FAILED_ACTIONS {
        send_text_of_length(&mut world, 1);
        world.step("1m", "failed w");
        assert_eq!(world.execution().failed.len(), n);
    }
    let first = world.execution().failed[0].number;
    send_text_of_length(&mut world, 1);
    world.step("1m", "failed w");
    let failed = &world.execution().failed;
    assert_eq!(failed.len(), limits::MAX_FAILED_ACTIONS);
    assert!(failed[0].number > first, "the oldest has gone");
}

#[test]
fn a_field_delay_is_rearmed_only_when_its_time_changes() {
    let journey = stage(
        "    transitions:\n      - { to: two, after: 9d }\n      - { to: end, after: { field: Crm.Deal.Due, offset: -1d } }\n      - { to: two, when: 'Crm.Deal.Won == true' }",
    );
    let steps = [
        ("0s", "a.start", "started one", "start one 1 | arm one/0 9d"),
        (
            "1h",
            r#"Crm.Deal.updated {"Due":"2026-01-09T08:00:00Z"}"#,
            "recorded",
            r#"fact Crm.Deal.Due="2026-01-09T08:00:00Z" | arm one/1 3d"#,
        ),
        ("2h", r#"Crm.Deal.updated {"Won":false}"#, "recorded", "fact Crm.Deal.Won=false"),
        (
            "3h",
            r#"Crm.Deal.updated {"Due":"2026-01-10T08:00:00Z"}"#,
            "recorded",
            r#"fact Crm.Deal.Due="2026-01-10T08:00:00Z" | arm one/1 4d #2"#,
        ),
        ("4d", "wait", "", "fire one/1 | one>end 2 (timer one/1) | completed end done"),
    ];
    check(&journey, &steps);
}

/// A journey whose deadline is read from a fact, and which an action's result can complete.
fn deadline_at_field() -> String {
    stage(
        "    enter: [{ webhook: { to: bank, await: w } }]\n    transitions: [{ to: end, when: 'action.w.status == \"done\"' }, { to: two, when: 'Crm.Deal.Won == true' }]",
    )
    .replace(
        "stages:",
        "deadline: { after: { field: Crm.Deal.Due }, escalate: [{ log: { text: late } }] }\nstages:",
    )
}

#[test]
fn a_field_deadline_fires_once_even_if_data_changes_at_that_instant() {
    let journey = deadline_at_field().replace("escalate: [{ log: { text: late } }]", "move: two");
    let mut world = World::new(&[&journey]);
    world.step("0s", "a.start");
    let (_, events) = world.step("1h", r#"Crm.Deal.updated {"Due":"2026-01-07T08:00:00Z"}"#);
    assert!(events.ends_with("arm deadline/0 2d") || events.contains("arm "), "{events}");
    assert_eq!(world.execution().timers.len(), 1);
    let (_, events) = world.step("2d", r#"Crm.Deal.updated {"Won":false}"#);
    assert_eq!(events.matches("fire ").count(), 1, "{events}");
    assert!(!events.contains("arm "), "{events}");
    let (_, events) = world.step("3d", r#"Crm.Deal.updated {"Won":0}"#);
    assert_eq!(events, "fact Crm.Deal.Won=0");
    assert!(world.execution().timers.is_empty());
}

#[test]
fn an_ended_execution_waits_for_nothing() {
    let journey = deadline_at_field();
    let mut world = World::new(&[&journey]);
    world.step("0s", "a.start");
    world.step("1h", r#"Crm.Deal.updated {"Due":"2026-01-09T08:00:00Z"}"#);
    let (_, events) = world.step("2h", "done w");
    assert!(events.ends_with("completed end done"), "{events}");
    assert!(world.execution().timers.is_empty());

    // No timer remains either if the signal that ends the execution also sets the deadline's date.
    let mut world = World::new(&[&deadline_at_field().replace("to: two", "to: end")]);
    world.step("0s", "a.start");
    let both = r#"Crm.Deal.updated {"Won":true,"Due":"2026-01-09T08:00:00Z"}"#;
    let (_, events) = world.step("1h", both);
    assert!(events.ends_with("completed end done"), "{events}");
    assert!(world.execution().timers.is_empty());
}

#[test]
fn signals_are_queued_up_to_the_byte_limit() {
    let mut world = World::new(&[&stage("    transitions: [{ to: end, on: a.end }]")]);
    world.step("0s", "a.start");
    world.step("1m", "hold");
    let mut ids = 'a'..;
    let mut send = |world: &mut World, letters: usize| {
        let text = "x".repeat(letters);
        let id = ids.next().expect("a letter");
        world.step("2m", &format!(r#"b.long {{"t":"{text}"}} id={id}"#)).1
    };
    assert_eq!(send(&mut world, 100_000), "queue b.long");
    let own = world.execution().waiting[0].size() - 100_000;
    let left = limits::MAX_WAITING_SIGNAL_BYTES - own - 100_000 - own;
    assert!(send(&mut world, left + 1).starts_with("refused held queue full"));
    assert_eq!(send(&mut world, left), "queue b.long");
}

#[test]
fn conditions_are_evaluated_once_the_queue_is_empty() {
    let journey = stage("    transitions: [{ to: two, when: 'Crm.Deal.Won == true' }]");
    let mut world = World::new(&[&journey]);
    world.step("0s", "a.start");
    world.step("1m", "hold");
    world.step("2m", r#"Crm.Deal.updated {"Won":true}"#);
    world.step("2m", "b.other");
    world.step("3m", "resume");
    world.step("4m", "wait");
    assert_eq!(world.execution().visit.stage, "two");
}

#[test]
fn a_completed_sequence_is_reevaluated_on_its_last_signal_type() {
    let journey = stage(
        "    transitions: [{ to: end, sequence: [a.p, a.q], when: 'Crm.Deal.Won == signal.data.won' }]",
    );
    let steps = [
        ("0s", "a.start", "started one", "*"),
        ("1m", "a.p", "unmatched", "saw one/0 #0"),
        ("2m", r#"a.q {"won":true}"#, "unmatched", "saw one/0 #1"),
        ("3m", r#"Crm.Deal.updated {"Won":true}"#, "recorded", "*"),
        ("4m", r#"a.p {"won":true}"#, "unmatched", "*"),
    ];
    let mut world = check(&journey, &steps);
    let ways = world.why("4m").ways;
    assert!(
        ways[0].text.starts_with("to `end`: waits for a signal `a.q`, when"),
        "{}",
        ways[0].text
    );
    assert!(world.step("5m", r#"a.q {"won":true}"#).0.starts_with("moved one -> end"));
}

#[test]
fn an_absent_trigger_that_caused_no_move_can_start_a_new_period() {
    let journey = stage(
        "    transitions: [{ to: end, absent: m.replied, after: m.opened, within: 2d, when: 'Crm.Deal.Won == true' }]",
    );
    let mut world = World::new(&[&journey]);
    world.step("0s", "a.start");
    world.step("1d", "m.opened");
    assert_eq!(world.execution().timers[0].round, 1);
    let (_, events) = world.step("4d", "wait");
    assert!(events.starts_with("fire one/0"), "{events}");
    world.step("5d", "m.opened");
    assert_eq!(world.execution().timers[0].round, 2);
}

#[test]
fn a_fact_can_be_read_from_nested_data() {
    let journey = stage("    transitions: [{ to: two, when: 'Crm.Deal.Home.City == \"Oslo\"' }]");
    let mut world = World::new(&[&journey]);
    world.step("0s", "a.start");
    world.step("1m", r#"Crm.Deal.updated {"Home":"Oslo"}"#);
    assert!(!world.execution().facts.keys().any(|path| path.starts_with("Crm")));
    let (answer, _) = world.step("2m", r#"Crm.Deal.updated {"Home":{"City":"Oslo"}}"#);
    assert!(answer.starts_with("moved one -> two"), "{answer}");
}

#[test]
fn a_timer_on_a_past_date_fires_once_and_moves_when_its_condition_later_holds() {
    let triggers = [
        "at: Crm.Deal.Due",
        "after: { field: Crm.Deal.Due }",
        "absent: m.paid, within: { field: Crm.Deal.Due }",
    ];
    for trigger in triggers {
        let journey = stage(&format!(
            "    transitions: [{{ to: end, {trigger}, when: 'Crm.Deal.Won == true' }}]"
        ));
        let mut world = World::new(&[&journey]);
        world.step("0s", "a.start");
        world.step("1h", r#"Crm.Deal.updated {"Due":"2026-01-07T08:00:00Z"}"#);
        let (_, events) = world.step("3d", "wait");
        assert!(events.starts_with("fire one/0"), "{trigger}: {events}");
        let (_, events) = world.step("4d", r#"Crm.Deal.updated {"Won":false}"#);
        assert_eq!(events, "fact Crm.Deal.Won=false", "{trigger}");
        let (answer, _) = world.step("5d", r#"Crm.Deal.updated {"Won":true}"#);
        assert_eq!(answer, "moved one -> end", "{trigger}");
    }
}

#[test]
fn conditions_are_evaluated_after_the_last_queued_input() {
    let journey = stage(
        "    enter: [{ webhook: { to: bank, await: w } }]\n    transitions: [{ to: end, when: 'action.w.status == \"done\"' }]",
    );
    // A journey that catches up follows the result before it takes the queued signals.
    let mut world = World::new(&[&format!("{journey}\nreorder_within: off")]);
    world.step("0s", "a.start");
    world.step("1m", "hold");
    world.step("2m", "b.other");
    world.step("3m", "done w");
    assert_eq!(world.execution().visit.stage, "one");
    let (_, events) = world.step("4m", "resume");
    assert!(events.contains("take"), "{events}");
    assert_eq!(world.execution().visit.stage, "end", "{events}");
}

#[test]
fn conditions_are_evaluated_after_a_timed_move() {
    let journey = stage("    transitions: [{ to: two, after: 1d }]")
        .replace("on: a.back", "on: a.back }, { to: end, when: 'Crm.Deal.Won == true'");
    let steps = [
        ("0s", "a.start", "started one", "*"),
        ("1h", r#"Crm.Deal.updated {"Won":true}"#, "recorded", "*"),
        ("1d", "wait", "", "*"),
    ];
    let world = check(&journey, &steps);
    assert_eq!(world.execution().visit.stage, "end");
}

#[test]
fn a_repeat_timer_does_not_restart_a_stopped_loop_of_automatic_moves() {
    let journey = stage(
        "    repeat: [{ every: 1d, do: [{ log: { text: hi } }] }]\n    transitions: [{ to: two, when: 'Crm.Deal.Won == true' }]",
    )
    .replace("on: a.back", "when: 'Crm.Deal.Won == true'");
    let mut world = World::new(&[&journey]);
    world.step("0s", "a.start");
    world.step("1h", r#"Crm.Deal.updated {"Won":true}"#);
    let (stage, number) = {
        let visit = &world.execution().visit;
        (visit.stage.clone(), visit.number)
    };
    assert_eq!((stage.as_str(), number > 60), ("one", true));
    let (_, events) = world.step("2d", "wait");
    assert!(events.starts_with("fire one/repeat/0"), "{events}");
    assert_eq!(world.execution().visit.number, number, "{events}");
}
