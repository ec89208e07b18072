//! The declarations that a format needs before the first event.

use super::Format;
use super::plain::plain;
use crate::read::{Attribute, Case, Event, Kind, key};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::io;
use std::sync::Arc;

/// Finds the columns, types and objects of a log. It keeps the cases where the format lists them, and no events.
pub struct Outline {
    format: Format,
    /// The place of each column of a table.
    pub(super) columns: HashMap<String, usize>,
    /// The type of all objects.
    pub(super) object_type: String,
    /// The objects in their order.
    pub(super) cases: Vec<Arc<Case>>,
    names: HashSet<String>,
    /// The attributes of each type of events.
    pub(super) events: BTreeMap<String, Kinds>,
    pub(super) of_cases: Kinds,
}

/// Attributes with their kinds.
pub(super) type Kinds = BTreeMap<String, Kind>;

/// What every table begins with.
const COLUMNS: [&str; 3] = [key::CASE, key::ACTIVITY, key::TIME];

impl Outline {
    /// For a log in this format.
    pub fn new(format: Format) -> Outline {
        let columns = (0..).zip(COLUMNS);
        Outline {
            format,
            columns: columns.map(|(at, name)| (name.to_owned(), at)).collect(),
            object_type: "case".to_owned(),
            cases: Vec::new(),
            names: HashSet::new(),
            events: BTreeMap::new(),
            of_cases: Kinds::new(),
        }
    }

    /// Calls the objects of OCEL by this type, instead of `case`.
    #[must_use]
    pub fn object_type(mut self, name: impl Into<String>) -> Outline {
        self.object_type = name.into();
        self
    }

    /// What the log will be written as.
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

    /// Looks at an event. All that will be written have to be seen, unless the format is XES.
    pub fn see(&mut self, event: &Event) {
        match self.format {
            Format::Xes => {}
            Format::Csv => {
                let of_case = event.case.iter().flat_map(|case| &case.attributes);
                for attribute in of_case {
                    self.column(format!("{}{}", key::OF_CASE, attribute.key));
                }
                for attribute in &event.attributes {
                    if !self.columns.contains_key(&attribute.key) {
                        self.column(attribute.key.clone());
                    }
                }
            }
            Format::OcelJson | Format::OcelXml => self.see_object(event),
        }
    }

    fn column(&mut self, name: String) {
        let next = self.columns.len();
        self.columns.entry(name).or_insert(next);
    }

    fn see_object(&mut self, event: &Event) {
        if let Some(case) = &event.case
            && !self.names.contains(&case.name.text)
        {
            self.names.insert(case.name.text.clone());
            self.cases.push(case.clone());
            case.attributes
                .iter()
                .for_each(|a| add(&mut self.of_cases, a));
        }
        let name = activity(event);
        if !self.events.contains_key(name) {
            self.events.insert(name.to_owned(), Kinds::new());
        }
        if let Some(kinds) = self.events.get_mut(name) {
            own(event).for_each(|attribute| add(kinds, attribute));
        }
    }

    /// Whether the event was seen, in a log that lists objects and types.
    pub(super) fn check(&self, event: &Event) -> io::Result<()> {
        let case = event.case.as_ref().map(|case| &case.name.text);
        let known = case.is_none_or(|name| self.names.contains(name));
        let kinds = self.events.get(activity(event));
        let declared = kinds.is_some_and(|kinds| own(event).all(|a| kinds.contains_key(&a.key)));
        if known && declared {
            Ok(())
        } else {
            Err(unseen())
        }
    }
}

/// Why an event is not written.
pub(super) fn unseen() -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidInput,
        "an event has a field that was not there when the log was first scanned",
    )
}

fn add(kinds: &mut Kinds, attribute: &Attribute) {
    let kind = plain(&attribute.value).0;
    match kinds.get_mut(&attribute.key) {
        None => drop(kinds.insert(attribute.key.clone(), kind)),
        Some(other) if *other == kind => {}
        Some(other) => {
            let number = |kind: Kind| matches!(kind, Kind::Int | Kind::Float);
            *other = if number(*other) && number(kind) {
                Kind::Float
            } else {
                Kind::Text
            };
        }
    }
}

/// What happened, as a type of events; empty where the event does not say it.
pub(super) fn activity(event: &Event) -> &str {
    event.get(key::ACTIVITY).map_or("", |value| &value.text)
}

/// The attributes that have no place of their own in OCEL.
pub(super) fn own(event: &Event) -> impl Iterator<Item = &Attribute> {
    let named = [key::ACTIVITY, key::TIME, key::ID];
    let attributes = event.attributes.iter();
    attributes.filter(move |attribute| !named.contains(&attribute.key.as_str()))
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
