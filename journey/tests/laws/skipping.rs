//! Skipping an execution for an irrelevant signal gives the same result as processing the signal in
//! full.

use crate::check;
use crate::journeys::{ALL_FEATURES, CosmeticEdits, KINDS};
use crate::random::Random;
use crate::scenario::{Operation, Row, Scenario};
use crate::world::{WORKSPACE, World, compile, time};
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::{
    ExecutionInput, JourneyGate, Moment, decide_events, skip_if_unmatched,
};
use sojourn_journey::testing::simulate::Simulation;

fn signal(kind: &str, data: &str, attributes: &str) -> Signal {
    let map = |json: &str| match Value::from_json(json.as_bytes()) {
        Ok(Value::Map(map)) => map,
        _ => panic!("not an object: {json}"),
    };
    Signal {
        time: Some(time(0)),
        identifiers: vec![Identifier::new("id", "a").expect("an identifier")],
        data: map(data),
        attributes: map(attributes),
        ..Signal::new("x", "1", kind)
    }
}

/// Whether any execution would skip the signal. Fails if processing it in full would give different
/// events.
fn is_skipped(simulation: &Simulation<'_>, signal: &Signal, now: Moment) -> Result<bool, String> {
    let mut is_skipped = false;
    for state in simulation.executions() {
        let compiled = simulation.version(&state.journey, state.version).expect("its version");
        let Some(mut customer) = simulation.customer(&state.customer).cloned() else {
            continue;
        };
        customer.apply(&customer.compute_change(signal, now.at));

        for moment in [
            now,
            Moment::for_signal(signal, now.at),
            Moment { gate: JourneyGate::Held, ..now },
            Moment { gate: JourneyGate::Dropped, ..now },
            Moment { waited: true, ..now },
            Moment::replay(time(0), now.at),
        ] {
            let Some(event) = skip_if_unmatched(&compiled, state, &customer, signal, moment) else {
                continue;
            };
            let decided =
                decide_events(&compiled, state, &customer, ExecutionInput::Signal(signal), moment);
            if decided != Ok(vec![event]) {
                return Err(format!("{signal:?} is skipped at {moment:?}, but causes {decided:?}"));
            }
            is_skipped = true;
        }
    }
    Ok(is_skipped)
}

fn scenario_with_all_features(random: &mut Random) -> Scenario {
    let mut scenario = Scenario::random(random, ALL_FEATURES, &["a", "b"]);
    let renamed = CosmeticEdits { renamed: true, ..CosmeticEdits::default() };
    scenario.next = Some((scenario.journey.clone(), renamed));
    let history = Operation::History(vec![Row::random(random)], true);
    for operation in [Operation::Merge, Operation::Migrate, history] {
        scenario.insert(random, 2, "a", operation);
    }
    scenario
}

#[test]
fn skipping_an_irrelevant_signal_gives_the_same_events_as_deciding_it() {
    let mut signals = Vec::from(KINDS.map(|kind| signal(kind, "{}", "{}")));
    signals.extend([
        signal("web.viewed", r#"{"n": 1}"#, "{}"),
        signal("x.o.other", r#"{"n": 1}"#, "{}"),
        signal("web.viewed", r#"{"v": 1}"#, "{}"),
        Signal { time: None, ..signal("web.viewed", "{}", r#"{"plan": "pro"}"#) },
    ]);
    check(scenario_with_all_features, |scenario| {
        let mut world = World::new(scenario);
        let mut applies = false;
        for step in &scenario.steps {
            world.step(step);
            for signal in &signals {
                applies |= is_skipped(&world.simulation, signal, Moment::now(time(step.at + 1)))?;
            }
        }
        Ok(applies)
    });
}

#[test]
fn a_page_view_is_skipped_unless_an_exit_rule_holds_or_fails() {
    let journey = compile(
        "journey: j\nentry: [{ on: shop.order }]\nexit: [{ when: signal.data.n > 1 }]\nstages: [{ stage: open }]",
    );
    let mut simulation = Simulation::new([journey], WORKSPACE);
    simulation.signal(&signal("shop.order", "{}", "{}"));
    for (data, expected) in
        [("{}", true), (r#"{"n": 1}"#, true), (r#"{"n": 2}"#, false), (r#"{"n": "x"}"#, false)]
    {
        let view = signal("web.viewed", data, "{}");
        assert_eq!(is_skipped(&simulation, &view, Moment::now(time(60))), Ok(expected), "{data}");
    }
}

#[test]
fn a_page_view_is_skipped_unless_it_sets_a_variable() {
    for (variable, expected) in [
        ("from: signal.data.total", true),
        ("from: customer.plan", true),
        ("from: signal.data.page", false),
        ("from: signal.data.page, on: shop.order", true),
        ("from: signal.data.page, on: web.viewed", false),
        ("from: signal.type", false),
        ("from: now", false),
        ("from: 1 / signal.data.zero", false),
    ] {
        let journey = compile(&format!(
            "journey: j\nentry: [{{ on: shop.order }}]\nvariables: {{ v: {{ {variable} }} }}\n\
             stages: [{{ stage: open, transitions: [{{ to: done, on: shop.paid }}] }}, {{ stage: done, end: done }}]"
        ));
        let mut simulation = Simulation::new([journey], WORKSPACE);
        simulation.signal(&signal(
            "shop.order",
            r#"{"total": 5, "page": "/"}"#,
            r#"{"plan": "pro"}"#,
        ));
        let view = signal("web.viewed", r#"{"page": "/", "zero": 0}"#, "{}");
        assert_eq!(
            is_skipped(&simulation, &view, Moment::now(time(60))),
            Ok(expected),
            "{variable}"
        );
    }
}
