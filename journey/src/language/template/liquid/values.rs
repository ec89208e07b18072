//! Liquid's rules for converting and comparing values.

use super::BYTES_PER_STEP;
use crate::data::value::Value;
use std::borrow::Cow;
use std::cmp::Ordering;

/// The assumed minimum allocation of a map: one B-tree node, however few entries it holds.
const MAP_BYTES: usize = 512;
/// Numbers print without an exponent, so an extreme one has this many digits.
const MAX_NUMBER_DIGITS: usize = 320;

/// Liquid's whitespace, which excludes no-break spaces.
pub(super) fn is_space(c: char) -> bool {
    c.is_ascii_whitespace() || c == '\x0B'
}

pub(super) fn is_truthy(value: &Value) -> bool {
    !matches!(value, Value::Null | Value::Bool(false))
}

/// Converts a value to a string, as Liquid's string filters do.
pub(super) fn to_liquid_text(value: &Value) -> Cow<'_, str> {
    Cow::Owned(match value {
        Value::String(text) => return Cow::Borrowed(text),
        // This also matches -0.0.
        Value::Double(0.0) => return Cow::Borrowed("0.0"),
        Value::Double(number) if number.fract() == 0.0 => format!("{number}.0"),
        Value::List(list) => {
            let shown = list.iter().map(|item| match item {
                Value::Null => "nil".into(),
                Value::String(_) => item.to_json().into(),
                _ => to_liquid_text(item),
            });
            format!("[{}]", shown.collect::<Vec<_>>().join(", "))
        }
        other => other.to_text(),
    })
}

/// A value as the input of a list filter: nested lists are flattened, and a single value is a list
/// of one.
pub(super) fn to_flat_items(value: &Value) -> Vec<&Value> {
    fn flatten<'v>(value: &'v Value, into: &mut Vec<&'v Value>) {
        match value {
            Value::List(list) => list.iter().for_each(|item| flatten(item, into)),
            other => into.push(other),
        }
    }
    let mut items = Vec::new();
    if *value != Value::Null {
        flatten(value, &mut items);
    }
    items
}

/// Converts a map entry to the `[key, value]` list that a loop receives.
pub(super) fn entry_to_pair((key, value): (&String, &Value)) -> Value {
    Value::List(vec![Value::String(key.clone()), value.clone()])
}

pub(super) fn size(value: &Value) -> Option<usize> {
    match value {
        Value::String(text) => Some(text.chars().count()),
        Value::List(list) => Some(list.len()),
        Value::Map(map) => Some(map.len()),
        _ => None,
    }
}

/// The cost of copying a value, in evaluation steps.
pub(super) fn copy_cost(value: &Value) -> usize {
    1 + match value {
        Value::String(text) => text.len() / BYTES_PER_STEP,
        Value::Bytes(bytes) => bytes.len() / BYTES_PER_STEP,
        Value::List(list) => list.iter().map(copy_cost).sum(),
        Value::Map(map) => {
            map.iter().map(|(key, value)| 1 + key.len() / BYTES_PER_STEP + copy_cost(value)).sum()
        }
        _ => 0,
    }
}

/// The bytes that a value takes in memory or in print, beyond those that its [`copy_cost`] counts.
pub(super) fn overhead_bytes(value: &Value) -> usize {
    match value {
        Value::Double(n) if *n != 0.0 && !(1e-20..1e20).contains(&n.abs()) => MAX_NUMBER_DIGITS,
        Value::List(list) => list.iter().map(overhead_bytes).sum(),
        Value::Map(map) => {
            let unused = MAP_BYTES.saturating_sub(2 * BYTES_PER_STEP * map.len());
            unused + map.values().map(overhead_bytes).sum::<usize>()
        }
        _ => 0,
    }
}

/// The approximate size of a value in bytes.
pub(in crate::language::template) fn footprint(value: &Value) -> usize {
    copy_cost(value) * BYTES_PER_STEP + overhead_bytes(value)
}

/// Reads a text that is exactly a number, such as `12` or `-1.5`.
pub(super) fn parse_number(text: &str) -> Option<Value> {
    let mut parts = text.strip_prefix('-').unwrap_or(text).splitn(2, '.');
    if !parts.all(|part| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit())) {
        return None;
    }
    if text.contains('.') {
        text.parse().ok().filter(|number: &f64| number.is_finite()).map(Value::Double)
    } else {
        text.parse().ok().map(Value::Int)
    }
}

/// An argument that must be a whole number.
pub(super) fn require_integer(value: &Value) -> Result<i64, String> {
    to_liquid_text(value)
        .trim()
        .parse()
        .map_err(|_| format!("needs a whole number, found {}", value.kind()))
}

/// The whole number that a value starts with, or 0.
pub(super) fn leading_integer(value: &Value) -> Result<i64, String> {
    match value {
        Value::Null => Ok(0),
        Value::Double(number) => Ok(*number as i64),
        Value::String(text) => {
            let text = text.trim_start_matches(is_space);
            let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
            if !unsigned.starts_with(|c: char| c.is_ascii_digit()) {
                return Ok(0);
            }
            // Single underscores may separate digits.
            let rest = unsigned.trim_start_matches(|c: char| c.is_ascii_digit() || c == '_');
            let digits = &text[..text.len() - rest.len()];
            digits[..digits.find("__").unwrap_or(digits.len())]
                .replace('_', "")
                .parse()
                .map_err(|_| "has a number that is too large".to_owned())
        }
        other => require_integer(other),
    }
}

/// The order of two values of the same kind.
pub(super) fn order(a: &Value, b: &Value) -> Option<Ordering> {
    // The `i128` breaks ties between large integers that round to the same double.
    let number = |value: &Value| match *value {
        Value::Int(whole) => Some((whole as f64, i128::from(whole))),
        Value::Double(number) => Some((number, number as i128)),
        _ => None,
    };
    match (a, b) {
        (Value::String(a), Value::String(b)) => Some(a.cmp(b)),
        (Value::Timestamp(a), Value::Timestamp(b)) => Some(a.cmp(b)),
        (Value::Duration(a), Value::Duration(b)) => Some(a.cmp(b)),
        _ => number(a)?.partial_cmp(&number(b)?),
    }
}
