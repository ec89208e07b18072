//! Performs steps in a simulation, and keeps the plain lists of signals that the oracle reads.

use super::oracle::{Condition, Fact, HOUR};
use super::steps::{AUDIENCES, CUSTOMERS, SignalStep, Step};
use serde_json::json;
use sojourn_journey::customers::audience::{Audience, AudienceKey, Membership};
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::data::value::Value;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::linking::Settings;
use sojourn_journey::testing::simulate::Simulation;
use sojourn_journey::testing::testfile::DEFAULT_START;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

/// The names of the audiences, and of their journeys.
pub const AUDIENCE_NAMES: [&str; AUDIENCES] = ["first", "second", "third"];
/// The audiences' `settle`, in seconds.
pub const SETTLE_SECONDS: [i64; AUDIENCES] = [0, 60, HOUR];
/// The `per_day` of every journey.
pub const PER_DAY: usize = 2;
/// Each customer has one identifier, with one of these names.
const IDENTIFIERS: [&str; CUSTOMERS] = ["user", "account", "device"];

static JOURNEYS: LazyLock<Vec<Arc<CompiledJourney>>> = LazyLock::new(|| {
    let rules = AUDIENCE_NAMES.map(|name| (name, format!("joins: {name}")));
    let renewal = ("renewal", "date: customer.renews, every: month".to_owned());
    let journey = |(name, rule): (&str, String)| {
        let exit = if AUDIENCE_NAMES.contains(&name) {
            format!("exit: [{{ leaves: {name} }}]")
        } else {
            String::new()
        };
        let text = format!(
            "journey: {name}\nreentry: {{ mode: after_exit }}\nentry: [{{ {rule}, per_day: {PER_DAY} }}]\n{exit}\n\
             stages: [{{ stage: inside, transitions: [{{ to: done, after: 2h }}] }}, {{ stage: done, end: done }}]"
        );
        let checked = Journey::compile(&text, &CompileContext::default());
        Arc::new(checked.unwrap_or_else(|e| panic!("{e:?}\n{text}")).compiled)
    };
    rules.into_iter().chain([renewal]).map(journey).collect()
});

fn identifier(customer: usize) -> Identifier {
    Identifier::new(IDENTIFIERS[customer], "1").expect("an identifier")
}

fn object(json: serde_json::Value) -> BTreeMap<String, Value> {
    let Ok(Value::Map(mut map)) = Value::from_json(json.to_string().as_bytes()) else {
        panic!("{json} is not an object");
    };
    map.retain(|_, value| *value != Value::Null);
    map
}

/// The oracle's view of a customer. Merged customers have the same facts.
#[derive(Clone, Default)]
pub struct Person {
    pub facts: Vec<Fact>,
    /// The other customers who have been merged with this one.
    pub others: BTreeSet<usize>,
}

pub struct Run {
    pub simulation: Simulation<'static>,
    pub people: [Person; CUSTOMERS],
    conditions: [Option<Condition>; AUDIENCES],
    sent: BTreeMap<usize, Signal>,
}

impl Run {
    pub fn new() -> Run {
        let mut simulation = Simulation::new(JOURNEYS.iter().cloned(), "laws");
        simulation.link_identifiers(Settings {
            names: IDENTIFIERS.map(str::to_owned).into(),
            ..Settings::default()
        });
        simulation.keep_timelines();
        simulation.record_all_customers();
        simulation.advance(Time::parse(DEFAULT_START).expect("a time"));
        Run {
            simulation,
            people: Default::default(),
            conditions: Default::default(),
            sent: BTreeMap::new(),
        }
    }

    pub fn now(&self) -> Time {
        self.simulation.clock().expect("the clock has started")
    }

    /// The index of the customer with this key.
    pub fn number_of(key: &Identifier) -> usize {
        IDENTIFIERS.iter().position(|name| *name == key.name).expect("one of the customers")
    }

    /// The oracle's expected membership at `at`, given the signals so far.
    pub fn expected(&self, customer: usize, audience: usize, at: Time) -> Option<bool> {
        let facts = &self.people[customer].facts;
        self.conditions[audience].as_ref().map_or(Some(false), |c| c.expected_membership(facts, at))
    }

    /// The membership as it is stored in the customer's record.
    pub fn entry(&self, customer: usize, audience: usize) -> Option<Membership> {
        let key = self.simulation.key_for(&[identifier(customer)]).ok()??;
        let memberships = &self.simulation.customer(&key)?.audiences;
        memberships.get(AudienceKey::from_name(AUDIENCE_NAMES[audience])).copied()
    }

    pub fn is_member(&self, customer: usize, audience: usize) -> bool {
        self.entry(customer, audience).is_some_and(|e| e.member)
    }

    /// Performs a step. Saving an audience does not recompute existing customers' memberships.
    pub fn perform(&mut self, step: &Step) {
        match step {
            Step::Send(sent) => self.send(sent),
            Step::Wait(seconds) => {
                let until = self.now().plus(Span::from_seconds(*seconds));
                self.simulation.advance(until);
            }
            Step::Put(number, condition) => {
                let name = AUDIENCE_NAMES[*number];
                let settle = SETTLE_SECONDS[*number];
                let text = format!("audience: {name}\nwhen: \"{condition}\"\nsettle: {settle}s");
                let audience = Audience::parse(&text).unwrap_or_else(|e| panic!("{e:?}\n{text}"));
                self.simulation.save_audience(Arc::new(audience)).expect("there is room");
                self.conditions[*number] = Some(condition.clone());
            }
            &Step::Merge(from, into) => {
                // The merge is refused if either customer has had no signal, and so has no record.
                let merged = self.simulation.merge(&identifier(from), &identifier(into));
                if merged.is_ok() {
                    self.merge(from, into);
                }
            }
            Step::Sweep => self.simulation.sweep(),
        }
    }

    fn send(&mut self, sent: &SignalStep) {
        if let Some(repeated) = self.sent.get(&sent.number) {
            self.simulation.signal(repeated);
            return;
        }

        let now = self.now();
        let in_seconds = |seconds| now.plus(Span::from_seconds(seconds));
        // Give each signal with attributes a distinct time. With equal times, the attribute's value
        // would depend on the order of arrival.
        let has_attributes = sent.plan.is_some() || sent.trial_ends.is_some();
        let nudge = if has_attributes { sent.number as i64 } else { 0 };
        let fact = Fact {
            kind: sent.kind,
            occurred: in_seconds(-sent.age).plus(Span(-nudge)),
            total: sent.total,
            plan: sent.plan,
            trial_ends: sent.trial_ends.map(in_seconds),
        };
        let customers = [sent.customer].into_iter().chain(sent.links);
        let signal = Signal {
            time: Some(fact.occurred),
            identifiers: customers.map(identifier).collect(),
            data: object(json!({ "total": sent.total })),
            attributes: object(json!({
                "plan": sent.plan,
                "trial_ends": fact.trial_ends.map(|time| time.to_string()),
                "renews": sent.renews.map(|day| format!("2025-06-{day:02}")),
            })),
            history: sent.history,
            ..Signal::new("laws", sent.number.to_string(), sent.kind)
        };

        self.simulation.signal(&signal);
        self.sent.insert(sent.number, signal);

        if let Some(other) = sent.links {
            self.merge(sent.customer, other);
        }
        let others = self.people[sent.customer].others.clone();
        for customer in others.into_iter().chain([sent.customer]) {
            self.people[customer].facts.push(fact.clone());
        }
    }

    fn merge(&mut self, one: usize, other: usize) {
        let a = &self.people[one];
        let b = &self.people[other];
        if a.others.contains(&other) {
            return;
        }
        let mut all = &a.others | &b.others;
        all.extend([one, other]);
        let merged = Person { facts: [&a.facts[..], &b.facts[..]].concat(), others: all.clone() };
        for customer in all {
            self.people[customer] = merged.clone();
            self.people[customer].others.remove(&customer);
        }
    }
}
