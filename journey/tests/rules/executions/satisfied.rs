//! Triggers with conditions: a timed trigger stays satisfied, and a signal that arrives too early
//! is reported.

use crate::helper::{World, check};
use crate::timers::time::stage;
use sojourn_journey::executions::why::AwaitedTrigger;

#[test]
fn a_fired_trigger_waits_only_for_its_condition() {
    for trigger in [
        "after: 1d",
        r#"at: "timestamp('2026-01-06T08:00:00Z')""#,
        "absent: m.paid, within: 1d",
        "absent: m.paid, after: a.sent, within: 1d",
    ] {
        for when in ["Crm.Check.ok", "customer.checked"] {
            let journey =
                stage(&format!("    transitions: [{{ to: end, {trigger}, when: {when} }}]"));
            let mut world = World::new(&[&journey]);
            world.step("0s", "a.start");
            world.step("0s", "a.sent");

            // A condition that is true early does not fire the transition.
            world.step("1h", r#"Crm.Check.updated {"ok":true} attributes={"checked":true}"#);
            assert_eq!(world.execution().visit.stage, "one", "{trigger}");
            world.step("2h", r#"Crm.Check.updated {"ok":false} attributes={"checked":false}"#);
            world.step("2d", "wait");
            let way = world.why("2d").ways.remove(0);
            assert_eq!(way.waits_for, [AwaitedTrigger::Condition], "{trigger}");
            assert_eq!(way.text, format!("to `end`: waits until `{when}` (does not hold)"));

            // A signal after the period does not cancel the absence.
            world.step("3d", "m.paid");
            let yes = r#"Crm.Check.updated {"ok":true} attributes={"checked":true}"#;
            let (answer, _) = world.step("4d", yes);
            assert_eq!(answer, "moved one -> end", "{trigger}, when {when}");
        }
    }
}

#[test]
fn an_absent_trigger_cancelled_by_its_signal_stays_cancelled() {
    for trigger in [
        "absent: m.paid, within: 1d",
        "absent: m.paid, within: { field: Crm.Deal.Due }",
        "absent: m.paid, after: a.sent, within: 1d",
    ] {
        let journey =
            stage(&format!("    transitions: [{{ to: end, {trigger}, when: Crm.Check.ok }}]"));
        let mut world = World::new(&[&journey]);
        world.step("0s", "a.start");
        world.step("0s", r#"Crm.Deal.updated {"Due":"2026-01-06T08:00:00Z"}"#);
        world.step("0s", "a.sent");
        world.step("1h", "m.paid");
        let (answer, _) = world.step("2d", r#"Crm.Check.updated {"ok":true}"#);
        assert_eq!(answer, "recorded", "{trigger}");
    }
}

#[test]
fn a_postponed_time_trigger_is_no_longer_satisfied() {
    let journey =
        stage("    transitions: [{ to: end, at: Crm.Visit.begins, when: Crm.Visit.sure }]");
    let mut world = World::new(&[&journey]);
    world.step("0s", "a.start");
    world.step("1h", r#"Crm.Visit.planned {"begins":"2026-01-06T08:00:00Z"}"#);
    let late = r#"Crm.Visit.planned {"begins":"2026-01-10T08:00:00Z","sure":true}"#;
    assert_eq!(world.step("2d", late).0, "recorded");
    let (_, events) = world.step("5d", "wait");
    assert!(events.contains("one>end 2 (timer one/0)"), "{events}");
}

#[test]
fn the_explanation_names_a_signal_that_arrived_before_its_condition_held() {
    let journey = "journey: j\nentry: [{ on: a.start }]\nstages:\n  - stage: one\n    transitions: [{ to: end, on: [a.x, a.go], where: signal.data.n == 1, when: Crm.Check.ok }]\n  - { stage: end, end: done }\n";
    let mut world = check(
        journey,
        &[
            ("0s", "a.start", "started one", "start one 1"),
            ("1m", r#"a.go {"n":2}"#, "unmatched", "unmatched a.go"),
            ("2m", r#"a.go {"n":1}"#, "unmatched", "saw one/0 #1 | unmatched a.go"),
            ("3m", r#"a.x {"n":1}"#, "unmatched", "unmatched a.x"),
            ("4m", r#"Crm.Check.updated {"ok":true}"#, "recorded", "fact Crm.Check.ok=true"),
        ],
    );
    let text = world.why("5m").ways.remove(0).text;
    let early = "`Crm.Check.ok` (holds); `a.go` came too early, at 2026-01-05T08:02:00Z: it triggers this transition only while";
    assert!(text.contains(early), "{text}");
    assert_eq!(world.step("6m", r#"a.x {"n":1}"#).0, "moved one -> end");
}

#[test]
fn the_explanation_says_that_a_number_was_received_as_text() {
    let journey = stage("    transitions: [{ to: end, when: Crm.Loan.balance == 0 }]");
    let mut world = World::new(&[&journey]);
    world.step("0s", "a.start");
    for (balance, found) in [
        ("1", "(does not hold)"),
        (r#""paid""#, "(does not hold)"),
        (r#""0""#, "(does not hold: `0` is text, not a number; convert it with `double(…)`)"),
    ] {
        world.step("1h", &format!(r#"Crm.Loan.paid {{"balance":{balance}}}"#));
        let text = world.why("2h").ways.remove(0).text;
        assert!(text.ends_with(found), "{balance}: {text}");
    }
}

/// An earlier release could leave a completed pattern untaken although its condition had become
/// true.
#[test]
fn a_missed_transition_is_taken_on_the_next_signal() {
    use crate::helper::{at, compile, signal};
    use sojourn_journey::data::time::Time;
    use sojourn_journey::data::value::Value;
    use sojourn_journey::executions::decide::{ExecutionInput, Moment, decide_events};
    use sojourn_journey::executions::execution::{Fact, Timer, TimerKind};

    for trigger in ["all: [a.p, a.q]", "sequence: [a.p, a.q]", "after: 1d"] {
        let journey = stage(&format!(
            "    stalled_after: 9d\n    transitions: [{{ to: end, {trigger}, when: Crm.Check.ok }}]"
        ));
        let mut world = World::new(&[&journey]);
        for (when, what) in [("0s", "a.start"), ("1h", "a.p"), ("2h", "a.q"), ("2d", "wait")] {
            world.step(when, what);
        }

        let mut stored = world.execution().clone();
        let fact = Fact { value: Value::Bool(true), occurred: Time(0), position: 1 };
        stored.facts.insert("Crm.Check.ok".to_owned(), fact);
        let compiled = compile(&journey);
        let customer = world.simulation.customer(&stored.customer).expect("a customer");
        let next = signal("x.y", "s", at("3d"));
        let stalled = stored.timers.iter().find(|t| t.kind == TimerKind::Stalled);
        let Some(Timer { visit, place, round, .. }) = stalled else {
            panic!("no timer: {stored:?}")
        };
        let timer = ExecutionInput::Timer { visit: *visit, place, round: *round };

        for (input, when) in [(ExecutionInput::Signal(&next), "3d"), (timer, "9d")] {
            let events = decide_events(&compiled, &stored, customer, input, Moment::now(at(when)));
            let moved = events.iter().flatten().any(|e| {
                matches!(&e.what, sojourn_journey::executions::event::EventKind::Moved { to, .. } if to == "end")
            });
            assert!(moved, "{trigger}: {events:?}");
        }
    }
}
