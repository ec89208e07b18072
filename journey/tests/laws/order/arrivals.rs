//! One person's signals in a random order of arrival, spread over two records that get merged.

use super::{ties, totals};
use crate::random::Random;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_journey::testing::simulate::{Key, Simulation};
use sojourn_journey::testing::testfile::DEFAULT_START;
use std::collections::BTreeMap;
use std::fmt;

/// The names of the two records' identifiers.
pub const RECORDS: [&str; 2] = ["user", "device"];
pub const ENTRY: &str = "x.o.start";
/// The type of an arrival that is not a signal, but the result of the awaited action, if any.
pub const ANSWER: &str = "answer";
/// The source whose times in whole seconds have ranks.
const RANKING_SOURCE: &str = "hook-x";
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
    pub source: &'static str,
    pub amount: i64,
}

impl Arrival {
    pub fn new(kind: &str, occurred: Time, arrived: Time) -> Arrival {
        let records = vec![RECORDS[0]];
        Arrival { kind: kind.to_owned(), occurred, arrived, records, source: "x", amount: 0 }
    }

    pub fn id(&self) -> String {
        self.arrived.to_string()
    }

    pub fn to_signal(&self) -> Signal {
        let identifiers = self.records.iter().map(|name| Identifier::new(name, "ann"));
        let data = [("n", 1), ("amount", self.amount)];
        Signal {
            time: Some(self.occurred),
            identifiers: identifiers.map(|id| id.expect("an identifier")).collect(),
            data: BTreeMap::from(data.map(|(name, n)| (name.to_owned(), Value::Int(n)))),
            ..Signal::new(self.source, self.id(), self.kind.clone())
        }
    }

    /// Whether the two times, as their senders gave them, put this signal first.
    pub fn certainly_precedes(&self, other: &Arrival) -> bool {
        let second = |signal: &Arrival| signal.occurred.0 / 1_000_000;
        let is_exact = |signal: &Arrival| signal.occurred.0 % 1_000_000 >= 10;
        let is_ranked = |signal: &Arrival| signal.source == RANKING_SOURCE;
        let is_comparable =
            (is_exact(self) && is_exact(other)) || (is_ranked(self) && is_ranked(other));
        second(self) < second(other) || (is_comparable && self.occurred < other.occurred)
    }
}

impl fmt::Display for Arrival {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Arrival { kind, occurred, arrived, records, source, .. } = self;
        write!(f, "{arrived}: {kind} of {occurred} from {source} for {records:?}")
    }
}

/// A stage that waits for a request's result, and then moves to the next.
pub fn awaiting_stage(stage: usize) -> String {
    let next = stage + 1;
    format!(
        "- {{ stage: s{stage}, enter: [{{ webhook: {{ to: crm, await: r }} }}], \
         transitions: [{{ to: s{next}, when: action.r.status == 'done' }}] }}\n"
    )
}

/// Completes the action that the person's execution awaits, if there is one.
pub fn answer_awaited_action(simulation: &mut Simulation<'_>) {
    let customers = RECORDS.map(|name| Identifier::new(name, "ann").expect("an identifier"));
    let mut executions = customers.iter().flat_map(|key| simulation.executions_of(key));
    let waiting = executions.find(|state| !state.is_ended()).map(Key::from_execution);
    drop(executions);

    if let Some(key) = waiting {
        simulation.supply_result(&key, "r", AttemptResult::Done { detail: String::new() });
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
        arrivals.push(Arrival { records, ..Arrival::new(&kind, occurred, arrived) });
    }
    arrivals.sort_by_key(|arrival| arrival.arrived);

    let end = arrivals.last().expect("a signal").arrived.plus(Span::from_seconds(60));
    arrivals.push(Arrival { records: RECORDS.to_vec(), ..Arrival::new("x.user.login", end, end) });
    arrivals
}

/// Like [`shuffle`], but most signals share a second with the one before. Their senders give exact
/// times, whole seconds, or whole seconds with a rank. Results arrive in between, and at the end.
pub fn shuffle_within_seconds(random: &mut Random, kinds: Vec<String>) -> Vec<Arrival> {
    let mut arrivals = shuffle(random, kinds);
    let link = arrivals.pop().expect("a link");

    // Moving a signal back to an earlier one's second keeps it before its arrival.
    arrivals.sort_by_key(|arrival| arrival.occurred);
    let mut second = arrivals[0].occurred.plus(Span(-500_000));
    let mut position = 0;
    for arrival in &mut arrivals {
        if position == 8 || random.one_in(3) {
            second = arrival.occurred.plus(Span(-500_000));
            position = 0;
        }
        position += 1;

        let ranked = (RANKING_SOURCE, position / 2);
        let (source, fraction) = random.pick(&[("x", 0), ("x", position * 50_000), ranked, ranked]);
        arrival.source = source;
        arrival.occurred = second.plus(Span(fraction));
    }

    let answer_after = |arrival: &Arrival, step: i64| {
        let time = arrival.arrived.plus(Span(step * 100));
        Arrival::new(ANSWER, time, time)
    };
    let answered = arrivals.iter().filter(|_| random.one_in(2));
    let mut answers = Vec::from_iter(answered.map(|arrival| answer_after(arrival, 1)));
    answers.extend((1..=6).map(|step| answer_after(&link, step)));

    arrivals.push(link);
    arrivals.append(&mut answers);
    arrivals.sort_by_key(|arrival| arrival.arrived);
    arrivals
}

/// A journey, its signals, and what it must do.
pub struct Case {
    pub journey: String,
    pub arrivals: Vec<Arrival>,
    pub expected: Expected,
}

pub enum Expected {
    /// The stages that the only execution enters, with `act` for a transition that stays and `end`
    /// for the end.
    Path(Vec<String>),
    /// No signal on offer would move the only execution, whose journey has these stages.
    NobodyStranded(Vec<ties::Stage>),
    /// The sum of `spent` over all runs.
    Total(i64),
}

impl Case {
    /// Checks the executions' events, and returns whether any had to catch up.
    pub fn check(&self, seed: u64, events: &[Event]) -> bool {
        let signals = String::from_iter(self.arrivals.iter().map(|signal| format!("{signal}\n")));
        let case = format!("seed {seed}\n{}{signals}", self.journey);
        match &self.expected {
            Expected::Path(expected) => assert_eq!(path(events), *expected, "{case}"),
            Expected::NobodyStranded(stages) => {
                let result = ties::check_nobody_stranded(stages, &self.arrivals, events);
                assert_eq!(result, Ok(()), "{case}{:?}", path(events));
            }
            Expected::Total(total) => assert_eq!(totals::sum_over_runs(events), *total, "{case}"),
        }
        events.iter().any(|event| matches!(event.what, EventKind::CaughtUp(_)))
    }
}

fn path(events: &[Event]) -> Vec<&str> {
    let steps = events.iter().filter_map(|event| match &event.what {
        EventKind::Started { stage, .. } | EventKind::Moved { to: stage, .. } => {
            Some(stage.as_str())
        }
        EventKind::Acted { .. } => Some("act"),
        EventKind::Ended { .. } => Some("end"),
        _ => None,
    });
    steps.collect()
}
