//! The names of properties, such as `event.amount`, which reports group, filter and sum by.

use std::fmt;
use std::str::FromStr;

/// The longest name, in bytes.
const MAX_NAME_BYTES: usize = 256;

/// The name of [`Property::FirstTime`] in queries.
const FIRST_TIME_NAME: &str = "first_time";
/// Its name in logs, where `first_time` may be a user's variable.
pub(crate) const FIRST_TIME_KEY: &str = "__FIRST_TIME__";

/// Something that is known about an event or its customer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Deserialize)]
#[serde(try_from = "String")]
pub enum Property {
    /// A field of the event's own data. Dots lead into nested objects.
    Event(String),
    /// An attribute of the customer, as it is now.
    Customer(String),
    /// The customer's group in a split.
    Group {
        /// The journey that has the split.
        journey: String,
        /// The split's name.
        split: String,
    },
    /// A variable, whose value lasts until a signal changes it.
    Variable(String),
    /// Whether the event is its customer's earliest of that activity: `true` or `false`.
    FirstTime,
    /// A field of each item in the event's list, such as the products of an order.
    Item(String),
    /// Whether the customer had an event of this activity at an earlier time: `true` or `false`.
    Earlier(String),
}

impl Property {
    /// Whether each event has a value of its own, which later events do not inherit.
    pub fn is_event_property(&self) -> bool {
        matches!(self, Property::Event(_) | Property::Item(_)) || self.is_derived_from_history()
    }

    /// Whether reports work it out from all of a customer's events. Its value is `true` or `false`.
    pub fn is_derived_from_history(&self) -> bool {
        matches!(self, Property::FirstTime | Property::Earlier(_))
    }

    /// Whether it has a value for each of an event's items.
    pub fn is_item_property(&self) -> bool {
        matches!(self, Property::Item(_))
    }

    /// The name under which [`crate::Log::property_column`] finds it.
    pub fn key(&self) -> String {
        match self {
            Property::Variable(name) => name.clone(),
            Property::FirstTime => FIRST_TIME_KEY.to_owned(),
            other => other.to_string(),
        }
    }
}

impl fmt::Display for Property {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Property::Event(field) => write!(f, "event.{field}"),
            Property::Customer(attribute) => write!(f, "customer.{attribute}"),
            Property::Group { journey, split } => write!(f, "group.{journey}.{split}"),
            Property::Variable(name) => write!(f, "vars.{name}"),
            Property::FirstTime => f.write_str(FIRST_TIME_NAME),
            Property::Item(field) => write!(f, "item.{field}"),
            Property::Earlier(activity) => write!(f, "earlier.{activity}"),
        }
    }
}

impl FromStr for Property {
    type Err = String;

    fn from_str(text: &str) -> Result<Property, String> {
        let property = match text.split_once('.') {
            Some(("vars", name)) => Some(Property::Variable(name.to_owned())),
            _ if text.len() > MAX_NAME_BYTES => {
                return Err(format!("a property's name can have at most {MAX_NAME_BYTES} bytes"));
            }
            None if text == FIRST_TIME_NAME => Some(Property::FirstTime),
            Some((_, "")) | None => None,
            Some(("event", field)) => Some(Property::Event(field.to_owned())),
            Some(("customer", attribute)) => Some(Property::Customer(attribute.to_owned())),
            Some(("item", field)) => Some(Property::Item(field.to_owned())),
            Some(("earlier", activity)) => Some(Property::Earlier(activity.to_owned())),
            Some(("group", rest)) => rest
                .split_once('.')
                .filter(|(journey, split)| !journey.is_empty() && !split.is_empty())
                .map(|(journey, split)| Property::Group {
                    journey: journey.to_owned(),
                    split: split.to_owned(),
                }),
            Some(_) => None,
        };
        property.ok_or_else(|| match text.strip_prefix("signal.data.") {
            Some(field) => format!("{text:?}: reports call this field event.{field}"),
            None => format!("{text:?}: expected event.FIELD, customer.ATTRIBUTE, group.JOURNEY.SPLIT, vars.NAME, item.FIELD, earlier.ACTIVITY or first_time"),
        })
    }
}

impl TryFrom<String> for Property {
    type Error = String;

    fn try_from(text: String) -> Result<Property, String> {
        text.parse()
    }
}
