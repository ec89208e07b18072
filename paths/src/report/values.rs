//! Reads and tests the properties of events. Conditions are resolved against a log's dictionary
//! once, so testing an event is a lookup.

use super::items::ItemSelector;
use super::{QueryScope, named_activity_mask};
use crate::log::{Case, Log};
use crate::property::Property;
use crate::query::{Counts, EventFilter, ValueMatcher, Where};
use std::collections::BTreeSet;
use std::ops::Range;

/// Reads the number of a property's value at an event. Number 0 means unknown.
#[derive(Clone, Copy)]
pub(crate) enum PropertyReader {
    /// The log lacks the property.
    Unknown,
    /// The event's own value in this column. For a property of items, that is their whole list.
    Own(usize),
    /// The value at the time of the event.
    Latest(usize),
    /// The path's newest value.
    Newest(usize),
}

impl PropertyReader {
    pub fn new(log: &Log, property: &Property, counts: Counts) -> PropertyReader {
        match (log.property_column(&property.key()), property, counts) {
            (None, ..) => PropertyReader::Unknown,
            (Some(column), ..) if property.is_event_property() => PropertyReader::Own(column),
            (Some(column), Property::Variable(_), Counts::Events) => PropertyReader::Latest(column),
            (Some(column), ..) => PropertyReader::Newest(column),
        }
    }

    pub fn is_per_event(self) -> bool {
        matches!(self, PropertyReader::Own(_) | PropertyReader::Latest(_))
    }

    #[inline]
    pub fn read(self, case: &Case<'_>, event: usize) -> u32 {
        match self {
            PropertyReader::Unknown => 0,
            PropertyReader::Own(column) => case.value(event, column).uninherited_value(),
            PropertyReader::Latest(column) => case.value(event, column).latest(),
            PropertyReader::Newest(column) => {
                case.id.values.get(column).copied().unwrap_or_default()
            }
        }
    }
}

/// A condition on the properties of an event.
pub(crate) enum EventPredicate {
    /// For each value's number, whether it is accepted.
    Value(PropertyReader, Vec<bool>),
    /// One of the event's items is selected.
    AnyItem(ItemSelector),
    Time(Range<i64>),
    All(Vec<EventPredicate>),
    Any(Vec<EventPredicate>),
    Not(Box<EventPredicate>),
}

impl EventPredicate {
    /// One test for each condition, except that those on items share one.
    pub fn for_conditions(log: &Log, conditions: &Where, counts: Counts) -> Vec<EventPredicate> {
        let own = conditions.0.iter().filter(|(property, _)| !property.is_item_property());
        let tests_items = conditions.properties().any(Property::is_item_property);
        own.map(|(property, wanted)| EventPredicate::for_property(log, property, wanted, counts))
            .chain(tests_items.then(|| EventPredicate::AnyItem(ItemSelector::new(log, conditions))))
            .collect()
    }

    /// The tests for a query's `where` and `when`.
    pub fn for_query(scope: QueryScope<'_>, counts: Counts) -> Vec<EventPredicate> {
        let QueryScope { log, query, .. } = scope;
        let when = query
            .when
            .is_bounded()
            .then(|| EventPredicate::Time(query.when.to_micros_range(&query.zone())));
        when.into_iter().chain(EventPredicate::for_conditions(log, &query.where_, counts)).collect()
    }

    pub fn for_property(
        log: &Log,
        property: &Property,
        wanted: &ValueMatcher,
        counts: Counts,
    ) -> EventPredicate {
        let accepted = log.values().map(|text| wanted.accepts(text));
        EventPredicate::Value(PropertyReader::new(log, property, counts), accepted.collect())
    }

    pub fn holds(&self, case: &Case<'_>, event: usize) -> bool {
        match self {
            EventPredicate::Value(reader, accepted) => accepted[reader.read(case, event) as usize],
            EventPredicate::AnyItem(items) => items.positions(case, event).next().is_some(),
            EventPredicate::Time(times) => times.contains(&case.times[event]),
            EventPredicate::All(tests) => tests.iter().all(|test| test.holds(case, event)),
            EventPredicate::Any(tests) => tests.iter().any(|test| test.holds(case, event)),
            EventPredicate::Not(test) => !test.holds(case, event),
        }
    }

    /// Whether any event of a case passes.
    pub fn holds_anywhere(&self, case: &Case<'_>) -> bool {
        (0..case.times.len()).any(|event| self.holds(case, event))
    }
}

/// Selects events by their activity and properties.
pub(crate) struct EventSelector {
    /// Whether each activity is selected.
    pub activities: Vec<bool>,
    pub tests: Vec<EventPredicate>,
}

impl EventSelector {
    pub fn new(log: &Log, filter: &EventFilter) -> EventSelector {
        EventSelector {
            activities: accepted_activities(log, filter),
            tests: EventPredicate::for_conditions(log, &filter.where_, Counts::Events),
        }
    }

    /// Adds the query's `where` and `when`. Variables have the values that they had at the event.
    pub fn with_query_conditions(mut self, scope: QueryScope<'_>) -> EventSelector {
        self.tests.extend(EventPredicate::for_query(scope, Counts::Events));
        self
    }

    #[inline]
    pub fn contains(&self, case: &Case<'_>, event: usize) -> bool {
        self.activities[case.activities[event] as usize]
            && self.tests.iter().all(|test| test.holds(case, event))
    }
}

/// For each activity, whether a filter accepts it.
pub(super) fn accepted_activities(log: &Log, filter: &EventFilter) -> Vec<bool> {
    match &filter.is {
        Some(names) => named_activity_mask(log, names),
        None => vec![true; log.names().len()],
    }
}

/// For each activity, whether its own name is one of these.
pub(super) fn mask_of_names(log: &Log, names: &BTreeSet<Box<str>>) -> Vec<bool> {
    log.names().iter().map(|name| names.contains(name)).collect()
}

/// For each of these readers, the activities of which any event has a value.
pub(super) fn activities_with_values(
    log: &Log,
    readers: &[PropertyReader],
) -> Vec<BTreeSet<Box<str>>> {
    if readers.is_empty() {
        return Vec::new();
    }
    let mut carriers = vec![vec![false; log.names().len()]; readers.len()];
    log.for_each_case(|case| {
        for (carries, reader) in carriers.iter_mut().zip(readers) {
            for (event, activity) in case.activities.iter().enumerate() {
                carries[*activity as usize] |= reader.read(case, event) != 0;
            }
        }
    });

    let to_names = |mask: Vec<bool>| -> BTreeSet<Box<str>> {
        let carrying = log.names().iter().zip(mask).filter(|(_, carries)| *carries);
        carrying.map(|(name, _)| name.clone()).collect()
    };
    carriers.into_iter().map(to_names).collect()
}
