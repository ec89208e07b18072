//! Reads the dates, numbers and time zones in customers' data. Every feature uses these functions,
//! so that a value means the same in a journey, an audience, a template and an import.

mod date;
mod digits;
mod spelled;
#[cfg(test)]
mod tests;
mod zone;

use crate::data::time::Time;
use crate::data::value::Value;
use jiff::tz::TimeZone;

pub use date::{DATE_FORMATS_ADVICE, DateError, StoredDate, parse_iso_time, parse_stored_date};
pub use digits::{
    NumericTime, is_compact_local_time, parse_compact_local_time, parse_numeric_time,
    parse_pre_2001_unix_time,
};
pub use zone::{
    ZONE_ATTRIBUTES, customer_zone, local_to_instant, parse_zone_name, parse_zone_or_offset,
    parse_zoned_time, precise_instant, zone_attribute,
};
pub(crate) use zone::{gap_shifted_instant, source_attributes_of, upcoming_instant};

/// Reads a number, or text that is one, such as `150.00`. Returns a [`Value::Int`] or a
/// [`Value::Double`].
///
/// Text with a comma or a currency is not a number, because `1,500` has two meanings.
pub fn coerce_to_number(value: &Value) -> Option<Value> {
    match value {
        Value::Int(_) | Value::Double(_) => Some(value.clone()),
        Value::String(text) => text
            .trim()
            .parse()
            .ok()
            .map(Value::Int)
            .or_else(|| parse_finite_number(text).map(Value::Double)),
        _ => None,
    }
}

/// Reads text as a finite number.
pub fn parse_finite_number(text: &str) -> Option<f64> {
    text.trim().parse().ok().filter(|n: &f64| n.is_finite())
}

/// Reads `true` or `false`, in any letter case.
pub fn parse_boolean(text: &str) -> Option<bool> {
    let is = |word: &str| text.trim().eq_ignore_ascii_case(word);
    (is("true") || is("false")).then(|| is("true"))
}

/// Which release's rules are used to parse dates and numbers. An upgrade must not start a journey
/// or move a timer, so the earlier rules still apply to the visits that were in progress when the
/// cluster reached feature level 10.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ParsingRules {
    /// The rules of 0.3.0.
    Earlier,
    /// The rules of this release.
    #[default]
    Current,
}

impl ParsingRules {
    /// Reads a point in time. A local time is in `zone`, and a day stands for its first instant
    /// there.
    ///
    /// # Errors
    /// The value is not a date, is ambiguous or has no year.
    pub fn parse_time(self, value: &Value, zone: &TimeZone) -> Result<Time, DateError> {
        let exact = match value {
            Value::Timestamp(time) => Some(*time),
            Value::String(text) => parse_iso_time(text, zone),
            _ => None,
        };
        match (exact, self) {
            (Some(time), _) => Ok(time),
            (None, ParsingRules::Earlier) => Err(DateError::NotADate),
            (None, ParsingRules::Current) => match coerce_to_number(value) {
                Some(Value::Int(n)) if digits::is_implausible_unix_time(n) => {
                    Err(DateError::NotADate)
                }
                Some(Value::Double(n)) if digits::is_implausible_unix_time(n as i64) => {
                    Err(DateError::NotADate)
                }
                _ => self.parse_entry_date(value, zone)?.time(zone),
            },
        }
    }

    /// Like [`ParsingRules::parse_time`], but a whole number that is not a plausible date is read
    /// as seconds, as in `timestamp(0)`.
    ///
    /// # Errors
    /// As [`ParsingRules::parse_time`].
    pub fn parse_timestamp(self, value: &Value, zone: &TimeZone) -> Result<Time, DateError> {
        match value {
            Value::Int(_)
                if self == ParsingRules::Current && parse_compact_local_time(value).is_some() =>
            {
                Err(DateError::NotADate)
            }
            Value::Int(seconds)
                if self == ParsingRules::Earlier || digits::is_implausible_unix_time(*seconds) =>
            {
                let micros = seconds.checked_mul(1_000_000);
                micros.map(Time).ok_or(DateError::NotADate)
            }
            _ => self.parse_time(value, zone),
        }
    }

    /// Reads the date for a `date` entry rule. Placeholders such as `1900-01-01` are rejected.
    ///
    /// # Errors
    /// The value is not a date, or is ambiguous.
    pub fn parse_entry_date(self, value: &Value, zone: &TimeZone) -> Result<StoredDate, DateError> {
        let read = match self {
            ParsingRules::Earlier => {
                date::parse_numeric_date(value, zone).ok_or(DateError::NotADate)?
            }
            // This is no Unix time, and reading it correctly would start journeys on existing data.
            ParsingRules::Current if parse_compact_local_time(value).is_some() => {
                return Err(DateError::NotADate);
            }
            ParsingRules::Current => parse_stored_date(value, zone)?,
        };
        if read.is_placeholder() { Err(DateError::NotADate) } else { Ok(read) }
    }
}
