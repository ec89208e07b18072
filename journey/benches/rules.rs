//! Measures `decide` for a signal that causes a move, one that does not, and one that changes a
//! fact in a condition. Also measures applying the events of the move.

use criterion::{BatchSize, Criterion, criterion_group, criterion_main};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::{ExecutionInput, Moment, decide_events};
use sojourn_journey::executions::enter::enter;
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use std::hint::black_box;

const LOAN_JOURNEY: &str = include_str!("../../examples/loan/journey.yaml");
const CONDITION_JOURNEY: &str = r#"
journey: condition
entry: [{ on: a.start }]
stages:
  - stage: live
    transitions:
      - { to: end, when: 'Books.Invoice.Status == "Paid" && Desk.Department.Status == "Active"' }
  - stage: end
    end: done
"#;

fn signal(kind: &str, data: &[(&str, &str)]) -> Signal {
    let text =
        |(name, value): &(&str, &str)| ((*name).to_owned(), Value::String((*value).to_owned()));
    Signal {
        time: Some(Time(0)),
        identifiers: vec![Identifier::new("id", "c1").expect("a good identifier")],
        data: data.iter().map(text).collect(),
        ..Signal::new("bench", "1", kind)
    }
}

fn begin(text: &str, kind: &str) -> (CompiledJourney, Customer, Execution) {
    let compiled =
        Journey::compile(text, &CompileContext::default()).expect("a good journey").compiled;
    let start = signal(kind, &[]);
    let customer = Customer::new(start.identifiers[0].clone());
    let events = enter(&compiled, 1, &customer, &start, None, 1, Moment::now(Time(0)));
    let state = Execution::replay(&events).expect("a start");
    (compiled, customer, state)
}

fn rules(c: &mut Criterion) {
    let (loan, customer, state) = begin(LOAN_JOURNEY, "bank.A_SUBMITTED");
    for (name, kind) in [("moves", "bank.A_PARTLYSUBMITTED"), ("unmatched", "bank.W_Other")] {
        let signal = signal(kind, &[]);
        c.bench_function(&format!("decide/{name}"), |b| {
            b.iter(|| {
                decide_events(
                    &loan,
                    black_box(&state),
                    &customer,
                    ExecutionInput::Signal(&signal),
                    Moment::now(Time(1)),
                )
            });
        });
    }

    let moves = signal("bank.A_PARTLYSUBMITTED", &[]);
    let input = ExecutionInput::Signal(&moves);
    let events =
        decide_events(&loan, &state, &customer, input, Moment::now(Time(1))).expect("it moves");
    c.bench_function("evolve/moves", |b| {
        b.iter_batched_ref(
            || state.clone(),
            |state| events.iter().for_each(|event| evolve(state, black_box(event))),
            BatchSize::SmallInput,
        );
    });

    let (condition, customer, state) = begin(CONDITION_JOURNEY, "a.start");
    let signal = signal("Books.Invoice.updated", &[("Status", "Paid")]);
    c.bench_function("decide/condition", |b| {
        b.iter(|| {
            decide_events(
                &condition,
                black_box(&state),
                &customer,
                ExecutionInput::Signal(&signal),
                Moment::now(Time(1)),
            )
        });
    });
}

criterion_group!(benches, rules);
criterion_main!(benches);
