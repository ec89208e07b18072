//! Conditions on the properties of events, as users write them.

use super::one_or_many;
use crate::property::Property;
use serde::{Deserialize, Deserializer, de::Error as _};
use serde_json::Value;
use sojourn_journey::data::reading;
use std::collections::BTreeSet;

/// The most conditions in one `where`, and the most ranges in one condition.
const MAX_CONDITIONS: usize = 100;

/// Conditions on properties, all of which must hold. It is written as a map, or as a list of maps.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(try_from = "Value")]
pub struct Where(pub(crate) Vec<(Property, ValueMatcher)>);

impl Where {
    /// Whether it has no conditions.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The properties that it tests.
    pub fn properties(&self) -> impl Iterator<Item = &Property> {
        self.0.iter().map(|(property, _)| property)
    }

    /// Reads one entry of `exclude`.
    ///
    /// # Errors
    /// It is not a valid `where`, or tests `first_time`, `earlier.ACTIVITY` or an item.
    pub fn parse_exclusion(value: Value) -> Result<Where, String> {
        let conditions = Where::try_from(value)?;
        if conditions.properties().any(|property| *property == Property::FirstTime) {
            let why = "first times are found among the events that `exclude` leaves; test first_time in `where`";
            return Err(why.to_owned());
        }
        let is_unsupported =
            |one: &&Property| one.is_item_property() || one.is_derived_from_history();
        if let Some(property) = conditions.properties().find(is_unsupported) {
            return Err(format!("{property} cannot be tested in `exclude`; test it in `where`"));
        }
        Ok(conditions)
    }

    /// Whether it tests a property of the event itself.
    pub(crate) fn tests_events(&self) -> bool {
        self.properties().any(is_event_property)
    }

    /// Whether it tests something that can change from one event to the next.
    pub(crate) fn tests_varying_property(&self) -> bool {
        self.properties().any(|property| {
            property.is_event_property() || matches!(property, Property::Variable(_))
        })
    }
}

pub(crate) fn is_event_property(property: &Property) -> bool {
    property.is_event_property()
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
                let property: Property = name.parse().map_err(|why| format!("where: {why}"))?;
                let wanted = ValueMatcher::parse(&value).ok_or_else(|| {
format!("where: {name}: expected a value, a list of values, or `min` and `max`, `not` or `contains`")
})?;
                if property.is_derived_from_history()
                    && !wanted.accepts("true")
                    && !wanted.accepts("false")
                {
                    return Err(format!("where: {name}: expected true or false"));
                }
                conditions.push((property, wanted));
            }
        }
        if conditions.len() > MAX_CONDITIONS {
            return Err(format!("where: there are more than {MAX_CONDITIONS} conditions"));
        }
        Ok(Where(conditions))
    }
}

/// Reads one `where`, or a list of alternatives. Empty ones, which would match everything, are
/// skipped.
pub(super) fn deserialize_alternatives<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<Vec<Where>, D::Error> {
    let all = match Value::deserialize(from)? {
        Value::Array(all) => all,
        one => vec![one],
    };
    all.into_iter()
        .map(|one| Where::parse_exclusion(one).map_err(D::Error::custom))
        .filter(|one| !one.as_ref().is_ok_and(Where::is_empty))
        .collect()
}

/// A number as its nearest `f64` and, for an integer, the rounding error. The error distinguishes
/// long IDs that round to the same float.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
struct Number(f64, i128);

impl Number {
    fn parse(text: &str) -> Option<Number> {
        let nearest = reading::parse_finite_number(text)?;
        let whole = text.trim().parse::<i128>();
        Some(Number(nearest, whole.map_or(0, |whole| whole - nearest as i128)))
    }
}

/// The values that a condition accepts.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ValueMatcher {
    /// The empty text stands for a missing value.
    texts: BTreeSet<String>,
    flags: Vec<bool>,
    /// In ascending order.
    numbers: Vec<Number>,
    /// Alternative groups of operators. A value is accepted if it passes every operator in any one
    /// group.
    operators: Vec<Vec<Operator>>,
}

#[derive(Clone, Debug, PartialEq)]
enum Operator {
    /// Without a bound, any number passes.
    Min(Option<Number>),
    Max(Option<Number>),
    /// In lower case.
    Contains(String),
    Not(ValueMatcher),
}

impl Operator {
    fn parse(key: &str, value: &Value) -> Option<Operator> {
        let text = match value {
            Value::String(text) => text.clone(),
            Value::Number(number) => number.to_string(),
            _ => String::new(),
        };
        match (key, Number::parse(&text)) {
            ("min" | "max", None) if !value.is_null() => None,
            ("min", bound) => Some(Operator::Min(bound)),
            ("max", bound) => Some(Operator::Max(bound)),
            ("contains", _) if !text.is_empty() => Some(Operator::Contains(text.to_lowercase())),
            ("not", _) => ValueMatcher::parse(value).map(Operator::Not),
            _ => None,
        }
    }

    fn accepts(&self, text: &str) -> bool {
        match self {
            Operator::Min(min) => {
                Number::parse(text).is_some_and(|n| min.is_none_or(|min| n >= min))
            }
            Operator::Max(max) => {
                Number::parse(text).is_some_and(|n| max.is_none_or(|max| n <= max))
            }
            Operator::Contains(part) => text.to_lowercase().contains(part),
            Operator::Not(wanted) => !wanted.accepts(text),
        }
    }
}

impl ValueMatcher {
    pub fn parse(value: &Value) -> Option<ValueMatcher> {
        let mut wanted = ValueMatcher::default();
        wanted.add(value)?;
        wanted.numbers.sort_unstable_by(|a, b| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1)));
        (wanted.operator_map_count() <= MAX_CONDITIONS).then_some(wanted)
    }

    /// The number of maps of operators, including nested ones.
    fn operator_map_count(&self) -> usize {
        let nested = self.operators.iter().flatten().map(|operator| match operator {
            Operator::Not(wanted) => wanted.operator_map_count(),
            _ => 0,
        });
        self.operators.len() + nested.sum::<usize>()
    }

    fn add(&mut self, value: &Value) -> Option<()> {
        match value {
            Value::Null => self.texts.extend([String::new()]),
            Value::String(text) => self.texts.extend([text.clone()]),
            Value::Bool(flag) if self.flags.contains(flag) => {}
            Value::Bool(flag) => {
                self.flags.push(*flag);
                // Flags that can be summed, such as an email's `opened`, are 1 or 0.
                self.texts.insert(u8::from(*flag).to_string());
            }
            Value::Number(number) => self.numbers.push(Number::parse(&number.to_string())?),
            Value::Array(all) => all.iter().try_for_each(|one| self.add(one))?,
            Value::Object(keys) if keys.is_empty() => {
                self.operators.push(vec![Operator::Min(None)])
            }
            Value::Object(keys) => {
                let each = keys.iter().map(|(key, value)| Operator::parse(key, value));
                self.operators.push(each.collect::<Option<_>>()?);
            }
        }
        Some(())
    }

    /// Whether it lists a missing value, rather than accepting one through `not`.
    pub fn lists_missing_value(&self) -> bool {
        self.texts.contains("")
    }

    /// The empty text is a missing value.
    pub fn accepts(&self, text: &str) -> bool {
        let is_listed = |number: Number| {
            let at = self.numbers.partition_point(|listed| *listed < number);
            self.numbers.get(at) == Some(&number)
        };
        self.texts.contains(text)
            || reading::parse_boolean(text).is_some_and(|flag| self.flags.contains(&flag))
            || !self.numbers.is_empty() && Number::parse(text).is_some_and(is_listed)
            || self.operators.iter().any(|all| all.iter().all(|one| one.accepts(text)))
    }
}

/// Describes events, such as a step of a funnel. It is written as an activity, a list of them, or
/// `{ is, where }`.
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
        EventFilter { is: Some(activities), where_: Where::default() }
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
            return one_or_many(&value)
                .ok()
                .filter(|_| !value.is_null())
                .map(EventFilter::from)
                .ok_or_else(|| {
                    D::Error::custom(
                        "expected an activity, a list of activities, or `is` and `where`",
                    )
                });
        }
        let Fields { is, where_ } = Fields::deserialize(&value).map_err(D::Error::custom)?;
        Ok(EventFilter { is: (!value["is"].is_null()).then_some(is), where_ })
    }
}
