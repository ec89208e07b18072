//! Converts one CloudEvent received over HTTP to the same signal that a file would give.

use super::mapping::{Format, Mapping};
use super::{Reader, RowError, json, names};
use serde_json::Value;
use sojourn_proto::v1;
use sojourn_types::Identifier;
use sojourn_types::internal::kind_of;

/// The extension attribute that identifies the customer, as in `email=ada@example.com`. Without it,
/// `subject` is used.
const CUSTOMER_EXTENSION: &str = "customer";

/// Converts the JSON text of a CloudEvent 1.0 to a signal. Whole numbers beyond 64 bits become
/// strings.
///
/// # Errors
/// Names the attribute that is missing or invalid.
pub fn cloud_event_from_json(event: &str) -> Result<v1::Signal, RowError> {
    let event = json::parse(event.as_bytes());
    cloud_event(event.map_err(|why| RowError::new("", format!("the event is {why}")))?)
}

/// Converts a parsed CloudEvent 1.0 to a signal. Parsing rounds whole numbers beyond 64 bits, so
/// prefer [`cloud_event_from_json`] when the text is available.
///
/// # Errors
/// Names the attribute that is missing or invalid.
pub fn cloud_event(mut event: Value) -> Result<v1::Signal, RowError> {
    if !event.is_object() {
        let message = format!("the event is {}, expected an object", kind_of(&event));
        return Err(RowError::new("", message));
    }

    let mut mapping = Mapping { keep_types: true, ..Mapping::default() };
    if let Some(customer) = event.get_mut(CUSTOMER_EXTENSION)
        && !customer.is_null()
    {
        let named = customer.as_str().and_then(|text| text.split_once('='));
        let Some((name, value)) = named else {
            return Err(RowError::new(
                CUSTOMER_EXTENSION,
                "expected NAME=VALUE, for example email=ada@example.com",
            ));
        };
        let name = name.trim().to_owned();
        let value = value.trim().to_owned();
        mapping.customer = vec![Identifier::new(name, CUSTOMER_EXTENSION)];
        *customer = value.into();
    }

    let bytes = event.to_string().into_bytes();
    let wrong = |message: String| RowError::new("", message);
    let mut reader = Reader::from_bytes(bytes, Format::Cloudevents, &mapping)
        .map_err(|error| wrong(error.to_string()))?;
    let mut signal =
        reader.next_row().map_err(wrong)?.ok_or_else(|| wrong("it is empty".to_owned()))?.signal?;

    signal.wire.r#type = names::http_event_signal_type("type", signal.wire.r#type)?;
    Ok(signal.wire)
}
