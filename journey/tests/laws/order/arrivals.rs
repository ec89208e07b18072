//! One person's signals in a random order of arrival, spread over two records that get merged.

use crate::random::Random;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_journey::testing::testfile::DEFAULT_START;
use std::collections::BTreeMap;

/// The names of the two records' identifiers.
pub const RECORDS: [&str; 2] = ["user", "device"];
pub const ENTRY: &str = "x.o.start";
/// The start of every journey. The period is longer than any case.
pub const HEADER: &str =
    "journey: j\nreorder_within: 1d\nreentry: { mode: never }\nentry: [{ on: x.o.start }]\n";
pub const EMAIL: &str = "{ email: { to: ann@example.org, internal: false, subject: s, text: x } }";

#[derive(Debug)]
pub struct Arrival {
    pub kind: String,
    pub occurred: Time,
    pub arrived: Time,
    /// The names of the signal's identifiers. A signal with both merges the records.
    pub records: Vec<&'static str>,
}

impl Arrival {
    pub fn to_signal(&self) -> Signal {
        let identifiers = self.records.iter().map(|name| Identifier::new(name, "ann"));
        Signal {
            time: Some(self.occurred),
            identifiers: identifiers.map(|id| id.expect("an identifier")).collect(),
            data: BTreeMap::from([("n".to_owned(), Value::Int(1))]),
            ..Signal::new("x", self.occurred.to_string(), self.kind.clone())
        }
    }
}

/// Lets signals of these types occur in order, four minutes apart, and delays most of them by up to
/// an hour. No two times are equal, and the last arrival always links the records.
pub fn shuffle(random: &mut Random, kinds: Vec<String>) -> Vec<Arrival> {
    let start = Time::parse(DEFAULT_START).expect("a time").plus(Span(500_000));
    let usual_record = random.pick(&RECORDS);

    let mut arrivals = Vec::new();
    for (number, kind) in (1..).zip(kinds) {
        let occurred = start.plus(Span::from_seconds(number * 240));
        let delay = Span(random.below(60) as i64 * 60_000_000 + number * 1_000);
        let arrived = if random.one_in(4) { occurred } else { occurred.plus(delay) };
        let records = match random.below(12) {
            0 => RECORDS.to_vec(),
            1..=6 => vec![random.pick(&RECORDS)],
            _ => vec![usual_record],
        };
        arrivals.push(Arrival { kind, occurred, arrived, records });
    }
    arrivals.sort_by_key(|arrival| arrival.arrived);

    let end = arrivals.last().expect("a signal").arrived.plus(Span::from_seconds(60));
    let kind = "x.user.login".to_owned();
    arrivals.push(Arrival { kind, occurred: end, arrived: end, records: RECORDS.to_vec() });
    arrivals
}

/// A journey, its signals, and what its only execution must do.
pub struct Case {
    pub journey: String,
    pub arrivals: Vec<Arrival>,
    /// The stages entered, with `act` for a transition that stays and `end` for the end.
    pub expected: Vec<String>,
}

impl Case {
    /// Checks the execution's events, and returns whether it had to catch up.
    pub fn check(&self, seed: u64, events: &[Event]) -> bool {
        let found = events.iter().filter_map(|event| match &event.what {
            EventKind::Started { stage, .. } | EventKind::Moved { to: stage, .. } => {
                Some(stage.as_str())
            }
            EventKind::Acted { .. } => Some("act"),
            EventKind::Ended { .. } => Some("end"),
            _ => None,
        });
        let signals = self.arrivals.iter().map(|Arrival { kind, occurred, arrived, records }| {
            format!("{arrived}: {kind} of {occurred} for {records:?}\n")
        });
        let journey = &self.journey;
        assert_eq!(
            Vec::from_iter(found),
            self.expected,
            "seed {seed}\n{journey}{}",
            String::from_iter(signals)
        );
        events.iter().any(|event| matches!(event.what, EventKind::CaughtUp(_)))
    }
}
