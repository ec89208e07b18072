//! The declarations that a format needs before the first event.

use super::Format;
use super::plain::canonical_value;
use crate::read::{Attribute, Case, Event, Kind, key};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::io;
use std::sync::Arc;

/// Collects a log's columns, types and objects in a first pass. It stores cases only for OCEL, and
/// never stores events.
pub struct LogSchema {
    format: Format,
    /// The index of each CSV column.
    pub(super) columns: HashMap<String, usize>,
    /// The type of all objects.
    pub(super) object_type: String,
    /// The objects in their order.
    pub(super) cases: Vec<Arc<Case>>,
    names: HashSet<String>,
    /// The attributes of each type of events.
    pub(super) attributes_by_event_type: BTreeMap<String, AttributeKinds>,
    pub(super) case_attributes: AttributeKinds,
}

/// Attributes with their kinds.
pub(super) type AttributeKinds = BTreeMap<String, Kind>;

/// The first columns of every CSV file.
const LEADING_COLUMNS: [&str; 3] = [key::CASE, key::ACTIVITY, key::TIME];

impl LogSchema {
    pub fn new(format: Format) -> LogSchema {
        let columns = (0..).zip(LEADING_COLUMNS);
        LogSchema {
            format,
            columns: columns.map(|(at, name)| (name.to_owned(), at)).collect(),
            object_type: "case".to_owned(),
            cases: Vec::new(),
            names: HashSet::new(),
            attributes_by_event_type: BTreeMap::new(),
            case_attributes: AttributeKinds::new(),
        }
    }

    /// Sets the OCEL object type. The default is `case`.
    #[must_use]
    pub fn object_type(mut self, name: impl Into<String>) -> LogSchema {
        self.object_type = name.into();
        self
    }

    pub fn format(&self) -> Format {
        self.format
    }

    /// The names of a table's columns, in their order.
    pub fn column_names(&self) -> Vec<&str> {
        let mut names = vec![""; self.columns.len()];
        for (name, at) in &self.columns {
            names[*at] = name;
        }
        names
    }

    /// Records what an event needs declared. Call it for every event before writing, unless the
    /// format is XES.
    pub fn declare_event(&mut self, event: &Event) {
        match self.format {
            Format::Xes => {}
            Format::Csv => {
                let of_case = event.case.iter().flat_map(|case| &case.attributes);
                for attribute in of_case {
                    self.declare_column(format!("{}{}", key::CASE_PREFIX, attribute.key));
                }
                for attribute in &event.attributes {
                    if !self.columns.contains_key(&attribute.key) {
                        self.declare_column(attribute.key.clone());
                    }
                }
            }
            Format::OcelJson | Format::OcelXml => self.declare_object(event),
        }
    }

    fn declare_column(&mut self, name: String) {
        let next = self.columns.len();
        self.columns.entry(name).or_insert(next);
    }

    fn declare_object(&mut self, event: &Event) {
        if let Some(case) = &event.case
            && !self.names.contains(&case.name.text)
        {
            self.names.insert(case.name.text.clone());
            self.cases.push(case.clone());
            case.attributes.iter().for_each(|a| declare_attribute(&mut self.case_attributes, a));
        }
        let name = activity(event);
        if !self.attributes_by_event_type.contains_key(name) {
            self.attributes_by_event_type.insert(name.to_owned(), AttributeKinds::new());
        }
        if let Some(kinds) = self.attributes_by_event_type.get_mut(name) {
            custom_attributes(event).for_each(|attribute| declare_attribute(kinds, attribute));
        }
    }

    /// For OCEL, checks that the event's case, type and attributes were declared in the first pass.
    pub(super) fn check_declared(&self, event: &Event) -> io::Result<()> {
        let known = event
            .case
            .as_ref()
            .map(|case| &case.name.text)
            .is_none_or(|name| self.names.contains(name));
        let kinds = self.attributes_by_event_type.get(activity(event));
        let declared =
            kinds.is_some_and(|kinds| custom_attributes(event).all(|a| kinds.contains_key(&a.key)));
        if known && declared { Ok(()) } else { Err(undeclared_error()) }
    }
}

/// The error for an event that needs a declaration which the first pass did not collect.
pub(super) fn undeclared_error() -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidInput,
        "an event has a field that was not there when the log was first scanned",
    )
}

fn declare_attribute(kinds: &mut AttributeKinds, attribute: &Attribute) {
    let kind = canonical_value(&attribute.value).0;
    match kinds.get_mut(&attribute.key) {
        None => drop(kinds.insert(attribute.key.clone(), kind)),
        Some(other) if *other == kind => {}
        Some(other) => {
            let number = |kind: Kind| matches!(kind, Kind::Int | Kind::Float);
            *other = if number(*other) && number(kind) { Kind::Float } else { Kind::Text };
        }
    }
}

/// The event's activity, which is its OCEL event type; empty if it has none.
pub(super) fn activity(event: &Event) -> &str {
    event.get(key::ACTIVITY).map_or("", |value| &value.text)
}

/// An event's attributes other than its activity, time and ID, which have dedicated fields in OCEL.
pub(super) fn custom_attributes(event: &Event) -> impl Iterator<Item = &Attribute> {
    let named = [key::ACTIVITY, key::TIME, key::ID];
    event.attributes.iter().filter(move |attribute| !named.contains(&attribute.key.as_str()))
}

/// The name that OCEL has for a kind.
pub(super) fn kind_name(kind: Kind) -> &'static str {
    match kind {
        Kind::Text => "string",
        Kind::Time => "time",
        Kind::Int => "integer",
        Kind::Float => "float",
        Kind::Bool => "boolean",
    }
}
