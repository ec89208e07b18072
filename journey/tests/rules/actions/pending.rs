//! Actions are rendered when they are created, stay pending until they have a final result, and
//! never block a move.

use crate::helper::{World, at, check, key, signal};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::executions::decide::{AttemptResult, ExecutionInput, Moment, decide_events};
use sojourn_journey::executions::enter::enter;
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::executions::owed::{Effect, pending_effects};
use sojourn_journey::testing::simulate::Key;

const SCORING_JOURNEY: &str = r#"
journey: j
entry: [{ on: a.start }]
stages:
  - stage: one
    enter:
      - webhook: { to: scoring, await: score, body: { id: "{{ customer.id }}", n: 1, who: ["{{ signal.data.who }}"] } }
    transitions:
      - { to: two, when: 'action.score.status == "done"' }
      - { to: three, on: action.failed, where: 'signal.data.name == "score"' }
      - { to: one, on: a.again }
  - stage: two
    end: done
  - stage: three
    end: lost
"#;

#[test]
fn a_rendered_action_stays_pending_until_it_has_a_final_result() {
    let world = check(
        SCORING_JOURNEY,
        &[(
            "0s",
            r#"a.start {"who":"ann"}"#,
            "started one",
            r#"start one 1 | do one/enter/0 | fact action.score.status="pending""#,
        )],
    );
    let state = world.execution();
    let action = match pending_effects(state).as_slice() {
        [Effect::Action(owed)] => (*owed).clone(),
        other => panic!("one action is owed, not {other:?}"),
    };
    assert_eq!(action.action.to, "scoring");
    assert_eq!(String::from_utf8_lossy(&action.action.body), r#"{"id":"c1","n":1,"who":["ann"]}"#);
}

#[test]
fn the_result_of_an_awaited_action_is_stored_as_a_fact() {
    check(
        SCORING_JOURNEY,
        &[
            ("0s", r#"a.start {"who":"ann"}"#, "started one", "*"),
            ("1m", "retry score", "", "attempt 1 busy"),
            ("2m", "retry score", "", "attempt 2 busy"),
            (
                "3m",
                "done score",
                "",
                r#"done 200 | fact action.score.status="done" | one>two 2 (condition one/0) | completed two done"#,
            ),
        ],
    );

    // An action's result from an earlier visit does not count for the current visit.
    check(
        SCORING_JOURNEY,
        &[
            ("0s", r#"a.start {"who":"ann"}"#, "started one", "*"),
            ("1m", "skipped score", "", r#"skipped cap | fact action.score.status="skipped""#),
            (
                "2m",
                r#"a.again {"who":"bob"}"#,
                "moved one -> one",
                r#"one>one 2 (signal one/2) | do one/enter/0 | fact action.score.status="pending""#,
            ),
        ],
    );
}

#[test]
fn a_deferred_attempt_is_recorded_but_not_counted() {
    let world = check(
        SCORING_JOURNEY,
        &[
            ("0s", r#"a.start {"who":"ann"}"#, "started one", "*"),
            ("1m", "defer score", "", "attempt 0 later"),
            ("2m", "retry score", "", "attempt 1 busy"),
            ("3m", "defer score", "", "attempt 1 later"),
            ("4m", "defer score", "", "attempt 1 later"),
        ],
    );
    let owed = &world.execution().owed[0];
    assert_eq!((owed.attempts, owed.next), (1, Some(at("5m"))));
}

#[test]
fn a_failed_action_raises_an_incident_and_a_failure_signal() {
    check(
        SCORING_JOURNEY,
        &[
            ("0s", r#"a.start {"who":"ann"}"#, "started one", "*"),
            (
                "1m",
                "failed score",
                "",
                r#"failed no | incident one/enter/0: action failed at attempt 1: no | fact action.score.status="failed" | one>three 2 (signal one/1) | completed three lost"#,
            ),
        ],
    );
}

#[test]
fn a_result_for_the_wrong_attempt_is_ignored() {
    let mut world = World::new(&[SCORING_JOURNEY]);
    world.step("0s", r#"a.start {"who":"ann"}"#);
    let state = world.execution().clone();
    let compiled = crate::helper::compile(SCORING_JOURNEY);
    let customer = world.simulation.customer(&key()).expect("a customer").clone();
    let number = state.owed[0].number;
    for (action, attempt) in [(number, 0), (number, 2), (number + 1, 1)] {
        let input = ExecutionInput::ActionResult {
            action,
            attempt,
            result: AttemptResult::Done { detail: String::new() },
        };
        let events =
            decide_events(&compiled, &state, &customer, input, Moment::now(state.started.at));
        assert_eq!(events, Ok(Vec::new()), "action {action} attempt {attempt}");
    }
}

#[test]
fn leave_actions_stay_pending_after_the_execution_ends() {
    let journey = r#"
journey: j
entry: [{ on: a.start }]
exit: [{ on: a.gone, outcome: gone }]
stages:
  - stage: one
    leave: [{ webhook: { to: crm, await: bye } }]
    transitions: [{ to: end, on: a.up }]
  - stage: end
    end: done
"#;

    check(
        journey,
        &[
            ("0s", "a.start", "started one", "start one 1"),
            (
                "1m",
                "a.gone",
                "exited one (gone)",
                r#"do one/leave/0 | fact action.bye.status="pending" | exited one gone"#,
            ),
            ("2m", "retry bye", "", "attempt 1 busy"),
            // Nothing moves in an ended execution; the failure is recorded.
            (
                "3m",
                "failed bye",
                "",
                "failed no | incident one/leave/0: action failed at attempt 2: no",
            ),
        ],
    );
}

#[test]
fn a_call_blocks_later_actions_but_a_task_does_not() {
    let world = |first: &str| {
        let text = format!(
            r#"
journey: j
entry: [{{ on: a.start }}]
stages:
  - stage: one
    enter: [{{ {first}: {{ to: x, await: a }} }}, {{ log: {{ text: hello, await: b }} }}]
    transitions: [{{ to: end, on: a.up }}]
  - stage: end
    end: done
"#
        );
        let mut world = World::new(&[&text]);
        world.step("0s", "a.start");
        sojourn_journey::executions::owed::ready_actions(world.execution()).count()
    };
    assert_eq!((world("task"), world("call")), (2, 1));
}

#[test]
fn a_render_error_raises_an_incident_and_keeps_the_move() {
    let mut world = World::new(&[SCORING_JOURNEY]);
    let (answer, events) = world.step("0s", "a.start");
    assert_eq!(answer, "started one");
    assert_eq!(
        events,
        r#"start one 1 | unrendered one/enter/0 | incident one/enter/0: action not owed: signal.data.who has never arrived | fact action.score.status="failed""#
    );
}

#[test]
fn the_simulator_records_each_action_with_its_event_number_and_execution() {
    let mut world = World::new(&[SCORING_JOURNEY]);
    world.simulation.signal(&signal(
        r#"a.start {"who":"ann"}"#,
        "s1",
        sojourn_journey::data::time::Time(crate::helper::START),
    ));
    let events = world.events();
    let (number, action) = events
        .iter()
        .find_map(|(_, e)| match &e.what {
            EventKind::Action(action) => Some((e.number, action.clone())),
            _ => None,
        })
        .expect("an action");
    let recorded = &world.simulation.actions()[0];
    assert_eq!((recorded.number, &recorded.action), (number, &action));
    assert_eq!(recorded.execution, Key::from_execution(world.execution()));
}

#[test]
fn an_exit_rule_may_test_the_result_of_an_action() {
    check(
        r#"
journey: j
entry: [{ on: a.start }]
exit: [{ when: 'action.score.status == "failed"', outcome: gone }]
stages:
  - stage: one
    enter: [{ webhook: { to: scoring, await: score } }]
    transitions: [{ to: end, on: a.up }]
  - stage: end
    end: done
"#,
        &[
            ("0s", "a.start", "started one", "*"),
            ("1m", "hold", "", "held ann"),
            (
                "2m",
                "failed score",
                "",
                r#"failed no | incident one/enter/0: action failed at attempt 1: no | fact action.score.status="failed""#,
            ),
            ("3m", "resume", "", "resumed ann | exited one gone"),
        ],
    );
}

#[test]
fn pending_actions_are_limited_per_execution() {
    let journey = r#"
journey: j
entry: [{ on: a.start }]
stages:
  - stage: one
    repeat: [{ every: 1m, do: [{ webhook: { to: hook, await: ping } }] }]
    transitions: [{ to: end, on: a.up }]
  - stage: end
    end: done
"#;
    let mut world = World::new(&[journey]);
    world.step("0s", "a.start");
    let (_, events) = world.step("300m", "wait");
    assert_eq!(world.execution().owed.len(), sojourn_journey::limits::MAX_PENDING_ACTIONS);
    assert!(
        events.contains("incident one/repeat/0/do/0: action not owed: 256 are owed already"),
        "{events}"
    );
}

#[test]
fn actions_in_one_list_run_in_order() {
    let journey = r#"
journey: j
entry: [{ on: a.start }]
stages:
  - stage: one
    enter:
      - webhook: { to: hook, await: first }
      - webhook: { to: hook, await: second }
    leave: [{ webhook: { to: hook, await: bye } }]
    transitions: [{ to: end, on: a.up }]
  - stage: end
    end: done
"#;

    let mut world = World::new(&[journey]);
    let ready = |world: &World| -> Vec<String> {
        let owed = sojourn_journey::executions::owed::ready_actions(world.execution());
        owed.map(|o| o.action.place.clone()).collect()
    };
    world.step("0s", "a.start");
    assert_eq!(ready(&world), ["stage/one/enter/0"]);

    world.step("1m", "retry first");
    assert_eq!(ready(&world), ["stage/one/enter/0"], "it is still owed, for later");
    world.step("2m", "a.up");
    assert_eq!(ready(&world), ["stage/one/enter/0", "stage/one/leave/0"]);

    world.step("3m", "failed first");
    assert_eq!(
        ready(&world),
        ["stage/one/enter/1", "stage/one/leave/0"],
        "a failure does not stop the list"
    );
}

#[test]
fn a_failing_action_blocks_only_later_actions_in_the_same_list() {
    let journey = r#"
journey: j
entry: [{ on: a.start }]
variables: { who: { from: signal.data.who } }
stages:
  - stage: one
    repeat:
      - every: 1h
        do:
          - webhook: { to: hook, await: one }
          - webhook: { to: hook, body: { who: "{{ vars.who }}" }, await: two }
          - webhook: { to: hook, await: three }
    transitions: [{ to: one, on: a.again }, { to: end, on: a.up }]
  - stage: end
    end: done
"#;

    let compiled = crate::helper::compile(journey);
    let customer = Customer::new(key());
    let start = signal("a.start", "s1", at("0s"));
    let moment = Moment::for_signal(&start, at("0s"));
    let events = enter(&compiled, 1, &customer, &start, None, 1, moment);
    let mut state = Execution::replay(&events).expect("a start");

    let decided = |state: &mut Execution, when: &str, input: ExecutionInput<'_>| {
        let events = decide_events(&compiled, state, &customer, input, Moment::now(at(when)))
            .expect("no refusal");
        assert!(!events.is_empty(), "at {when}");
        events.iter().for_each(|e| evolve(state, e));
    };
    let round = |state: &mut Execution, when: &str| {
        let timer = state.timers.first().expect("a timer").clone();
        let input =
            ExecutionInput::Timer { visit: timer.visit, place: &timer.place, round: timer.round };
        decided(state, when, input);
    };
    let done = |state: &mut Execution, when: &str, action: u64| {
        let result = AttemptResult::Done { detail: "200".to_owned() };
        let attempt = 1;
        let input = ExecutionInput::ActionResult { action, attempt, result };
        decided(state, when, input);
    };
    // The list position and number of each action that is ready.
    let free = |state: &Execution| -> Vec<(char, u64)> {
        sojourn_journey::executions::owed::ready_actions(state)
            .map(|o| (o.action.place.chars().last().expect("a place"), o.number))
            .collect()
    };

    round(&mut state, "1h");
    let [(_, stuck)] = free(&state)[..] else {
        panic!("one list, one action: {:?}", free(&state));
    };

    // The list's second action could not be rendered. The third waits for the first, which stays
    // pending for hours. Neither blocks the next round.
    round(&mut state, "2h");
    let [first, (place, second)] = free(&state)[..] else {
        panic!("two rounds: {:?}", free(&state));
    };
    assert_eq!((first, place), (('0', stuck), '0'));
    done(&mut state, "2h", second);
    let [first, (place, third)] = free(&state)[..] else {
        panic!("the third of the second round: {:?}", free(&state));
    };
    assert_eq!((first, place), (('0', stuck), '2'));
    done(&mut state, "2h", third);
    assert_eq!(free(&state), [('0', stuck)]);

    // In a new visit, all actions render and run in order, independently of the first visit.
    let again = signal(r#"a.again {"who":"ann"}"#, "s2", at("2h"));
    decided(&mut state, "2h", ExecutionInput::Signal(&again));
    round(&mut state, "3h");
    for expected in ['0', '1', '2'] {
        let [first, (place, number)] = free(&state)[..] else {
            panic!("the round of the new visit: {:?}", free(&state));
        };
        assert_eq!((first, place), (('0', stuck), expected));
        done(&mut state, "3h", number);
    }
    // The action behind the failing one is still blocked.
    assert_eq!((free(&state), state.owed.len()), (vec![('0', stuck)], 2));
}

#[test]
fn a_render_error_fails_an_awaited_action() {
    check(
        r#"
journey: j
entry: [{ on: a.start }]
stages:
  - stage: one
    enter: [{ webhook: { to: hook, await: hail, body: { at: "{{ signal.data.where }}" } } }]
    transitions:
      - { to: end, when: 'action.hail.status == "failed"' }
      - { to: one, on: a.again }
  - stage: end
    end: lost
"#,
        &[
            (
                "0s",
                r#"a.start {"where":"here"}"#,
                "started one",
                r#"start one 1 | do one/enter/0 | fact action.hail.status="pending""#,
            ),
            (
                "1h",
                "a.again",
                "moved one -> end via one",
                r#"one>one 2 (signal one/1) | unrendered one/enter/0 | incident one/enter/0: action not owed: signal.data.where has never arrived | fact action.hail.status="failed" | one>end 3 (condition one/0) | completed end lost"#,
            ),
        ],
    );
}
