//! Task outcomes and notes, and tasks that are still open when the customer leaves the stage.

use crate::helper::{World, at, compile, key, problems};
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::{CommandKind, Moment};
use sojourn_journey::executions::task::{Task, preview_completion};
use sojourn_journey::testing::testfile;

fn journey(keys: &str) -> String {
    format!(
        "journey: j
entry: [{{ on: a.start }}]
exit: [{{ on: a.exit, outcome: opted_out }}]
stages:
  - stage: call
    enter: [task: {{ to: sales, await: call, {keys} }}]
    transitions:
      - {{ to: bought, when: action.call.result == 'won' }}
      - {{ to: lost, when: action.call.status == 'done' }}
      - {{ to: bought, on: a.paid }}
      - {{ to: later, on: a.later }}
      - {{ to: call, on: a.again }}
      - {{ on: a.note, do: [log: noted] }}
  - {{ stage: later, transitions: [{{ to: bought, on: a.paid }}] }}
  - {{ stage: bought, end: converted, enter: [task: {{ to: success, cancel_on_leave: true }}] }}
  - {{ stage: lost, end: lost, enter: [log: 'Notes: {{{{ action.call.notes }}}}'] }}
"
    )
}

fn started_world(keys: &str) -> World {
    let mut world = World::new(&[&journey(keys)]);
    world.step("0s", "a.start");
    world
}

fn completion(world: &World, json: &str, notes: &str) -> CommandKind {
    CommandKind::CompleteTask {
        action: world.execution().owed[0].number,
        result: Value::from_json(json.as_bytes()),
        notes: notes.to_owned(),
    }
}

#[test]
fn a_task_result_must_match_an_outcome_ignoring_case() {
    let choices = "outcomes: [won, Call back, 3]";
    let expected = "expected one of won, Call back, 3";
    for (keys, given, stage, refusal) in [
        (choices, r#"" WON ""#, "bought", String::new()),
        (choices, r#""call back""#, "lost", String::new()),
        (choices, r#""3""#, "lost", String::new()),
        (choices, r#""wom""#, "call", format!("`wom` is not an outcome of this task: {expected}")),
        (choices, "null", "call", format!("this task needs an outcome: {expected}")),
        ("title: Call", r#""Won""#, "bought", String::new()),
        ("title: Call", r#"{"points":3}"#, "lost", String::new()),
    ] {
        let mut world = started_world(keys);
        let what = completion(&world, given, "");
        let customer = world.simulation.customer(&key()).expect("the customer");
        let compiled = compile(&journey(keys));
        let moment = Moment::now(at("0s"));
        let predicted =
            preview_completion(&compiled, world.execution(), customer, what.clone(), moment);
        assert_eq!(world.command(what, None), refusal, "{given}");
        assert_eq!(world.execution().visit.stage, stage, "{given}");
        assert_eq!(world.execution().incident, None);
        match predicted {
            Ok(after) => assert_eq!(after.visit.stage, stage),
            Err(refused) => assert_eq!(refused.text, refusal),
        }
    }
}

#[test]
fn task_notes_appear_in_the_timeline_and_are_readable_by_the_journey() {
    let mut world = started_world("outcomes: [won, lost]");
    world.command(completion(&world, r#""Lost""#, " Too expensive "), None);
    assert!(world.step("1h", "wait").1.contains("done ann chose lost: Too expensive"));
    assert_eq!(world.bodies()[1], r#""Notes: Too expensive""#);
}

#[test]
fn a_task_that_is_the_last_step_of_a_journey_is_not_stale() {
    let mut world = World::new(&["journey: j
entry: [{ on: a.start }]
stages:
  - { stage: call, enter: [task: { to: sales }], transitions: [{ to: done, otherwise: true }] }
  - { stage: done, end: neutral }
"]);
    world.step("0s", "a.start");

    let execution = world.execution();
    let task = Task::from_action(&world.simulation.actions()[0].action).expect("a task");
    assert_eq!(execution.visit.stage, "done");
    assert_eq!(task.stale_reason(execution), None);
}

#[test]
fn leaving_a_stage_marks_its_open_task_stale_or_cancels_it() {
    for (what, stale) in [
        ("a.note", None),
        ("a.later", Some("customer left the stage")),
        ("a.again", Some("customer left the stage")),
        ("override later", Some("customer left the stage")),
        ("a.paid", Some("journey ended as converted")),
        ("a.exit", Some("journey ended as opted out")),
        ("stop", Some("journey ended")),
    ] {
        let mut world = started_world("cancel_on_leave: false");
        world.step("1h", what);
        let execution = world.execution();
        let task = Task::from_action(&execution.owed[0].action).expect("a task");
        assert_eq!(task.stale_reason(execution).as_deref(), stale, "{what}");

        let mut world = started_world("cancel_on_leave: true");
        let first = world.execution().owed[0].number;
        let (_, events) = world.step("1h", what);
        let open = world.execution().owed.iter().any(|o| o.number == first);
        assert_eq!(open, stale.is_none(), "{what}");
        assert_eq!(events.contains("skipped cancelled: the customer left the stage `call`"), !open);
        // The task that the end stage opens is neither cancelled nor stale.
        assert_eq!(events.matches("cancelled").count(), usize::from(!open));
    }
}

#[test]
fn a_deadline_that_escalates_and_moves_keeps_its_task_for_the_next_stage() {
    let mut world = World::new(&["
journey: j
entry: [{ on: a.start }]
stages:
  - stage: one
    deadline: { after: 1d, move: late, escalate: [task: { to: sales, await: chase, cancel_on_leave: true }] }
  - { stage: late, transitions: [{ to: end, on: a.end }] }
  - { stage: end, end: done }
"]);
    world.step("0s", "a.start");
    world.step("1d", "wait");
    assert_eq!(world.execution().owed.len(), 1);
    world.step("2d", "a.end");
    assert_eq!(world.execution().owed.len(), 0);
}

#[test]
fn lint_reports_a_condition_that_no_task_outcome_satisfies() {
    assert_eq!(problems(&journey("outcomes: [won, lost]")), "");
    assert_eq!(
        problems(&journey("outcomes: [Won, lost]")),
        r#"the task `call` has no outcome "won""#
    );
    assert!(problems(&journey("outcomes: won")).contains("`outcomes` is ignored"));
}

#[test]
fn a_test_file_completes_a_task_as_a_person_does() {
    let file = "
tests:
  - test: outcomes and notes
    customer: { id: c1 }
    steps:
      - signal: a.start
      - result: { action: call, is: done, gives: maybe }
        expect: { refused: not an outcome, stage: call }
      - result: { action: call, is: done, gives: Won, notes: Signs on Monday }
        expect: { stage: bought, facts: { action.call.result: won, action.call.notes: Signs on Monday } }
";
    let report =
        testfile::run(file, &compile(&journey("outcomes: [won, lost]"))).expect("a test file");
    assert!(report.passed(), "{report:?}");
}
