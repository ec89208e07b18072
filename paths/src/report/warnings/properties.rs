//! Warns about properties that a query uses but that the log, or the events that it counts, don't
//! have.

use super::Warning;
use crate::filter::Filter;
use crate::log::Log;
use crate::property::Property;
use crate::query::{Counts, EventFilter, GroupBy, Query, is_event_property};
use crate::report::merge::merge_fields;
use crate::report::values::{
    PropertyReader, accepted_activities, activities_with_values, mask_of_names,
};
use crate::report::{activity_mask_or_all, named_activity_mask};
use std::collections::{BTreeMap, BTreeSet};

/// Each property that the query reads from the data, and whether the selection of cases depends on
/// it. A definition may declare many more.
fn used_properties(query: &Query) -> BTreeMap<Property, bool> {
    let reported = query.reported_properties();
    let mut used: BTreeMap<Property, bool> = reported.map(|name| (name, false)).collect();
    let selecting = query
        .filter
        .iter()
        .flat_map(Filter::self_and_descendants)
        .flat_map(Filter::properties)
        .chain(query.where_.properties().cloned());
    used.extend(selecting.map(|name| (name, true)));
    used.retain(|property, _| !property.is_derived_from_history());
    used
}

/// Where a log has values, for each of the [`used_properties`].
#[derive(Clone, Default)]
pub(super) struct PropertyCoverage {
    /// Whether any case has a newest value.
    has_newest: Vec<bool>,
    /// The activities whose events have values.
    carriers: Vec<BTreeSet<Box<str>>>,
}
merge_fields!(PropertyCoverage { has_newest, carriers });

impl PropertyCoverage {
    pub fn new(log: &Log, query: &Query) -> PropertyCoverage {
        let used = used_properties(query);
        let reader = |property: &Property| PropertyReader::new(log, property, Counts::Events);
        let readers: Vec<PropertyReader> = used.keys().map(reader).collect();
        // A variable may get its value only after the last event of a path.
        let mut has_newest = vec![false; readers.len()];
        if !used.keys().all(is_event_property) {
            log.for_each_case(|case| {
                for (has_value, reader) in has_newest.iter_mut().zip(&readers) {
                    if let PropertyReader::Latest(column) | PropertyReader::Newest(column) = reader
                    {
                        *has_value |= PropertyReader::Newest(*column).read(case, 0) != 0;
                    }
                }
            });
        }

        PropertyCoverage { has_newest, carriers: activities_with_values(log, &readers) }
    }

    /// `log` provides only the activities and the declared properties.
    pub fn warnings(&self, log: &Log, query: &Query) -> Vec<Warning> {
        let used = used_properties(query);
        let expected = expected_properties(log, query);
        let found = used.iter().enumerate().filter_map(|(at, (property, in_filter))| {
            let name = property.key();
            let reader = PropertyReader::new(log, property, Counts::Events);
            let carries = mask_of_names(log, &self.carriers[at]);
            if self.has_newest[at] || carries.contains(&true) {
                let message = expected
                    .iter()
                    .filter(|one| one.property == property)
                    .find_map(|one| one.problem(log, &carries))
                    .filter(|_| reader.is_per_event())?;
                return Some(
                    Warning::new("missing_property", message).with_subject(&name, *in_filter),
                );
            }

            let message = match (property, reader) {
                (Property::Event(_), _) => {
                    format!("no event in this report has the property {name}; check its name")
                }
                (Property::Item(field), _) => format!(
                    "no event in this report has an item with the field {field:?}; check its name, and the list in `items`"
                ),
                (Property::Variable(_), PropertyReader::Unknown) => {
                    format!("there is no variable called {name:?}; define it in `variables`")
                }
                (Property::Variable(_), _) => {
                    format!("no path has a value for the variable {name:?}; check its expression")
                }
                _ => format!("no customer has the property {name}; check its name"),
            };
            Some(Warning::new("unknown_variable", message).with_subject(&name, *in_filter))
        });
        found.collect()
    }
}

/// A property that the query reads from the events of certain activities.
struct ExpectedProperty<'a> {
    property: &'a Property,
    activities: Vec<bool>,
    /// The wording for such an event in the warning, such as "start event".
    event: String,
    /// Whether each of the activities should have it, rather than any.
    of_each: bool,
}

impl ExpectedProperty<'_> {
    /// `carries` says whether each activity ever has the property.
    fn problem(&self, log: &Log, carries: &[bool]) -> Option<String> {
        let ExpectedProperty { property, event, .. } = self;
        let (having, lacking): (Vec<u32>, Vec<u32>) = (0..)
            .zip(&self.activities)
            .filter(|(at, is_read)| {
                **is_read && ![log.start_marker(), log.end_marker()].contains(at)
            })
            .map(|(at, _)| at)
            .partition(|at| carries[*at as usize]);
        let lacking = log.name(*lacking.first()?);
        let hint = if property.is_item_property() {
            "check the list in `items`"
        } else if is_event_property(property) {
            "to carry it over from an earlier event, use a variable"
        } else {
            "the variable is not set until later"
        };
        if having.is_empty() {
            Some(format!("no {event} has the property {property}; {hint}"))
        } else {
            self.of_each
                .then(|| format!("no event of {lacking:?} has the property {property}; {hint}"))
        }
    }
}

fn expected_properties<'a>(log: &Log, query: &'a Query) -> Vec<ExpectedProperty<'a>> {
    const COUNTED_EVENT_LABEL: &str = "counted event";
    let names_activities = query.pivot.iter().any(|pivot| !pivot.activities.is_empty());
    let mut all = Vec::new();
    let mut expect = |properties: Vec<&'a Property>, activities: Vec<bool>, event: &str| {
        all.extend(properties.into_iter().map(|property| ExpectedProperty {
            property,
            activities: activities.clone(),
            event: event.to_owned(),
            of_each: event == COUNTED_EVENT_LABEL && names_activities,
        }));
    };

    let shared = || query.where_.properties();
    let tested = |step: &'a EventFilter, is_first: bool| -> Vec<&'a Property> {
        let own = step.where_.properties();
        own.chain(shared().filter(|_| is_first)).collect()
    };

    if let Some(pivot) = &query.pivot {
        let properties = query.pivot_axes().filter_map(GroupBy::property).chain(shared());
        let (read, event) = match &pivot.after {
            Some(after) => (accepted_activities(log, &after.event), "credited event"),
            None => (activity_mask_or_all(log, &pivot.activities), COUNTED_EVENT_LABEL),
        };
        // A table of paths reads a variable's newest value, whichever events it counts.
        let properties =
            properties.filter(|property| is_event_property(property) || query.counts_events());
        expect(properties.collect(), read, event);
        let counted = activity_mask_or_all(log, &pivot.activities);
        expect(pivot.distinct.iter().collect(), counted, COUNTED_EVENT_LABEL);
    }

    if let Some(funnel) = &query.funnel {
        let mut any_step = vec![false; log.names().len()];
        for (step, number) in funnel.steps.iter().zip(1..) {
            let activities = accepted_activities(log, step);
            for (any, own) in any_step.iter_mut().zip(&activities) {
                *any |= own;
            }
            let event = format!("event of step {number}");
            let mut properties = tested(step, number == 1);
            properties.extend(funnel.same.iter().filter(|_| number > 1));
            expect(properties, activities, &event);
        }

        let split = funnel.by.iter().filter_map(GroupBy::property);
        expect(split.collect(), any_step, "step of the funnel");
    }

    if let Some(cohorts) = &query.cohorts {
        if let Some(start) = &cohorts.start {
            expect(tested(start, true), accepted_activities(log, start), "start event");
        }
        if let Some(sum) = &cohorts.sum {
            expect(tested(sum, true), accepted_activities(log, sum), "summed event");
        }
        if let Some(again) = &cohorts.return_ {
            expect(tested(again, false), accepted_activities(log, again), "return event");
        }
    }

    if let Some(attribution) = &query.attribution {
        let goals = named_activity_mask(log, &query.goals);
        let touches = activity_mask_or_all(log, &attribution.channels);
        let channel = attribution.channel.iter().collect();
        expect(channel, touches, "event before a conversion");
        expect(shared().collect(), goals, "conversion");
    }
    all
}
