//! The event type shared by all readers and writers.

use std::sync::Arc;

/// Names of attributes that have a meaning of their own, as the extensions of XES name them.
pub mod key {
    /// What happened.
    pub const ACTIVITY: &str = "concept:name";
    /// The time of the event.
    pub const TIME: &str = "time:timestamp";
    /// The id of the event.
    pub const ID: &str = "identity:id";
    /// What is before the names of a case's attributes, beside those of its events.
    pub const OF_CASE: &str = "case:";
    /// The name of the case.
    pub const CASE: &str = "case:concept:name";
}

/// What the text of an attribute is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Kind {
    /// Text.
    #[default]
    Text,
    /// A time: RFC 3339, or a local one without an offset.
    Time,
    /// A whole number.
    Int,
    /// A number.
    Float,
    /// True or false.
    Bool,
}

/// The value of an attribute, as the file writes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Value {
    /// What its text is.
    pub kind: Kind,
    /// The text.
    pub text: String,
}

impl Value {
    /// The value as JSON, or `None` for empty text and NaN. Times and whole numbers larger than 64 bits become strings.
    ///
    /// # Errors
    /// When the text is not what it should be, with what is wrong.
    pub fn json(&self) -> Result<Option<String>, &'static str> {
        let text = self.text.trim();
        if text.is_empty() {
            return Ok(None);
        }
        let quoted = |text: &str| serde_json::Value::from(text).to_string();
        Ok(Some(match self.kind {
            Kind::Text => quoted(&self.text),
            Kind::Time => quoted(text),
            Kind::Int => match text.parse::<i64>() {
                Ok(number) => number.to_string(),
                Err(_) if is_whole(text) => quoted(text),
                Err(_) => return Err("is not a whole number"),
            },
            Kind::Float => match text.parse::<f64>() {
                Ok(number) if number.is_nan() => return Ok(None),
                // what the standard calls INF has no form in JSON
                Ok(number) if number.is_infinite() => quoted(text),
                Ok(number) => serde_json::Value::from(number).to_string(),
                Err(_) => return Err("is not a number"),
            },
            Kind::Bool => match text {
                "1" => "true".to_owned(),
                "0" => "false".to_owned(),
                _ if text.eq_ignore_ascii_case("true") => "true".to_owned(),
                _ if text.eq_ignore_ascii_case("false") => "false".to_owned(),
                _ => return Err("is neither true nor false"),
            },
        }))
    }
}

fn is_whole(text: &str) -> bool {
    let digits = text.strip_prefix(['-', '+']).unwrap_or(text);
    !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// An attribute of an event or of a case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attribute {
    /// Its name.
    pub key: String,
    /// Its value.
    pub value: Value,
}

impl Attribute {
    /// One with this value.
    pub fn new(key: impl Into<String>, kind: Kind, text: impl Into<String>) -> Attribute {
        Attribute {
            key: key.into(),
            value: Value {
                kind,
                text: text.into(),
            },
        }
    }
}

/// What its events have in common: a trace of XES, an object of OCEL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Case {
    /// Its name. Cases whose names have one text are one case.
    pub name: Value,
    /// Its attributes, without the name.
    pub attributes: Vec<Attribute>,
}

impl Case {
    /// One of this name, without attributes.
    pub fn new(name: impl Into<String>) -> Case {
        Case {
            name: Value {
                kind: Kind::Text,
                text: name.into(),
            },
            attributes: Vec::new(),
        }
    }
}

/// An event of a log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Event {
    /// The line of the file on which it begins, from 1; 0 where it comes from elsewhere.
    pub line: u64,
    /// `None` where the file names none.
    pub case: Option<Arc<Case>>,
    /// Its own attributes, what happened and when among them: see [`key`].
    pub attributes: Vec<Attribute>,
}

impl Event {
    /// What happened in this case, and when, in RFC 3339.
    pub fn new(case: Arc<Case>, activity: impl Into<String>, time: impl Into<String>) -> Event {
        Event {
            line: 0,
            case: Some(case),
            attributes: vec![
                Attribute::new(key::ACTIVITY, Kind::Text, activity),
                Attribute::new(key::TIME, Kind::Time, time),
            ],
        }
    }

    /// The event with one more attribute.
    #[must_use]
    pub fn with(mut self, attribute: Attribute) -> Event {
        self.attributes.push(attribute);
        self
    }

    /// The value of the attribute of this name; names of the case's have [`key::OF_CASE`] before them.
    pub fn get(&self, name: &str) -> Option<&Value> {
        let find =
            |attributes: &'_ [Attribute], name: &str| attributes.iter().position(|a| a.key == name);
        if let Some((name, case)) = name.strip_prefix(key::OF_CASE).zip(self.case.as_deref()) {
            if name == key::ACTIVITY {
                return Some(&case.name);
            }
            if let Some(at) = find(&case.attributes, name) {
                return Some(&case.attributes[at].value);
            }
        }
        find(&self.attributes, name).map(|at| &self.attributes[at].value)
    }
}
