//! Conditions on the properties of events, as users write them.

use super::one_or_many;
use crate::filter::Range;
use crate::property::Property;
use crate::report::amounts::number;
use serde::{Deserialize, Deserializer, de::Error as _};
use serde_json::Value;
use std::collections::BTreeSet;

/// The most conditions in one `where`, and the most ranges in one condition.
const MAX_CONDITIONS: usize = 100;

/// Conditions on properties, all of which must hold. It is written as a map, or as a list of maps.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(try_from = "Value")]
pub struct Where(pub(crate) Vec<(Property, Wanted)>);

impl Where {
    /// Whether it has no conditions.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The properties that it tests.
    pub fn properties(&self) -> impl Iterator<Item = &Property> {
        self.0.iter().map(|(property, _)| property)
    }

    /// Whether it tests a field of the event's own data.
    pub(crate) fn tests_events(&self) -> bool {
        self.properties().any(is_of_event)
    }

    /// Whether it tests something that can change from one event to the next.
    pub(crate) fn tests_changes(&self) -> bool {
        self.properties()
            .any(|property| matches!(property, Property::Event(_) | Property::Variable(_)))
    }
}

pub(crate) fn is_of_event(property: &Property) -> bool {
    matches!(property, Property::Event(_))
}

impl TryFrom<Value> for Where {
    type Error = String;

    fn try_from(value: Value) -> Result<Where, String> {
        let maps = match value {
            Value::Null => Vec::new(),
            Value::Array(maps) => maps,
            map => vec![map],
        };
        let mut conditions = Vec::new();
        for map in maps {
            let Value::Object(map) = map else {
                return Err(
                    r#"where: expected properties with their values, such as {"event.currency": "EUR"}"#
                        .to_owned(),
                );
            };
            for (name, value) in map {
                let property = name.parse().map_err(|why| format!("where: {why}"))?;
                let mut wanted = Wanted::read(&value).ok_or_else(|| {
                    format!("where: {name}: expected a value, a list of values, or `min` and `max`")
                })?;
                // The empty text is the key of the row for a missing value.
                wanted.missing |= wanted.texts.contains("");
                // Flags that can be summed, such as an email's `opened`, are 1 or 0.
                let listed = value
                    .as_array()
                    .map_or(std::slice::from_ref(&value), Vec::as_slice);
                let flags = listed.iter().filter_map(Value::as_bool);
                wanted
                    .texts
                    .extend(flags.map(|flag| u8::from(flag).to_string()));
                conditions.push((property, wanted));
            }
        }
        if conditions.len() > MAX_CONDITIONS {
            return Err(format!(
                "where: there are more than {MAX_CONDITIONS} conditions"
            ));
        }
        Ok(Where(conditions))
    }
}

/// The values that a condition accepts.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Wanted {
    missing: bool,
    texts: BTreeSet<String>,
    /// In ascending order.
    numbers: Vec<f64>,
    ranges: Vec<Range>,
}

impl Wanted {
    pub fn read(value: &Value) -> Option<Wanted> {
        let mut wanted = Wanted::default();
        wanted.add(value)?;
        wanted.numbers.sort_unstable_by(f64::total_cmp);
        (wanted.ranges.len() <= MAX_CONDITIONS).then_some(wanted)
    }

    fn add(&mut self, value: &Value) -> Option<()> {
        match value {
            Value::Null => self.missing = true,
            Value::String(text) => self.texts.extend([text.clone()]),
            Value::Bool(value) => self.texts.extend([value.to_string()]),
            Value::Number(number) => self.numbers.push(number.as_f64()?),
            Value::Array(all) => all.iter().try_for_each(|one| self.add(one))?,
            Value::Object(_) => self.ranges.push(Range::deserialize(value).ok()?),
        }
        Some(())
    }

    /// The empty text is a missing value.
    pub fn accepts(&self, text: &str) -> bool {
        if text.is_empty() {
            return self.missing;
        }
        let is_listed = |number: f64| {
            let at = self.numbers.partition_point(|listed| *listed < number);
            self.numbers.get(at) == Some(&number)
        };
        let is_in_range = |number: f64| self.ranges.iter().any(|range| range.has(number));
        self.texts.contains(text)
            || !self.numbers.is_empty() && text.parse().is_ok_and(is_listed)
            || !self.ranges.is_empty() && number(text).is_some_and(is_in_range)
    }
}

/// Describes events, such as a step of a funnel. It is written as an activity, a list of them, or `{ is, where }`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct EventFilter {
    /// The activities that match, or `None` for all of them.
    pub is: Option<Vec<String>>,
    /// Conditions on the event. Variables have the values that they had at that moment.
    pub where_: Where,
}

impl EventFilter {
    /// The activities that it names.
    pub fn names(&self) -> &[String] {
        self.is.as_deref().unwrap_or_default()
    }
}

impl From<Vec<String>> for EventFilter {
    fn from(activities: Vec<String>) -> EventFilter {
        EventFilter {
            is: Some(activities),
            where_: Where::default(),
        }
    }
}

impl<'de> Deserialize<'de> for EventFilter {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<EventFilter, D::Error> {
        #[derive(Default, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        struct Fields {
            #[serde(deserialize_with = "one_or_many")]
            is: Vec<String>,
            #[serde(rename = "where")]
            where_: Where,
        }
        // An untagged enum would not say which key is wrong.
        let value = Value::deserialize(from)?;
        if !value.is_object() {
            let names = one_or_many(&value).ok().filter(|_| !value.is_null());
            return names.map(EventFilter::from).ok_or_else(|| {
                D::Error::custom("expected an activity, a list of activities, or `is` and `where`")
            });
        }
        let Fields { is, where_ } = Fields::deserialize(&value).map_err(D::Error::custom)?;
        Ok(EventFilter {
            is: (!value["is"].is_null()).then_some(is),
            where_,
        })
    }
}
