//! The signal builder. It checks only a signal's shape; the server enforces the limits and reports
//! each invalid field.

use crate::error::{Code, Error};
use bytes::Bytes;
use jiff::Timestamp;
use sojourn_proto::v1;

/// A name and value that identify a customer, such as an email address.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Identifier {
    /// A slug of at most 64 bytes, such as `email` or `application_id`.
    pub name: String,
    /// 1 to 256 bytes.
    pub value: String,
}

impl Identifier {
    /// Creates the identifier `name=value`.
    pub fn new(name: impl Into<String>, value: impl Into<String>) -> Identifier {
        Identifier { name: name.into(), value: value.into() }
    }

    #[doc(hidden)]
    pub fn of_wire(wire: v1::Identifier) -> Identifier {
        Identifier { name: wire.name, value: wire.value }
    }

    #[doc(hidden)]
    pub fn wire(&self) -> v1::Identifier {
        v1::Identifier { name: self.name.clone(), value: self.value.clone() }
    }
}

impl std::fmt::Display for Identifier {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}={}", self.name, self.value)
    }
}

impl std::str::FromStr for Identifier {
    type Err = String;

    /// Parses `name=value`. The value may contain more `=` characters.
    fn from_str(text: &str) -> Result<Identifier, String> {
        match text.split_once('=') {
            Some((name, value)) if !name.is_empty() && !value.is_empty() => {
                Ok(Identifier::new(name, value))
            }
            _ => Err(format!("{text:?} is not NAME=VALUE, for example email=ada@example.com")),
        }
    }
}

/// A business event from an application.
///
/// A signal gets its ID when it is created. Sending it again changes nothing and returns the
/// original receipt.
///
/// ```
/// # use sojourn_types::Signal;
/// let signal = Signal::new("web.form.submitted")
///     .source("web")
///     .customer("email", "ada@example.com")
///     .data(&serde_json::json!({ "form": "loan" }))?;
/// assert!(!signal.signal_id().is_empty());
/// # Ok::<(), sojourn_types::Error>(())
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct Signal {
    #[doc(hidden)]
    pub wire: v1::Signal,
}

impl Signal {
    /// Creates a signal of this type (1 to 128 bytes of `[A-Za-z0-9_.-]`), with a new UUIDv7 as its
    /// ID and `sojourn-client` as its source.
    pub fn new(kind: impl Into<String>) -> Signal {
        Signal::with_id(kind, uuid::Uuid::now_v7().to_string())
    }

    /// Creates a signal with the given ID, which avoids the cost of generating one.
    pub fn with_id(kind: impl Into<String>, id: impl Into<String>) -> Signal {
        Signal {
            wire: v1::Signal {
                id: id.into(),
                source: "sojourn-client".to_owned(),
                r#type: kind.into(),
                ..Default::default()
            },
        }
    }

    /// Sets the ID (1 to 128 bytes), which must never be reused for another signal from the same
    /// source.
    pub fn id(mut self, id: impl Into<String>) -> Signal {
        self.wire.id = id.into();
        self
    }

    /// Sets the name of the sending application (1 to 128 bytes).
    pub fn source(mut self, source: impl Into<String>) -> Signal {
        self.wire.source = source.into();
        self
    }

    /// Adds a customer identifier. The first is the customer key, and a signal can have up to 16.
    pub fn customer(mut self, name: impl Into<String>, value: impl Into<String>) -> Signal {
        self.wire.identifiers.push(v1::Identifier { name: name.into(), value: value.into() });
        self
    }

    /// Sets the time of the event. The default is the time of arrival.
    pub fn time(mut self, time: Timestamp) -> Signal {
        self.wire.time = Some(time.as_microsecond());
        self.wire.exact_time = true;
        self
    }

    /// Sets the data, which must serialise to a JSON object of at most 256 KiB.
    ///
    /// # Errors
    /// [`Code::Invalid`] if the value does not serialise to a JSON object.
    pub fn data(mut self, data: &impl serde::Serialize) -> Result<Signal, Error> {
        self.wire.data = to_json_object(data, "signal.data")?;
        Ok(self)
    }

    /// Sets the data from raw JSON, which the server validates.
    pub fn data_bytes(mut self, json: impl Into<Bytes>) -> Signal {
        self.wire.data = json.into();
        self
    }

    /// Sets attributes to merge into the customer's record: a JSON object of at most 64 keys and 8
    /// KiB.
    ///
    /// # Errors
    /// The same as [`Signal::data`].
    pub fn attributes(mut self, attributes: &impl serde::Serialize) -> Result<Signal, Error> {
        self.wire.attributes = to_json_object(attributes, "signal.attributes")?;
        Ok(self)
    }

    /// Makes attributes such as `{"$add": ["vip"], "$remove": ["trial"]}` change a list's items,
    /// instead of being stored as maps.
    pub fn edit_lists(mut self) -> Signal {
        self.wire.edit_lists = true;
        self
    }

    /// States that the customer belongs to the account with this `account_id`. A member keeps the
    /// role that they have.
    pub fn member_of(self, account_id: impl Into<String>) -> Signal {
        self.member_with_role(account_id, "")
    }

    /// Like [`Signal::member_of`], and gives the customer this role in the account.
    pub fn member_with_role(
        mut self,
        account_id: impl Into<String>,
        role: impl Into<String>,
    ) -> Signal {
        let entry = v1::MemberOf { account_id: account_id.into(), role: role.into(), left: false };
        self.wire.member_of.push(entry);
        self
    }

    /// States that the customer has left an account, which also ends their role in it.
    pub fn left_account(mut self, account_id: impl Into<String>) -> Signal {
        let entry = v1::MemberOf { account_id: account_id.into(), role: String::new(), left: true };
        self.wire.member_of.push(entry);
        self
    }

    /// Tells the server to refuse the signal if its customer was erased at or after `time`. Pass
    /// the time at which you read the customer's identifier, so that the signal cannot recreate
    /// someone who has been erased since.
    pub fn unless_erased_since(mut self, time: Timestamp) -> Signal {
        self.wire.unless_erased_since = Some(time.as_microsecond());
        self
    }

    /// Sets the W3C `traceparent`.
    pub fn traceparent(mut self, traceparent: impl Into<String>) -> Signal {
        self.wire.traceparent = traceparent.into();
        self
    }

    /// Sets the schema version of the data.
    pub fn schema_version(mut self, version: impl Into<String>) -> Signal {
        self.wire.schema_version = version.into();
        self
    }
}

/// Accessors.
impl Signal {
    /// Returns the ID. The source and ID together identify the signal.
    pub fn signal_id(&self) -> &str {
        &self.wire.id
    }

    /// Returns the source.
    pub fn source_name(&self) -> &str {
        &self.wire.source
    }

    /// Returns the type.
    pub fn kind(&self) -> &str {
        &self.wire.r#type
    }

    /// Returns the time of the event, if it is set.
    pub fn happened(&self) -> Option<Timestamp> {
        self.wire.time.and_then(|us| Timestamp::from_microsecond(us).ok())
    }

    /// Returns the customer's identifiers, starting with the customer key.
    pub fn identifiers(&self) -> Vec<Identifier> {
        self.wire.identifiers.iter().cloned().map(Identifier::of_wire).collect()
    }

    /// Returns the encoded size in bytes.
    #[doc(hidden)]
    pub fn size(&self) -> usize {
        prost::Message::encoded_len(&self.wire)
    }

    /// Returns the data as JSON. An empty slice means `{}`.
    pub fn data_json(&self) -> &[u8] {
        &self.wire.data
    }

    /// Returns the attributes as JSON. An empty slice means `{}`.
    pub fn attributes_json(&self) -> &[u8] {
        &self.wire.attributes
    }
}

/// Serialises a value that must be a JSON object. `field` names it in errors.
///
/// # Errors
/// The value is anything else.
#[doc(hidden)]
pub fn to_json_object(value: &impl serde::Serialize, field: &str) -> Result<Bytes, Error> {
    let json = serde_json::to_value(value).map_err(|e| {
        Error::new(Code::Invalid, format!("{field} cannot be written as json: {e}"))
    })?;
    if !json.is_object() {
        return Err(Error::new(
            Code::Invalid,
            format!("{field} is {}, expected a json object", kind_of(&json)),
        ));
    }
    Ok(Bytes::from(json.to_string()))
}

/// Returns the name of a JSON value's type.
#[doc(hidden)]
pub fn kind_of(json: &serde_json::Value) -> &'static str {
    match json {
        serde_json::Value::Null => "null",
        serde_json::Value::Bool(_) => "a boolean",
        serde_json::Value::Number(_) => "a number",
        serde_json::Value::String(_) => "a text",
        serde_json::Value::Array(_) => "a list",
        serde_json::Value::Object(_) => "an object",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fresh_ids_differ_and_data_must_be_an_object() {
        assert_ne!(Signal::new("a").signal_id(), Signal::new("a").signal_id());
        let error = Signal::new("a").data(&[1, 2]).expect_err("a list is no object");
        assert_eq!(error.to_string(), "signal.data is a list, expected a json object");
    }

    #[test]
    fn an_identifier_is_read_up_to_the_first_equals_sign() {
        assert_eq!("token=a=b".parse::<Identifier>(), Ok(Identifier::new("token", "a=b")));
        for bad in ["email", "=x", "email=", ""] {
            assert!(bad.parse::<Identifier>().is_err(), "{bad:?}");
        }
    }
}
