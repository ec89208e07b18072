//! Converts times and typed values to JSON, which text output uses too.

use jiff::Timestamp;
use serde_json::Value;
use sojourn_proto::v1;

/// Converts microseconds since the Unix epoch to an RFC 3339 string, or `None` to null.
pub(crate) fn time_to_json(us: Option<i64>) -> Value {
    us.and_then(|us| Timestamp::from_microsecond(us).ok())
        .map_or(Value::Null, |t| Value::from(t.to_string()))
}

/// The value of a fact or variable. Bytes are hexadecimal, times are RFC 3339, and durations are
/// seconds followed by `s`.
pub(crate) fn value_to_json(value: Option<&v1::Value>) -> Value {
    use v1::value::Kind as K;
    match value.and_then(|v| v.kind.as_ref()) {
        None | Some(K::Null(_)) => Value::Null,
        Some(K::Bool(b)) => Value::from(*b),
        Some(K::Int64(i)) => Value::from(*i),
        Some(K::Double(d)) => Value::from(*d),
        Some(K::String(s)) => Value::from(s.as_str()),
        Some(K::Bytes(b)) => Value::from(hex::encode(b)),
        Some(K::List(l)) => l.values.iter().map(|v| value_to_json(Some(v))).collect(),
        Some(K::Map(m)) => {
            m.fields.iter().map(|(k, v)| (k.clone(), value_to_json(Some(v)))).collect()
        }
        Some(K::Timestamp(us)) => time_to_json(Some(*us)),
        Some(K::Duration(us)) => Value::from(format!("{}s", *us as f64 / 1e6)),
    }
}
