//! Measures encoding and decoding a decision in which one signal moves one execution.
//!
//! Deciding and logging have their own benchmarks, in `journey` and `cluster`.

use criterion::{Criterion, criterion_group, criterion_main};
use sojourn_engine::convert::signal::signal_to_proto;
use sojourn_engine::decision_id::DecisionId;
use sojourn_engine::shard::decision::{Decision, DecisionPart, id_hash_of};
use sojourn_journey::customers::customer::{Customer, CustomerChange};
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::{ExecutionInput, Moment, decide_events};
use sojourn_journey::executions::enter::enter;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_proto::stored::cause::Cause;
use std::hint::black_box;

const LOAN_JOURNEY: &str = include_str!("../../examples/loan/journey.yaml");
const WORKSPACE: &str = "default";

fn signal(kind: &str) -> Signal {
    let amount = Value::String("20000".to_owned());
    Signal {
        time: Some(Time(1)),
        identifiers: vec![Identifier::new("application_id", "173688").expect("a good identifier")],
        data: [("AMOUNT_REQ".to_owned(), amount)].into(),
        ..Signal::new("bank", "173688-1", kind)
    }
}

/// The decision on an application's second signal.
fn decision() -> Decision {
    let loan = Journey::compile(LOAN_JOURNEY, &CompileContext::default())
        .expect("a good journey")
        .compiled;
    let start = signal("bank.A_SUBMITTED");
    let customer = Customer::new(start.identifiers[0].clone());
    let begun = enter(&loan, 1, &customer, &start, None, 1, Moment::now(Time(0)));
    let state = Execution::replay(&begun).expect("a start");

    let moves = signal("bank.A_PARTLYSUBMITTED");
    let now = Moment::now(Time(1));
    let events = decide_events(&loan, &state, &customer, ExecutionInput::Signal(&moves), now)
        .expect("it moves");

    let customer = moves.identifiers[0].clone();
    let hash = customer_hash(WORKSPACE, &customer);
    let cause = Cause::Signal(signal_to_proto(&moves));
    let id = |counter| DecisionId { term: 3, node: 1, epoch: 1_795_000_000_000_000, counter };
    Decision {
        id: id(1_001),
        previous: Some(id(1_000)),
        workspace: WORKSPACE.to_owned(),
        customer,
        hash,
        at: Time(1),
        occurred: Time(1),
        id_hash: id_hash_of(hash, &cause),
        cause,
        change: CustomerChange::default(),
        replaced: Default::default(),
        parts: vec![DecisionPart {
            origin: None,
            journey: "loan".to_owned(),
            instance: None,
            run: 1,
            events,
            fate: None,
        }],
        catalog: 7,
        content: 42,
        time_ahead: false,
        notes: Vec::new(),
        returned: None,
        traced: false,
        counted: None,
        outcome: None,
    }
}

fn stored(c: &mut Criterion) {
    let decision = decision();
    let bytes = decision.encode();
    eprintln!("a decision: {} bytes", bytes.len());
    c.bench_function("decision/encode", |b| {
        b.iter(|| black_box(&decision).encode());
    });
    c.bench_function("decision/decode", |b| {
        b.iter(|| Decision::decode(black_box(&bytes)).expect("it was encoded"));
    });
}

criterion_group!(benches, stored);
criterion_main!(benches);
