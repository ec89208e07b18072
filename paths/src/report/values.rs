//! Reads and tests the properties of events. Conditions are resolved against a log's dictionary
//! once, so testing an event is a lookup.

use super::{Scope, chosen};
use crate::log::{Case, Log};
use crate::property::Property;
use crate::query::{Counts, EventFilter, Wanted, Where};
use std::ops::Range;

/// Reads the number of a property's value at an event. Number 0 means unknown.
#[derive(Clone, Copy)]
pub(crate) enum Reader {
    /// The log lacks the property.
    Unknown,
    /// The event's own value in this column.
    Own(usize),
    /// The value at the time of the event.
    Latest(usize),
    /// The path's newest value.
    Newest(usize),
}

impl Reader {
    pub fn new(log: &Log, property: &Property, counts: Counts) -> Reader {
        match (log.variable(&property.key()), property, counts) {
            (None, ..) => Reader::Unknown,
            (Some(column), Property::Event(_), _) => Reader::Own(column),
            (Some(column), Property::Variable(_), Counts::Events) => Reader::Latest(column),
            (Some(column), ..) => Reader::Newest(column),
        }
    }

    pub fn is_per_event(self) -> bool {
        matches!(self, Reader::Own(_) | Reader::Latest(_))
    }

    #[inline]
    pub fn read(self, case: &Case<'_>, event: usize) -> u32 {
        match self {
            Reader::Unknown => 0,
            Reader::Own(column) => case.value(event, column).own(),
            Reader::Latest(column) => case.value(event, column).latest(),
            Reader::Newest(column) => case.id.values.get(column).copied().unwrap_or_default(),
        }
    }
}

/// A condition on the properties of an event.
pub(crate) enum Test {
    /// For each value's number, whether it is accepted.
    Value(Reader, Vec<bool>),
    Time(Range<i64>),
    All(Vec<Test>),
    Any(Vec<Test>),
    Not(Box<Test>),
}

impl Test {
    /// One test for each condition.
    pub fn each(log: &Log, conditions: &Where, counts: Counts) -> Vec<Test> {
        conditions
            .0
            .iter()
            .map(|(property, wanted)| Test::value(log, property, wanted, counts))
            .collect()
    }

    /// The tests for a query's `where` and `when`.
    pub fn of_query(scope: Scope<'_>, counts: Counts) -> Vec<Test> {
        let Scope { log, query, .. } = scope;
        let when = query.when.is_bounded().then(|| Test::Time(query.when.resolve(&query.zone())));
        when.into_iter().chain(Test::each(log, &query.where_, counts)).collect()
    }

    pub fn value(log: &Log, property: &Property, wanted: &Wanted, counts: Counts) -> Test {
        let accepted = log.values().map(|text| wanted.accepts(text));
        Test::Value(Reader::new(log, property, counts), accepted.collect())
    }

    pub fn holds(&self, case: &Case<'_>, event: usize) -> bool {
        match self {
            Test::Value(reader, accepted) => accepted[reader.read(case, event) as usize],
            Test::Time(times) => times.contains(&case.times[event]),
            Test::All(tests) => tests.iter().all(|test| test.holds(case, event)),
            Test::Any(tests) => tests.iter().any(|test| test.holds(case, event)),
            Test::Not(test) => !test.holds(case, event),
        }
    }

    /// Whether any event of a case passes.
    pub fn holds_anywhere(&self, case: &Case<'_>) -> bool {
        (0..case.times.len()).any(|event| self.holds(case, event))
    }
}

/// Selects events by their activity and properties.
pub(crate) struct Events {
    /// Whether each activity is selected.
    pub activities: Vec<bool>,
    pub tests: Vec<Test>,
}

impl Events {
    pub fn new(log: &Log, filter: &EventFilter) -> Events {
        Events {
            activities: activities(log, filter),
            tests: Test::each(log, &filter.where_, Counts::Events),
        }
    }

    /// Adds the query's `where` and `when`. Variables have the values that they had at the event.
    pub fn selected(mut self, scope: Scope<'_>) -> Events {
        self.tests.extend(Test::of_query(scope, Counts::Events));
        self
    }

    #[inline]
    pub fn contains(&self, case: &Case<'_>, event: usize) -> bool {
        self.activities[case.activities[event] as usize]
            && self.tests.iter().all(|test| test.holds(case, event))
    }
}

/// For each activity, whether a filter accepts it.
pub(super) fn activities(log: &Log, filter: &EventFilter) -> Vec<bool> {
    match &filter.is {
        Some(names) => chosen(log, names),
        None => vec![true; log.names().len()],
    }
}

/// For each of these readers and each activity, whether any event of the activity has a value.
pub(super) fn carriers(log: &Log, readers: &[Reader]) -> Vec<Vec<bool>> {
    let mut carriers = vec![vec![false; log.names().len()]; readers.len()];
    if readers.is_empty() {
        return carriers;
    }
    log.each(|case| {
        for (carries, reader) in carriers.iter_mut().zip(readers) {
            for (event, activity) in case.activities.iter().enumerate() {
                carries[*activity as usize] |= reader.read(case, event) != 0;
            }
        }
    });
    carriers
}
