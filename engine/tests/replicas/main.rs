//! The same entries produce identical state on every replica, however it is held in memory. A
//! decision applies only to the state that it was made on.

mod agree;
mod customers;

use bytes::Bytes;
use sojourn_engine::decision_id::DecisionId;
use sojourn_engine::shard::decision::{Decision, DecisionPart, id_hash_of};
use sojourn_engine::shard::replica::apply::apply;
use sojourn_engine::shard::replica::state::{ShardState, Verdict};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::executions::decide::{ExecutionInput, Moment, decide_events};
use sojourn_journey::executions::enter::enter;
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_proto::{stored, v1};
use std::sync::LazyLock;
use std::time::Duration;
use tokio::time::Instant;

const LOAN_JOURNEY: &str = include_str!("../../../examples/loan/journey.yaml");
const SIGNAL_SEQUENCE: [&str; 6] = [
    "bank.A_SUBMITTED",
    "bank.A_PARTLYSUBMITTED",
    "bank.W_Completeren_aanvraag",
    "bank.A_PREACCEPTED",
    "bank.A_ACCEPTED",
    "bank.O_SENT",
];

/// An owner that decides for one customer, one decision after the other.
struct Owner {
    journey: &'static CompiledJourney,
    customer: Customer,
    state: Option<Execution>,
    last: Option<DecisionId>,
    counter: u64,
    epoch: u64,
}

impl Owner {
    fn new(number: usize) -> Owner {
        static JOURNEY: LazyLock<CompiledJourney> = LazyLock::new(|| {
            Journey::compile(LOAN_JOURNEY, &CompileContext::default())
                .expect("the example compiles")
                .compiled
        });
        let key = Identifier::new("application_id", &number.to_string()).expect("an identifier");
        Owner {
            journey: &JOURNEY,
            customer: Customer::new(key),
            state: None,
            last: None,
            counter: 0,
            epoch: number as u64,
        }
    }

    /// Decides a signal, and advances the pending state.
    fn decide(&mut self, kind: &str) -> Decision {
        let at = Time::parse("2026-01-05T09:00:00Z")
            .expect("a time")
            .plus(Span::from_seconds(self.counter as i64));
        let signal = Signal {
            time: Some(at),
            identifiers: vec![self.customer.key.clone()],
            ..Signal::new("bank", format!("{}-{}", self.customer.key.value, self.counter), kind)
        };

        let moment = Moment::for_signal(&signal, at);
        let events = match &self.state {
            None => enter(self.journey, 1, &self.customer, &signal, None, 1, moment),
            Some(state) => {
                let input = ExecutionInput::Signal(&signal);
                decide_events(self.journey, state, &self.customer, input, moment)
                    .expect("it is decided")
            }
        };
        self.state = match self.state.take() {
            None => Execution::replay(&events),
            Some(mut state) => {
                for event in &events {
                    evolve(&mut state, event);
                }
                Some(state)
            }
        };

        self.counter += 1;
        let id = DecisionId { term: 1, node: 1, epoch: self.epoch, counter: self.counter };
        let hash = customer_hash("default", &self.customer.key);
        let cause = stored::cause::Cause::Signal(v1::Signal {
            id: signal.id,
            source: signal.source,
            r#type: signal.kind,
            ..v1::Signal::default()
        });

        Decision {
            id,
            previous: self.last.replace(id),
            workspace: "default".to_owned(),
            customer: self.customer.key.clone(),
            hash,
            at,
            occurred: at,
            id_hash: id_hash_of(hash, &cause),
            cause,
            change: Default::default(),
            replaced: Default::default(),
            parts: vec![DecisionPart {
                origin: None,
                journey: "loan".to_owned(),
                instance: None,
                run: 1,
                events,
                fate: None,
            }],
            catalog: 1,
            content: 0,
            time_ahead: false,
            notes: Vec::new(),
            returned: None,
            traced: true,
            counted: None,
            outcome: None,
        }
    }

    /// Decides the customer's eviction.
    fn decide_eviction(&mut self) -> Decision {
        let state = self.state.clone();
        let mut decision = self.decide(SIGNAL_SEQUENCE[2]);
        self.state = state;
        decision.cause = stored::cause::Cause::Leave(stored::LeaveCause::default());
        decision.id_hash = None;
        decision.parts.clear();
        decision
    }

    fn hash(&self) -> u64 {
        customer_hash("default", &self.customer.key)
    }
}

/// A log of decisions for several customers.
fn log(customers: usize) -> Vec<Decision> {
    let mut owners: Vec<Owner> = (0..customers).map(Owner::new).collect();
    SIGNAL_SEQUENCE
        .iter()
        .flat_map(|kind| owners.iter_mut().map(|o| o.decide(kind)).collect::<Vec<_>>())
        .collect()
}

fn apply_entry(state: &mut ShardState, index: u64, decision: &Decision, bytes: &Bytes) -> Verdict {
    apply(state, index, 0, decision, bytes).expect("the state can be read")
}

/// The owner's replica, and a follower that sees only encoded decisions and keeps every bucket
/// packed.
#[derive(Default)]
struct ReplicaPair {
    owner: ShardState,
    follower: ShardState,
    index: u64,
}

impl ReplicaPair {
    fn apply(&mut self, decision: &Decision) -> Verdict {
        self.index += 1;
        let bytes = decision.encode();
        let verdict = apply_entry(&mut self.owner, self.index, decision, &bytes);
        let read = Decision::decode(&bytes).expect("what was written can be read");
        let same = apply_entry(&mut self.follower, self.index, &read, &bytes);
        let always = Instant::now() + Duration::from_secs(3_600);
        self.follower.pack_idle_customers(always, usize::MAX);
        assert_eq!(verdict, same);
        assert_eq!(self.owner.hash(), self.follower.hash(), "after entry {}", self.index);
        verdict
    }
}
