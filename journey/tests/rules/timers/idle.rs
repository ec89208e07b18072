//! The trigger `idle`. Holds, merges, migrations and imports are in
//! `tests/interactions/idle.test.yaml`.

use crate::helper::{World, at, check, compile, key, problems, signal};
use sojourn_journey::customers::activity::{MAX_FILTERED_TIMES, OccurrenceRange};
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide::{
    ExecutionInput, JourneyGate, Moment, decide_and_evolve, repair_time,
};
use sojourn_journey::executions::receipt::fate;
use sojourn_journey::language::graph;
use sojourn_journey::limits::MAX_WAITING_SIGNALS;
use sojourn_journey::reports::conformance;

const IDLE_TRANSITION: &str = "{ to: end, idle: a.login, for: 14d }";

pub fn journey(transitions: &str) -> String {
    format!(
        "journey: j
entry: [{{ on: a.start }}]
stages:
  - {{ stage: one, transitions: [{transitions}] }}
  - {{ stage: end, end: done }}
"
    )
}

pub fn world(journey: &str, steps: &[(&str, &str)]) -> World {
    let mut world = World::new(&[journey]);
    for (when, what) in steps {
        world.step(when, what);
    }
    world
}

pub fn timer_due_times(world: &World) -> Vec<Time> {
    world.execution().timers.iter().map(|t| t.due).collect()
}

fn stage(world: &World) -> &str {
    &world.execution().visit.stage
}

#[test]
fn every_matching_signal_restarts_the_idle_period() {
    let text = journey("{ to: end, idle: [a.login, a.order], for: 14d, where: signal.data.n > 0 }");
    let mut world = check(
        &text,
        &[
            ("0s", "a.start", "started", "start one 1 | arm one/0 14d"),
            ("1d", r#"a.login {"n":1}"#, "recorded", "*"),
            ("9d", r#"a.order {"n":1}"#, "recorded", "*"),
            ("10d", r#"a.login {"n":0}"#, "unmatched", "*"),
            ("22d23h", "wait", "", ""),
        ],
    );
    assert_eq!(timer_due_times(&world), [at("23d")]);
    world.step("23d", "wait");
    assert_eq!(stage(&world), "end");
}

#[test]
fn a_late_signal_counts_from_its_own_time_and_never_shortens_the_wait() {
    let mut world = world(&journey(IDLE_TRANSITION), &[("0s", "a.start")]);
    for (when, signal, expected) in [
        ("1d", "a.login at=-2d", "14d"),
        ("5d", "a.login at=-1d", "18d"),
        ("6d", "a.login at=-4d", "18d"),
        ("7d", "a.login", "21d"),
    ] {
        world.step(when, signal);
        assert_eq!(timer_due_times(&world), [at(expected)], "{when} {signal}");
    }
}

#[test]
fn an_idle_period_can_be_measured_in_business_time() {
    // The clock starts on a Monday at 08:00.
    let text = journey("{ to: end, idle: a.login, for: { business: 8h } }");
    let mut world = world(&text, &[("4d", "a.start")]);
    assert_eq!(timer_due_times(&world), [at("4d9h")]);
    world.step("4d5h", "a.login");
    assert_eq!(timer_due_times(&world), [at("7d5h")]);
}

#[test]
fn a_signal_can_restart_the_idle_period_and_trigger_another_transition() {
    let steps = [("0s", "a.start"), ("3d", "a.login")];
    for (other, visit, expected) in [
        ("{ on: a.login, do: [log: hello] }", 1, vec![at("17d")]),
        ("{ to: one, on: a.login }", 2, vec![at("17d")]),
        ("{ to: end, on: a.login }", 2, vec![]),
        ("{ to: end, on: a.login, when: 1 / size(signal.data) > 0 }", 1, vec![at("17d")]),
    ] {
        for transitions in
            [format!("{other}, {IDLE_TRANSITION}"), format!("{IDLE_TRANSITION}, {other}")]
        {
            let world = world(&journey(&transitions), &steps);
            let found = (world.execution().visit.number, timer_due_times(&world));
            assert_eq!(found, (visit, expected.clone()), "{transitions}");
        }
    }
}

#[test]
fn an_error_in_an_idle_filter_raises_an_incident_and_counts_as_activity() {
    let text = journey("{ to: end, idle: a.login, for: 14d, where: 1 / signal.data.n > 0 }");
    let world = world(&text, &[("0s", "a.start"), ("3d", r#"a.login {"n":0}"#)]);
    assert!(world.execution().incident.is_some());
    assert_eq!(timer_due_times(&world), [at("17d")]);
}

#[test]
fn an_elapsed_idle_trigger_waits_for_its_condition_unless_activity_resumes() {
    let text = journey("{ to: end, idle: a.login, for: 14d, when: customer.plan == 'pro' }");
    let upgrade = r#"b.updated attributes={"plan":"pro"}"#;
    let silent = world(&text, &[("0s", "a.start"), ("1d", "a.login"), ("20d", upgrade)]);
    assert_eq!(stage(&silent), "end");
    for steps in [
        vec![("19d", "a.login"), ("20d", upgrade)],
        vec![("19d", r#"a.login attributes={"plan":"pro"}"#)],
        vec![("15d", "hold"), ("16d", upgrade), ("19d", "a.login"), ("20d", "resume")],
    ] {
        let back = world(&text, &[vec![("0s", "a.start")], steps].concat());
        assert_eq!((stage(&back), timer_due_times(&back)), ("one", vec![at("33d")]));
    }
}

#[test]
fn an_idle_transition_without_a_target_acts_once_per_visit() {
    let text = journey("{ idle: a.login, for: 1d, do: [log: quiet] }, { to: end, on: a.end }");
    let world = world(&text, &[("0s", "a.start"), ("2d", "a.login"), ("9d", "wait")]);
    assert_eq!((world.bodies().len(), timer_due_times(&world)), (1, vec![]));
}

#[test]
fn an_idle_triggers_stored_state_does_not_grow_with_thousands_of_signals() {
    let mut world = world(&journey(IDLE_TRANSITION), &[("0s", "a.start")]);
    for minute in 1..=3_000 {
        world.step(&format!("{minute}m"), "a.login");
    }
    let state = world.execution();
    assert_eq!(
        (state.facts.len(), state.patterns.len()),
        (2, 0),
        "notes of the start and the last signal"
    );
    assert_eq!(timer_due_times(&world), [at("14d3000m")]);
}

#[test]
fn signals_for_other_instances_neither_grow_the_activity_summary_nor_delay_an_idle_timer() {
    let text = format!("instance_key: signal.data.n\n{}", journey(IDLE_TRANSITION));
    let mut world = world(&text, &[("0s", r#"a.start {"n":0}"#)]);
    for n in 0..2 * MAX_FILTERED_TIMES {
        world.step(&format!("1d{n}m"), &format!(r#"a.login {{"n":{n}}}"#));
    }
    let customer = world.simulation.customer(&key()).expect("the customer");
    assert_eq!(customer.activity.filtered.len(), MAX_FILTERED_TIMES);
    world.step("15d", "wait");
    assert_eq!(stage(&world), "end");
}

#[test]
fn filtered_activity_times_are_backfilled_in_a_record_from_before_level_10() {
    let text = journey("{ to: end, idle: a.login, for: 14d, where: signal.data.n > 0 }");
    let mut world = World::new(&[&text]);
    world.simulation.keep_timelines();
    world.step("1d", r#"a.login {"n":1}"#);
    world.simulation.edit_customer(&key(), |customer| {
        customer.activity.watchers = 0;
        customer.activity.filtered.clear();
    });

    world.step("2d", r#"a.login {"n":0}"#);
    let activity = &world.simulation.customer(&key()).expect("the customer").activity;
    assert_ne!(activity.watchers, 0);
    assert_eq!(Vec::from_iter(activity.filtered.values().copied()), [at("1d")]);
}

#[test]
fn a_signal_refused_by_a_full_queue_still_counts_as_activity() {
    let mut world = world(&journey(IDLE_TRANSITION), &[("0s", "a.start"), ("0s", "hold")]);
    for _ in 0..MAX_WAITING_SIGNALS {
        world.step("1d", "a.login");
    }
    let (answer, _) = world.step("30d", "a.login");
    assert!(answer.starts_with("refused"), "{answer}");
    world.step("31d", "resume");
    assert_eq!((stage(&world), timer_due_times(&world)), ("one", vec![at("44d")]));
}

#[test]
fn a_signal_that_only_reached_the_customers_record_stops_the_timer_from_firing() {
    let text = journey(IDLE_TRANSITION);
    let world = world(&text, &[("0s", "a.start")]);
    let mut customer = world.simulation.customer(&key()).expect("the customer").clone();
    customer.activity.record("a.login", OccurrenceRange::at(at("10d")));
    let timer = ExecutionInput::Timer { visit: 1, place: "stage/one/transition/0", round: 1 };
    let state = world.execution();
    let now = Moment::now(at("14d"));
    let (_, state) =
        decide_and_evolve(&compile(&text), state, &customer, timer, now).expect("a decision");
    assert_eq!((state.visit.number, state.timers[0].due), (1, at("24d")));
}

#[test]
fn a_dropped_signal_only_restarts_an_overdue_idle_timer() {
    let text = journey(
        "{ to: end, idle: a.login, for: 14d, where: signal.data.n > 0 }, { to: end, on: a.login }",
    );
    let world = world(&text, &[("0s", "a.start")]);
    let compiled = compile(&text);
    let customer = world.simulation.customer(&key()).expect("the customer");
    let dropped = Moment { gate: JourneyGate::Dropped, ..Moment::now(at("20d")) };
    let timer = ExecutionInput::Timer { visit: 1, place: "stage/one/transition/0", round: 1 };
    let (_, overdue) = decide_and_evolve(&compiled, world.execution(), customer, timer, dropped)
        .expect("a decision");
    for (sent, stage) in [(r#"a.login {"n":1}"#, "one"), (r#"a.login {"n":0}"#, "end")] {
        let login = signal(sent, "1", at("20d"));
        let input = ExecutionInput::Signal(&login);
        let (events, state) =
            decide_and_evolve(&compiled, &overdue, customer, input, dropped).expect("a decision");
        assert_eq!(fate(&events).word(), "refused");
        assert_eq!((state.visit.number, state.waiting.len()), (1, 0));
        let activated = Moment::now(at("21d"));
        let (_, state) =
            decide_and_evolve(&compiled, &state, customer, ExecutionInput::Release, activated)
                .expect("a decision");
        assert_eq!(state.visit.stage, stage, "{sent}");
    }
}

#[test]
fn a_time_repair_treats_future_dated_activity_as_occurring_now() {
    let text = journey("{ to: end, idle: a.login, for: 60d }");
    let world = world(&text, &[("0s", "a.start"), ("30d", "a.login")]);
    let compiled = compile(&text);
    let customer = world.simulation.customer(&key()).expect("the customer");
    let repair = |state| repair_time(&compiled, state, customer, Moment::now(at("1d")));
    let (_, repaired) = repair(world.execution()).expect("a repair");
    assert_eq!(repaired.timers[0].due, at("61d"));
    assert_eq!(repair(&repaired), None);
    let why = sojourn_journey::executions::why::why(&compiled, &repaired, customer, at("1d"));
    let text = &why.ways[0].text;
    assert!(text.ends_with(&format!("last active at {}", at("1d"))), "{text}");
}

#[test]
fn an_idle_trigger_appears_in_explanations_and_diagrams() {
    let text = journey(IDLE_TRANSITION);
    let world = world(&text, &[("0s", "a.start"), ("1d", "a.login")]);
    let until = at("15d");
    let last = at("1d");
    assert_eq!(
        world.why("2d").ways[0].text,
        format!("to `end`: waits for no `a.login` until {until}; last active at {last}")
    );
    let compiled = compile(&text);
    let transition = &compiled.stages[0].transitions[0];
    assert_eq!(graph::describe_transition(transition), "no a.login for 14d");
    let mut follows = conformance::expected_order(&compiled).follows.into_iter();
    assert!(follows.any(|(a, b)| a == "a.login" && b == "a.login"));
}

#[test]
fn invalid_idle_triggers_are_reported() {
    for (keys, expected) in [
        ("idle: a.b", "`idle` needs `for`"),
        ("idle: a.b, within: 1d", "`within` applies only to"),
        ("idle: [a.b, a.b], for: 1d", "names `a.b` twice"),
        ("idle: a.b, for: 0s", "longer than zero"),
        ("idle: a.b, for: { weekdays: [mon] }", "longer than zero"),
        ("idle: a.b, for: { date: 2030-01-01 }", "must be a duration"),
        ("idle: a.b, for: { field: customer.due }", "must be a duration"),
        ("idle: a.b, for: 1d, after: 1d", "at most one trigger"),
        ("on: a.b, for: 1d", "`for` applies only to `idle`"),
    ] {
        let found = problems(&journey(&format!("{{ to: end, {keys} }}")));
        assert!(found.contains(expected), "{keys}: {found}");
    }
}

#[test]
fn lint_warns_only_if_a_signal_can_strand_the_customer() {
    assert_eq!(problems(&journey(IDLE_TRANSITION)), "");
    for stranding in [
        "{ to: end, absent: a.login, within: 14d }",
        "{ to: end, after: 14d, when: '!happened(a.login, 14d)' }",
    ] {
        for other in ["", ", { to: end, on: a.order }", ", { on: a.login, do: [log: hi] }"] {
            let found = problems(&journey(&format!("{stranding}{other}")));
            assert!(found.contains("may stay in `one` for ever"), "{stranding}{other}: {found}");
        }
        for way_out in [
            "{ to: end, on: a.login }",
            "{ to: end, after: 30d }",
            "{ to: end, when: happened(a.login) }",
        ] {
            let text = journey(&format!("{stranding}, {way_out}"));
            assert_eq!(problems(&text), "", "{text}");
        }
        for top in ["deadline: { after: 90d }", "exit: [{ on: a.login }]"] {
            let text = format!("{top}\n{}", journey(stranding));
            assert_eq!(problems(&text), "", "{text}");
        }
    }
}
