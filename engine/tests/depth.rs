//! Values at the maximum nesting depth survive a round trip through every stored form.

use sojourn_engine::decision_id::DecisionId;
use sojourn_engine::shard::decision::{Decision, DecisionPart, id_hash_of};
use sojourn_engine::shard::replica::customer::{CustomerState, pack, unpack};
use sojourn_journey::customers::customer::{Customer, CustomerChange};
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::{MAX_JSON_DEPTH, Value};
use sojourn_journey::executions::decide::{ExecutionInput, Moment, decide_events};
use sojourn_journey::executions::enter::enter;
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::limits::MAX_VALUE_DEPTH;
use sojourn_proto::{stored, v1};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A journey that stores the same field of a signal as a fact, a variable and a `keep` value.
const JOURNEY: &str = r#"
journey: deep
entry: [{ on: a.start }]
variables:
  v: { from: "signal.data.x" }
stages:
  - stage: one
    transitions:
      - { to: two, on: Deep.Thing.updated, keep: { k: "signal.data.x" } }
  - stage: two
    transitions:
      - { to: end, when: "Deep.Thing.x == 1" }
  - stage: end
    end: done
"#;

fn nested_lists(levels: usize) -> Value {
    (0..levels).fold(Value::Int(7), |inner, _| Value::List(vec![inner]))
}

fn nested_maps(levels: usize) -> Value {
    (0..levels)
        .fold(Value::Int(7), |inner, _| Value::Map(BTreeMap::from([("m".to_owned(), inner)])))
}

fn fixed_time() -> Time {
    Time::parse("2026-01-05T09:00:00Z").expect("a time")
}

fn key() -> Identifier {
    Identifier::new("id", "c1").expect("an identifier")
}

fn journey() -> CompiledJourney {
    match Journey::compile(JOURNEY, &CompileContext::default()) {
        Ok(checked) => checked.compiled,
        Err(problems) => panic!("{problems:#?}"),
    }
}

fn new_signal(id: &str, kind: &str, data: BTreeMap<String, Value>) -> Signal {
    Signal {
        time: Some(fixed_time()),
        identifiers: vec![key()],
        data,
        ..Signal::new("test", id, kind)
    }
}

fn single_entry_map(value: &Value) -> BTreeMap<String, Value> {
    BTreeMap::from([("x".to_owned(), value.clone())])
}

/// The result of using one value as a fact, a variable, a kept value and an attribute.
struct ValueFixture {
    customer: Customer,
    change: CustomerChange,
    state: Execution,
    events: Vec<Event>,
}

fn build_fixture(journey: &CompiledJourney, value: &Value) -> ValueFixture {
    let mut customer = Customer::new(key());
    let start = new_signal("s1", "a.start", BTreeMap::new());
    let moment = Moment::for_signal(&start, fixed_time());
    let mut events = enter(journey, 1, &customer, &start, None, 1, moment);
    let mut state = Execution::replay(&events).expect("it started");
    let mut signal = new_signal("s2", "Deep.Thing.updated", single_entry_map(value));
    signal.attributes = single_entry_map(value);
    let change = customer.compute_change(&signal, fixed_time());
    customer.apply(&change);
    let moment = Moment::for_signal(&signal, fixed_time());
    let more = decide_events(journey, &state, &customer, ExecutionInput::Signal(&signal), moment)
        .expect("a signal is never refused");
    for event in &more {
        evolve(&mut state, event);
    }
    events.extend(more);
    ValueFixture { customer, change, state, events }
}

impl ValueFixture {
    /// The decision, after encoding and decoding it.
    fn round_trip_decision(&self) -> Decision {
        let hash = customer_hash("default", &key());
        let cause = stored::cause::Cause::Signal(v1::Signal {
            id: "s2".to_owned(),
            source: "test".to_owned(),
            r#type: "Deep.Thing.updated".to_owned(),
            ..v1::Signal::default()
        });
        let decision = Decision {
            id: DecisionId { term: 1, node: 1, epoch: 1, counter: 1 },
            previous: None,
            workspace: "default".to_owned(),
            customer: key(),
            hash,
            at: fixed_time(),
            occurred: fixed_time(),
            id_hash: id_hash_of(hash, &cause),
            cause,
            change: self.change.clone(),
            replaced: Default::default(),
            parts: vec![DecisionPart {
                origin: None,
                journey: "deep".to_owned(),
                instance: None,
                run: 1,
                events: self.events.clone(),
                fate: None,
            }],
            catalog: 1,
            content: 0,
            time_ahead: false,
            notes: Vec::new(),
            returned: None,
            traced: false,
            counted: None,
            outcome: None,
        };

        Decision::decode(&decision.encode()).expect("a decision can be read again")
    }

    /// Checks that packing and unpacking preserves the customer and the execution.
    fn assert_survives_packing(self) {
        let mut state = CustomerState::new("default".to_owned(), self.customer, 1);
        state.executions.push(Arc::new(self.state));
        let bucket = vec![state];
        let read = unpack(&pack(&bucket)).expect("a customer can be read again");
        assert_eq!(read, bucket);
    }
}

#[test]
fn values_at_the_depth_limit_round_trip_through_storage() {
    let journey = journey();
    for value in [nested_lists(MAX_VALUE_DEPTH), nested_maps(MAX_VALUE_DEPTH)] {
        let mut made = build_fixture(&journey, &value);
        assert_eq!(made.state.facts["Deep.Thing.x"].value, value);
        assert_eq!(made.state.vars["v"], value);
        assert_eq!(made.state.kept["k"], value);
        assert_eq!(made.customer.attributes["x"].value, value);
        let read = made.round_trip_decision();
        assert_eq!(read.change, made.change);
        assert_eq!(read.parts[0].events, made.events);
        made.customer.forgotten = 3;
        made.assert_survives_packing();
    }
}

#[test]
fn values_beyond_the_depth_limit_are_refused_everywhere() {
    let journey = journey();
    for value in
        [nested_lists(MAX_VALUE_DEPTH + 1), nested_maps(MAX_VALUE_DEPTH + 1), nested_maps(60)]
    {
        let made = build_fixture(&journey, &value);
        // The only fact is the run's own note that its entry had a time.
        assert_eq!(Vec::from_iter(made.state.facts.keys()), ["vars.start/stated"]);
        assert!(made.state.vars.is_empty(), "{:?}", made.state.vars);
        assert!(made.state.kept.is_empty(), "{:?}", made.state.kept);
        assert!(made.customer.attributes.is_empty());
        assert_eq!(made.change.left_out, ["x"]);
        let limit = format!("levels: expected at most {MAX_VALUE_DEPTH}");
        let incident = |e: &Event| match &e.what {
            EventKind::Incident { place, message, .. } if message.text().ends_with(&limit) => {
                Some(place.clone())
            }
            _ => None,
        };
        let incidents: Vec<String> = made.events.iter().filter_map(incident).collect();
        let places = ["facts", "variable/v", "stage/one/transition/0/keep/k"];
        assert_eq!(incidents, places);
        assert_eq!(made.state.visit.stage, "two", "it moves all the same");
        assert_eq!(made.round_trip_decision().parts[0].events, made.events);
        made.assert_survives_packing();
    }
}

/// A queued signal keeps its data as JSON, which may be nested more deeply than the rules' values.
#[test]
fn a_queued_signals_data_may_exceed_the_depth_limit() {
    let mut made = build_fixture(&journey(), &Value::Int(1));
    // The enclosing object brings this to the maximum depth.
    let data = single_entry_map(&nested_maps(MAX_JSON_DEPTH - 1));
    let waits = Event {
        number: made.state.next,
        at: fixed_time(),
        occurred: fixed_time(),
        what: EventKind::SignalWaits(Box::new(new_signal("s3", "Deep.Thing.updated", data))),
    };
    evolve(&mut made.state, &waits);
    made.events.push(waits);
    assert_eq!(made.round_trip_decision().parts[0].events, made.events);
    made.assert_survives_packing();
}
