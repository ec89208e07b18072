//! Recognises values that stand in for a missing identifier or address.

/// Values that applications send when they have no identifier.
const EMPTY_WORDS: [&str; 12] = [
    "undefined",
    "null",
    "none",
    "nil",
    "nan",
    "true",
    "false",
    "unknown",
    "anonymous",
    "guest",
    "[object Object]",
    "-1",
];

/// Values that people type, or programs print, in place of a missing one.
const FILLER_VALUES: [&str; 5] = ["n/a", "#n/a", "(null)", "<nil>", "<null>"];

fn bare_value(value: &str) -> &str {
    value.trim_matches(|c: char| matches!(c, '"' | '\'' | '`') || c.is_whitespace())
}

/// Whether a value of the identifier or attribute `name` identifies nobody.
pub fn is_placeholder(name: &str, value: &str) -> bool {
    let value = bare_value(value);
    is_null_placeholder(value)
        || FILLER_VALUES.iter().any(|word| word.eq_ignore_ascii_case(value))
        || (value.starts_with("{{") && value.ends_with("}}"))
        || (name == "email" && !value.contains('@') && !is_hash(value))
}

/// Whether a value is a placeholder such as `null` or `0`. With linking on, these are refused even
/// as a signal's only identifier.
pub(crate) fn is_null_placeholder(value: &str) -> bool {
    let value = bare_value(value);
    value.bytes().all(|b| matches!(b, b'0' | b'-'))
        || (EMPTY_WORDS.iter()).any(|word| word.eq_ignore_ascii_case(value))
}

/// Whether a value looks like a digest in hexadecimal or Base64, which some applications send in
/// place of an address.
fn is_hash(value: &str) -> bool {
    let digest = value.rsplit(':').next().unwrap_or(value);
    let is_digit = |b: u8| b.is_ascii_alphanumeric() || b"+/=-_".contains(&b);
    digest.len() >= 22 && digest.bytes().all(is_digit)
}
