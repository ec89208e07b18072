//! Converts values to the form that all formats share.

use crate::read::{Kind, Value};
use jiff::Timestamp;
use jiff::civil::DateTime;
use std::borrow::Cow;

/// A value's data type and canonical text. A value that is invalid for its type falls back to
/// [`Kind::Text`].
pub(super) fn canonical_value(value: &Value) -> (Kind, Cow<'_, str>) {
    let trimmed = value.text.trim();
    let written = match value.kind {
        Kind::Text => None,
        Kind::Time => normalize_time(trimmed),
        Kind::Int => trimmed.parse::<i64>().ok().map(|number| number.to_string()),
        Kind::Float => match trimmed.parse::<f64>() {
            Ok(number) if number.is_nan() => Some("NaN".to_owned()),
            Ok(f64::INFINITY) => Some("INF".to_owned()),
            Ok(f64::NEG_INFINITY) => Some("-INF".to_owned()),
            _ => value.json().ok().flatten(),
        },
        Kind::Bool => value.json().ok().flatten(),
    };
    match written {
        Some(text) => (value.kind, Cow::Owned(text)),
        None => (Kind::Text, Cow::Borrowed(&value.text)),
    }
}

/// Normalises a time to UTC. A time without an offset stays local.
fn normalize_time(text: &str) -> Option<String> {
    let instant = text.parse::<Timestamp>().map(|time| time.to_string());
    let local = || text.parse::<DateTime>().map(|time| time.to_string());
    instant.or_else(|_| local()).ok()
}

/// Replaces the characters that XML forbids with U+FFFD.
pub(super) fn sanitize_for_xml(text: &str) -> Cow<'_, str> {
    let is_forbidden = |c: char| {
        c < ' ' && !matches!(c, '\t' | '\n' | '\r') || matches!(c, '\u{fffe}' | '\u{ffff}')
    };
    if text.contains(is_forbidden) {
        Cow::Owned(text.replace(is_forbidden, "\u{fffd}"))
    } else {
        Cow::Borrowed(text)
    }
}
