//! Adds a field to a signal's data, and leaves the rest as it was written.

use crate::values::json_string;
use serde_json::{Map, Value};
use sojourn_types::Signal;

/// Sets a field to a text. Data that is not a JSON object stays as it is, for the server to refuse.
pub(crate) fn with_text_field(signal: Signal, name: &str, text: &str) -> Signal {
    let key = json_string(name);
    let json = match str::from_utf8(signal.data_json()).map(str::trim) {
        Ok("" | "null") => "{}",
        Ok(json) => json,
        Err(_) => return signal,
    };

    if json.contains(&key)
        && let Ok(mut data) = serde_json::from_str::<Map<String, Value>>(json)
        && data.insert(name.to_owned(), text.into()).is_some()
    {
        return signal.data_bytes(Value::Object(data).to_string());
    }

    let Some(fields) = json.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) else {
        return signal;
    };
    let comma = if fields.trim().is_empty() { "" } else { "," };
    let data = format!("{{{fields}{comma}{key}:{}}}", json_string(text));
    signal.data_bytes(data)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_is_added_or_replaced() {
        for (data, expected) in [
            ("", r#"{"log":"a"}"#),
            ("null", r#"{"log":"a"}"#),
            (r#"{"total":2.50}"#, r#"{"total":2.50,"log":"a"}"#),
            (r#"{"log":"b"}"#, r#"{"log":"a"}"#),
            (r#"{"in":{"log":"b"}}"#, r#"{"in":{"log":"b"},"log":"a"}"#),
            ("[1]", "[1]"),
        ] {
            let signal = with_text_field(Signal::with_id("paid", "1").data_bytes(data), "log", "a");
            assert_eq!(signal.data_json(), expected.as_bytes(), "{data}");
        }
    }
}
