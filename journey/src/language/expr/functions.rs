//! The built-in functions: CEL's standard functions and its string extensions.

use super::eval::Evaluator;
use super::{DecodeError, Decoder, EvalFailure};
use crate::data::reading::{self, DateError, ParsingRules};
use crate::data::time::{Span, Time};
use crate::data::value::Value;
use crate::language::wait;
use std::borrow::Cow;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Function {
    Size,
    Contains,
    StartsWith,
    EndsWith,
    ToInt,
    ToDouble,
    ToText,
    ToBool,
    ToTime,
    ToDuration,
    Dyn,
    Lower,
    Upper,
    Trim,
    Replace,
    Split,
    Join,
    Substring,
    IndexOf,
    /// Takes a tag and a list. Lowering supplies `customer.tags` if the list is omitted.
    HasTag,
    /// A part of a time (in a time zone) or of a duration.
    Part(TimePart),
    Decode(&'static Decoder),
}

impl Function {
    /// Whether the first argument can only be text.
    pub(super) fn needs_text(self) -> bool {
        matches!(
            self,
            Self::StartsWith
                | Self::EndsWith
                | Self::Lower
                | Self::Upper
                | Self::Trim
                | Self::Replace
                | Self::Split
                | Self::Substring
                | Self::IndexOf
        )
    }
}

/// A component of a timestamp or duration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TimePart {
    Year,
    Month,
    Date,
    DayOfMonth,
    DayOfWeek,
    DayOfYear,
    Hours,
    Minutes,
    Seconds,
    Milliseconds,
}

/// Each function's name, variant, and minimum and maximum number of arguments. A method's receiver
/// is its first argument.
const FUNCTIONS: &[(&str, Function, usize, usize)] = &[
    ("size", Function::Size, 1, 1),
    ("contains", Function::Contains, 2, 2),
    ("startsWith", Function::StartsWith, 2, 2),
    ("endsWith", Function::EndsWith, 2, 2),
    ("int", Function::ToInt, 1, 1),
    ("double", Function::ToDouble, 1, 1),
    ("string", Function::ToText, 1, 1),
    ("bool", Function::ToBool, 1, 1),
    ("timestamp", Function::ToTime, 1, 2),
    ("duration", Function::ToDuration, 1, 1),
    ("dyn", Function::Dyn, 1, 1),
    ("lowerAscii", Function::Lower, 1, 1),
    ("upperAscii", Function::Upper, 1, 1),
    ("trim", Function::Trim, 1, 1),
    ("replace", Function::Replace, 3, 3),
    ("split", Function::Split, 2, 2),
    ("join", Function::Join, 1, 2),
    ("substring", Function::Substring, 2, 3),
    ("indexOf", Function::IndexOf, 2, 2),
    ("has_tag", Function::HasTag, 1, 2),
    ("getFullYear", Function::Part(TimePart::Year), 1, 2),
    ("getMonth", Function::Part(TimePart::Month), 1, 2),
    ("getDate", Function::Part(TimePart::Date), 1, 2),
    ("getDayOfMonth", Function::Part(TimePart::DayOfMonth), 1, 2),
    ("getDayOfWeek", Function::Part(TimePart::DayOfWeek), 1, 2),
    ("getDayOfYear", Function::Part(TimePart::DayOfYear), 1, 2),
    ("getHours", Function::Part(TimePart::Hours), 1, 2),
    ("getMinutes", Function::Part(TimePart::Minutes), 1, 2),
    ("getSeconds", Function::Part(TimePart::Seconds), 1, 2),
    ("getMilliseconds", Function::Part(TimePart::Milliseconds), 1, 2),
];

pub(super) fn find(name: &str) -> Option<(Function, usize, usize)> {
    FUNCTIONS.iter().find(|f| f.0 == name).map(|f| (f.1, f.2, f.3))
}

/// Suggests a function for a misspelt name.
pub(super) fn suggest_function(name: &str) -> Option<&'static str> {
    let names = FUNCTIONS.iter().map(|f| f.0).chain([
        "matches",
        "happened",
        "earlier",
        "ignored",
        "first_order",
        "subscriber",
        "has",
        "all",
        "any",
        "exists",
        "exists_one",
        "map",
        "filter",
    ]);
    crate::problem::closest_name(name, names)
}

pub(super) fn call(
    eval: &mut Evaluator<'_>,
    function: Function,
    args: &[Cow<'_, Value>],
) -> Result<Value, EvalFailure> {
    let args: Vec<&Value> = args.iter().map(AsRef::as_ref).collect();
    for arg in &args {
        if let Value::String(s) = arg {
            eval.charge_bytes(s.len())?;
        }
    }

    let refuse = || {
        let found: Vec<&str> = args.iter().map(|a| a.kind()).collect();
        let name = FUNCTIONS.iter().find(|f| f.1 == function).map_or("?", |f| f.0);
        EvalFailure::Error(format!("`{name}` cannot be applied to {}", found.join(" and ")))
    };
    let made = match (function, args.as_slice()) {
        (Function::Size, [Value::String(s)]) => int_value(s.chars().count()),
        (Function::Size, [Value::Bytes(b)]) => int_value(b.len()),
        (Function::Size, [Value::List(l)]) => int_value(l.len()),
        (Function::Size, [Value::Map(m)]) => int_value(m.len()),
        (Function::Contains, [Value::String(a), Value::String(b)]) => {
            Value::Bool(a.contains(b.as_str()))
        }
        (Function::StartsWith, [Value::String(a), Value::String(b)]) => {
            Value::Bool(a.starts_with(b.as_str()))
        }
        (Function::EndsWith, [Value::String(a), Value::String(b)]) => {
            Value::Bool(a.ends_with(b.as_str()))
        }
        (Function::ToInt, [value]) => {
            to_int(value).ok_or_else(|| conversion_error(value, "a whole number"))?
        }
        (Function::ToDouble, [value]) => {
            to_double(value).ok_or_else(|| conversion_error(value, "a number"))?
        }
        (Function::ToBool, [value]) => match value {
            Value::Bool(b) => Value::Bool(*b),
            Value::String(s) if s == "true" => Value::Bool(true),
            Value::String(s) if s == "false" => Value::Bool(false),
            other => return Err(conversion_error(other, "true or false")),
        },
        (Function::ToText, [Value::Bytes(bytes)]) => match std::str::from_utf8(bytes) {
            Ok(text) => Value::String(text.to_owned()),
            Err(_) => {
                return Err(EvalFailure::Error(
                    "`string` needs bytes that are valid UTF-8".to_owned(),
                ));
            }
        },
        (Function::ToText, [value]) => Value::String(value.to_text()),
        // An error would make members leave their audience, and an upgrade must start no journey.
        (Function::ToTime, [value @ Value::Int(_), ..])
            if eval.is_lenient && reading::parse_compact_local_time(value).is_some() =>
        {
            to_timestamp(ParsingRules::Earlier, value, &eval.zone)?
        }
        (Function::ToTime, [value]) => to_timestamp(eval.rules, value, &eval.zone)?,
        (Function::ToTime, [value, Value::String(zone)])
            if eval.rules == ParsingRules::Current || matches!(value, Value::String(_)) =>
        {
            to_timestamp(
                eval.rules,
                value,
                &reading::parse_zone_or_offset(zone).map_err(EvalFailure::Error)?,
            )?
        }
        (Function::ToDuration, [value]) => match value {
            Value::Duration(d) => Value::Duration(*d),
            Value::String(s) => {
                Value::Duration(wait::parse_cel_duration(s).map_err(EvalFailure::Error)?)
            }
            other => return Err(conversion_error(other, "a duration like 90s or 3d")),
        },
        (Function::Lower, [Value::String(s)]) => Value::String(s.to_ascii_lowercase()),
        (Function::Upper, [Value::String(s)]) => Value::String(s.to_ascii_uppercase()),
        (Function::Trim, [Value::String(s)]) => Value::String(s.trim().to_owned()),
        (Function::Replace, [Value::String(s), Value::String(from), Value::String(to)]) => {
            replace(eval, s, from, to)?
        }
        (Function::Split, [Value::String(s), Value::String(by)]) => split(eval, s, by)?,
        (Function::Join, [Value::List(list)]) => join(eval, list, "")?,
        (Function::Join, [Value::List(list), Value::String(by)]) => join(eval, list, by)?,
        (Function::Substring, [Value::String(s), Value::Int(from)]) => substring(s, *from, None)?,
        (Function::Substring, [Value::String(s), Value::Int(from), Value::Int(to)]) => {
            substring(s, *from, Some(*to))?
        }
        (Function::IndexOf, [Value::String(s), Value::String(part)]) => match s.find(part.as_str())
        {
            Some(at) => int_value(s[..at].chars().count()),
            None => Value::Int(-1),
        },
        (Function::Part(part), [Value::Timestamp(t)]) => {
            time_part(*t, part, eval.home_zone.clone())?
        }
        (Function::Part(part), [Value::Timestamp(t), Value::String(zone)]) => {
            time_part(*t, part, reading::parse_zone_or_offset(zone).map_err(EvalFailure::Error)?)?
        }
        (Function::Part(part), [Value::Duration(d)]) => {
            duration_part(*d, part).ok_or_else(refuse)?
        }
        (Function::Decode(decoder), [value]) => decode(eval, decoder, value)?,
        _ => return Err(refuse()),
    };

    if let Value::String(s) = &made {
        eval.charge_bytes(s.len())?;
    }
    Ok(made)
}

fn decode(
    eval: &mut Evaluator<'_>,
    decoder: &Decoder,
    value: &Value,
) -> Result<Value, EvalFailure> {
    let name = decoder.name;
    let bytes = match value {
        // Pass null through instead of failing, because senders often use it for an absent field.
        Value::Null => return Ok(Value::Null),
        Value::String(text) => text.as_bytes(),
        Value::Bytes(bytes) => bytes.as_slice(),
        other => {
            let found = other.kind();
            return Err(EvalFailure::Error(format!("`{name}` needs text, found {found}")));
        }
    };
    eval.charge(bytes.len() / 16)?;
    (decoder.decode)(bytes).map_err(|error| match error {
        DecodeError::Invalid(why) => EvalFailure::Error(format!("`{name}` failed: {why}")),
        DecodeError::TooLarge(why) => eval.limit_error(&format!("`{name}` failed: {why}")),
    })
}

fn int_value(n: usize) -> Value {
    // A length in memory is far below 2^63.
    Value::Int(i64::try_from(n).unwrap_or(i64::MAX))
}

fn conversion_error(value: &Value, wanted: &str) -> EvalFailure {
    EvalFailure::Error(match value {
        Value::String(s) => {
            format!("the text `{}` cannot be read as {wanted}", crate::problem::shorten(s))
        }
        other => format!("{} cannot be converted to {wanted}", other.kind()),
    })
}

fn to_timestamp(
    rules: ParsingRules,
    value: &Value,
    zone: &jiff::tz::TimeZone,
) -> Result<Value, EvalFailure> {
    match rules.parse_timestamp(value, zone) {
        Ok(time) => Ok(Value::Timestamp(time)),
        Err(DateError::NotADate) => {
            Err(conversion_error(value, "a time like 2026-03-01T09:00:00Z"))
        }
        Err(why) => Err(EvalFailure::Error(why.explain(value))),
    }
}

fn to_int(value: &Value) -> Option<Value> {
    Some(Value::Int(match value {
        Value::Int(i) => *i,
        Value::Double(d)
            if d.trunc() > -9.3e18 && d.trunc().abs() < 9_223_372_036_854_775_808.0 =>
        {
            d.trunc() as i64
        }
        Value::String(s) => s.parse().ok()?,
        Value::Timestamp(t) => t.0.div_euclid(1_000_000),
        _ => return None,
    }))
}

fn to_double(value: &Value) -> Option<Value> {
    let made = match value {
        Value::Int(i) => *i as f64,
        Value::Double(d) => *d,
        Value::String(s) => s.parse().ok()?,
        _ => return None,
    };
    made.is_finite().then_some(Value::Double(made))
}

fn replace(
    eval: &mut Evaluator<'_>,
    text: &str,
    from: &str,
    to: &str,
) -> Result<Value, EvalFailure> {
    // An empty `from` matches before, between and after all characters.
    let times = if from.is_empty() { text.chars().count() + 1 } else { text.matches(from).count() };
    eval.charge_bytes(times.saturating_mul(to.len()))?;
    Ok(Value::String(text.replace(from, to)))
}

fn split(eval: &mut Evaluator<'_>, text: &str, by: &str) -> Result<Value, EvalFailure> {
    // An empty separator yields the characters; `str::split` would add an empty part at each end.
    let parts = text.split(by).filter(|part| !by.is_empty() || !part.is_empty());
    eval.charge(parts.clone().count())?;
    let parts = parts.map(|part| Value::String(part.to_owned()));
    Ok(Value::List(parts.collect()))
}

fn join(eval: &mut Evaluator<'_>, list: &[Value], by: &str) -> Result<Value, EvalFailure> {
    let mut parts = Vec::with_capacity(list.len());
    for value in list {
        let Value::String(s) = value else {
            return Err(EvalFailure::Error(format!(
                "`join` needs a list of texts, found {} in it",
                value.kind()
            )));
        };
        eval.charge_bytes(s.len() + by.len())?;
        parts.push(s.as_str());
    }
    Ok(Value::String(parts.join(by)))
}

fn substring(text: &str, from: i64, to: Option<i64>) -> Result<Value, EvalFailure> {
    let length = text.chars().count();
    let end = to.map_or(Some(length), |to| usize::try_from(to).ok());
    match (usize::try_from(from).ok(), end) {
        (Some(from), Some(end)) if from <= end && end <= length => {
            Ok(Value::String(text.chars().skip(from).take(end - from).collect()))
        }
        _ => Err(EvalFailure::Error(format!(
            "`substring` is out of range for text of {length} characters"
        ))),
    }
}

fn time_part(time: Time, part: TimePart, zone: jiff::tz::TimeZone) -> Result<Value, EvalFailure> {
    let instant = jiff::Timestamp::from_microsecond(time.0)
        .map_err(|_| EvalFailure::Error("a time is out of range".to_owned()))?;
    let t = instant.to_zoned_datetime(zone);
    Ok(Value::Int(match part {
        TimePart::Year => i64::from(t.year()),
        TimePart::Month => i64::from(t.month()) - 1,
        TimePart::Date => i64::from(t.day()),
        TimePart::DayOfMonth => i64::from(t.day()) - 1,
        TimePart::DayOfWeek => i64::from(t.weekday().to_sunday_zero_offset()),
        TimePart::DayOfYear => i64::from(t.day_of_year()) - 1,
        TimePart::Hours => i64::from(t.hour()),
        TimePart::Minutes => i64::from(t.minute()),
        TimePart::Seconds => i64::from(t.second()),
        TimePart::Milliseconds => i64::from(t.millisecond()),
    }))
}

/// As in CEL, hours, minutes and seconds are totals: `getMinutes` of two hours is 120.
fn duration_part(span: Span, part: TimePart) -> Option<Value> {
    Some(Value::Int(match part {
        TimePart::Hours => span.0 / 3_600_000_000,
        TimePart::Minutes => span.0 / 60_000_000,
        TimePart::Seconds => span.0 / 1_000_000,
        TimePart::Milliseconds => span.0 / 1_000 % 1_000,
        _ => return None,
    }))
}
