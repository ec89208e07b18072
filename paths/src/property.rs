//! The names of properties, such as `event.amount`, which reports group, filter and sum by.

use std::fmt;
use std::str::FromStr;

/// The longest name, in bytes.
const MAX_NAME_BYTES: usize = 256;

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
}

impl Property {
    /// The name under which [`crate::Log::property_column`] finds it.
    pub fn key(&self) -> String {
        match self {
            Property::Variable(name) => name.clone(),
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
            Some((_, "")) | None => None,
            Some(("event", field)) => Some(Property::Event(field.to_owned())),
            Some(("customer", attribute)) => Some(Property::Customer(attribute.to_owned())),
            Some(("group", rest)) => rest
                .split_once('.')
                .filter(|(journey, split)| !journey.is_empty() && !split.is_empty())
                .map(|(journey, split)| Property::Group {
                    journey: journey.to_owned(),
                    split: split.to_owned(),
                }),
            Some(_) => None,
        };
        property.ok_or_else(|| {
            format!("{text:?}: expected event.FIELD, customer.ATTRIBUTE, group.JOURNEY.SPLIT or vars.NAME")
        })
    }
}

impl TryFrom<String> for Property {
    type Error = String;

    fn try_from(text: String) -> Result<Property, String> {
        text.parse()
    }
}
